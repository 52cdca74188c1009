// UDP sockets on a LAN where addresses change and machines are off. A separate program, because it
// moves into network namespaces of its own.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <string>

#include <coracle/net/udp.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {
namespace {

using namespace std::chrono_literals;

bool become_root_of_own_namespaces() {
  const std::string user = "0 " + std::to_string(geteuid()) + " 1";
  const std::string group = "0 " + std::to_string(getegid()) + " 1";
  if (unshare(CLONE_NEWUSER | CLONE_NEWNET) != 0) return false;
  std::ofstream("/proc/self/setgroups") << "deny";
  std::ofstream("/proc/self/uid_map") << user;
  std::ofstream("/proc/self/gid_map") << group;
  return true;
}

bool ip(const std::string& words) {
  return std::system(("PATH=$PATH:/usr/sbin; ip " + words).c_str()) == 0;
}

struct Family {
  std::string name;
  std::string any;
  std::string peer;
  std::string before;
  std::string after;
  std::string flags;

  [[nodiscard]] bool change(const std::string& verb, const std::string& host) const {
    return ip("address " + verb + " " + host + flags + " dev eth0");
  }
};

Address at(const std::string& host, int port) {
  const bool is_ipv6 = host.find(':') != std::string::npos;
  return Address::from((is_ipv6 ? "[" + host + "]:" : host + ":") + std::to_string(port));
}

// Two machines and a cable. A test runs on the near one.
class UdpLan : public testing::TestWithParam<Family> {
 protected:
  void SetUp() override {
    static const bool is_allowed = become_root_of_own_namespaces();
    if (!is_allowed) GTEST_SKIP() << "this user may not make network namespaces";
    ASSERT_EQ(unshare(CLONE_NEWNET), 0);
    near_ = open("/proc/self/ns/net", O_RDONLY);
    ASSERT_EQ(unshare(CLONE_NEWNET), 0);
    far_ = open("/proc/self/ns/net", O_RDONLY);
    if (!ip("link add eth0 type veth peer name eth0 netns /proc/self/fd/" + std::to_string(near_)))
      GTEST_SKIP() << "this kernel has no veth";
    ASSERT_TRUE(GetParam().change("add", GetParam().peer) && ip("link set eth0 up"));
    ASSERT_EQ(setns(near_, CLONE_NEWNET), 0);
    ASSERT_TRUE(GetParam().change("add", GetParam().before) && ip("link set eth0 up"));
  }

  UdpSocket bind_far() const {
    EXPECT_EQ(setns(far_, CLONE_NEWNET), 0);
    UdpSocket socket = UdpSocket::bind(at(GetParam().any, 7000));
    EXPECT_EQ(setns(near_, CLONE_NEWNET), 0);
    return socket;
  }

