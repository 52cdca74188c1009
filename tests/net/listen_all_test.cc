// A listener with several addresses, on the kernel and in the simulator.
#include <gtest/gtest.h>

#include <vector>

#include <coracle/net/tcp.h>
#include <coracle/runtime/task_group.h>
#include "tests/net/sim/hosts.h"

namespace coracle::net {
namespace {

void with_two_addresses(Task<> (*test)(TcpListener&, std::vector<Address>)) {
  int ended = 0;
  const auto main = [&]() -> Task<> {
    TcpListener listener = TcpListener::listen_all({Address::loopback(0), Address::loopback(0)});
    co_await test(listener, listener.local_addresses());
    ++ended;
  };
  in_loop(main);
  TwoHosts hosts;
  hosts.a.start(main);
  run_to_the_end(hosts.world);
  EXPECT_EQ(ended, 2);
}

Task<> expect_accept_at(TcpListener& listener, Address address) {
  TcpStream client;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("client", [&]() -> Task<> {
      co_await sleep_for(1ms);
      client = co_await TcpStream::connect(address);
    });
    const TcpStream accepted = co_await listener.accept();
    EXPECT_EQ(accepted.local_address(), address);
  });
}

TEST(ListenAll, EachAddressWakesAnAccept) {
  with_two_addresses([](TcpListener& listener, std::vector<Address> at) -> Task<> {
    EXPECT_EQ(listener.local_address(), at[0]);
    EXPECT_EQ(listener.name(), at[0].to_string() + "," + at[1].to_string());
    co_await expect_accept_at(listener, at[1]);
    co_await expect_accept_at(listener, at[1]);
    co_await expect_accept_at(listener, at[0]);
  });
}

TEST(ListenAll, ABusyAddressStarvesNoOther) {
  with_two_addresses([](TcpListener& listener, std::vector<Address> at) -> Task<> {
    const TcpStream quiet = co_await TcpStream::connect(at[1]);
    std::vector<TcpStream> busy(4);
    for (TcpStream& client : busy) client = co_await TcpStream::connect(at[0]);
    const TcpStream first = co_await listener.accept();
    const TcpStream second = co_await listener.accept();
    EXPECT_NE(first.local_address(), second.local_address());
  });
}

TEST(ListenAll, ListensOnAllAddressesOrOnNone) {
  with_two_addresses([](TcpListener& listener, std::vector<Address> at) -> Task<> {
    listener.stop_listening();
    {
      const TcpListener other = TcpListener::listen(at[1]);
      EXPECT_THROW(static_cast<void>(TcpListener::listen_all(at)), Error);
      std::error_code code = co_await code_of(listener.accept());
      EXPECT_EQ(code, std::errc::address_in_use);
      code = co_await code_of(TcpStream::connect(at[0]));
      EXPECT_EQ(code, std::errc::connection_refused);
    }
    for (const Address& address : at) co_await expect_accept_at(listener, address);
  });
}

}  // namespace
}  // namespace coracle::net