 private:
  int near_ = -1;
  int far_ = -1;
};

// Returns the address from which `near` has got an answer, by sending again and again.
Task<Address> converse(UdpSocket& near, UdpSocket& far) {
  std::array<std::byte, 16> buffer{};
  for (int attempt = 0; attempt < 200; ++attempt) {
    co_await near.send("ping");
    const auto ping = co_await try_for(100ms, far.receive(buffer));
    if (!ping) continue;
    co_await far.send("pong", ping->from);
    const auto pong = co_await try_for(100ms, near.receive(buffer));
    if (pong) co_return ping->from.with_port(0);
  }
  co_return Address();
}

Task<std::error_code> first_error_of(UdpSocket& socket, Address to) {
  for (int attempt = 0; attempt < 200; ++attempt) {
    try {
      const bool is_sent =
          socket.peer_address() ? socket.try_send("ping") : socket.try_send("ping", to);
      EXPECT_TRUE(is_sent);
    } catch (const Error& error) {
      co_return error.code();
    }
    co_await sleep_for(50ms);
  }
  co_return std::error_code();
}

TEST_P(UdpLan, AConnectedSocketMovesToTheNewAddress) {
  const Family& family = GetParam();
  const auto test = [&]() -> Task<> {
    UdpSocket far = bind_far();
    UdpSocket near = UdpSocket::connect(at(family.peer, 7000));
    const Address first = co_await converse(near, far);
    EXPECT_EQ(first, at(family.before, 0));

    EXPECT_TRUE(family.change("del", family.before) && family.change("add", family.after));
    const Address second = co_await converse(near, far);
    EXPECT_EQ(second, at(family.after, 0));
    EXPECT_EQ(near.local_address().with_port(0), second);

    EXPECT_TRUE(family.change("del", family.after));
    const std::error_code without_address = co_await first_error_of(near, {});
    EXPECT_TRUE(without_address);
    EXPECT_TRUE(family.change("add", family.before));
    const Address third = co_await converse(near, far);
    EXPECT_EQ(third, first);

    // As on a machine with floating addresses.
    std::ofstream("/proc/sys/net/ipv4/ip_nonlocal_bind") << 1;
    std::ofstream("/proc/sys/net/ipv6/ip_nonlocal_bind") << 1;
    EXPECT_TRUE(family.change("del", family.before) && family.change("add", family.after));
    const Address fourth = co_await converse(near, far);
    EXPECT_EQ(fourth, second);
  };
  run(test());
}

TEST_P(UdpLan, AConnectedSocketKeepsAnAddressThatIsStillThere) {
  const Family& family = GetParam();
  const auto test = [&]() -> Task<> {
    UdpSocket far = bind_far();
    UdpSocket near = UdpSocket::connect(at(family.peer, 7000));
    const Address own = near.local_address();
    EXPECT_TRUE(family.change("add", family.after));
    co_await sleep_for(1100ms);
    const Address seen = co_await converse(near, far);
    EXPECT_EQ(seen, own.with_port(0));
    EXPECT_EQ(near.local_address(), own);
  };
  run(test());
}

TEST_P(UdpLan, AConnectedSocketLeavesALinkLocalAddress) {
  const Family& family = GetParam();
  if (family.name != "Ipv6") GTEST_SKIP() << "only IPv6 has such an address beside others";
  const auto test = [&]() -> Task<> {
    UdpSocket far = bind_far();
    EXPECT_TRUE(family.change("del", family.before) && family.change("add", "fe80::99"));
    EXPECT_TRUE(ip("route add " + family.peer + " dev eth0"));
    UdpSocket near = UdpSocket::connect(at(family.peer, 7000));
    EXPECT_TRUE(near.local_address().to_string().starts_with("[fe80:"));
    EXPECT_TRUE(family.change("add", family.after));
    co_await sleep_for(1100ms);
    const Address seen = co_await converse(near, far);
    EXPECT_EQ(seen, at(family.after, 0));
  };
  run(test());
}

TEST_P(UdpLan, ABoundSocketSaysThatItsAddressIsLost) {
  const Family& family = GetParam();
  const auto test = [&]() -> Task<> {
    const Address to = at(family.peer, 7000);
    UdpSocket near = UdpSocket::bind(at(family.before, 0));
    EXPECT_TRUE(family.change("del", family.before) && family.change("add", family.after));
    const std::error_code error = co_await first_error_of(near, to);
    EXPECT_EQ(error, std::errc::address_not_available);
    EXPECT_TRUE(family.change("add", family.before));
    EXPECT_TRUE(near.try_send("ping", to));
  };
  run(test());
}

TEST_P(UdpLan, TrySendDoesNotWaitForAMachineThatIsOff) {
  const Family& family = GetParam();
  const auto test = [&]() -> Task<> {
    UdpSocket near = UdpSocket::bind(at(family.any, 0), {.send_buffer_bytes = 8192});
    const std::string frame(1200, 'x');
    int taken = 0;
    while (taken < 1000 && near.try_send(frame, at(family.after, 7000))) ++taken;
    EXPECT_GT(taken, 0);
    EXPECT_LT(taken, 1000);

    UdpSocket far = bind_far();
    UdpSocket own = UdpSocket::connect(at(family.peer, 7000));  // the cure that udp.h names
    const Address seen = co_await converse(own, far);
    EXPECT_EQ(seen, at(family.before, 0));
  };
  run(test());
}

INSTANTIATE_TEST_SUITE_P(
    Families, UdpLan,
    testing::Values(Family{"Ipv4", "0.0.0.0", "10.9.0.1", "10.9.0.2", "10.9.0.3", "/24"},
                    Family{"Ipv6", "::", "fd00::1", "fd00::2", "fd00::3", "/64 nodad"}),
    [](const testing::TestParamInfo<Family>& each) { return each.param.name; });

}  // namespace
}  // namespace coracle::net
