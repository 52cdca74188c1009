// The servers of `coracle serve` on virtual time, for the tests of `elections` and `measure`.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include <coracle/raft/service/elections/account_text.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include "tests/apps/map_world.h"

namespace coracle::app {

using namespace std::chrono_literals;

inline raft::ServerId id_of(const sim::Host& server) {
  return std::stoull(server.name().substr(1));
}

class Elections : public testing::Test {
 public:
  explicit Elections(std::size_t count = 3, const MapWorld::Setup& setup = {})
      : world(1, count, setup) {
    old = &world.elect();
    old_id = id_of(*old);
  }

  // Returns    the latest account, and keeps the text of all.
  const Account& ask() {
    world.run([&]() -> Task<> {
      told = co_await ask_for_reports(world.addresses, 2s, nullptr);
      accounts = accounts_of(told);
      text.clear();
      for (const Account& account : accounts) text += describe(account, told);
      for (const std::string& line : caveats_of(told)) text += line + "\n";
      for (const std::string& line : failed_attempts_of(told)) text += line + "\n";
    });
    return accounts.at(accounts.size() - 1);
  }
  std::string cause() { return std::string(to_string(ask().finding.cause)); }
  [[nodiscard]] testing::AssertionResult says(std::string_view part) const {
    return testing::AssertionResult(text.find(part) != text.npos) << text;
  }

  void wait(Duration span) { world.world.run_for(span); }
  void isolate(sim::Host& host) {
    for (sim::Host* other : world.servers) {
      if (other != &host) world.network.partition({&host}, {other});
    }
  }
  template <class Result = void, class... Args>
  Task<Result> call(raft::ServerId server, std::string method, Args... args) {
    net::RpcClient client = co_await net::RpcClient::connect(world.addresses.at(server - 1));
    co_return co_await client.call<Result>(method, args...);
  }
  Task<> write_for(Duration span) {
    MapClient client(world.addresses);
    const auto write = [&]() -> Task<> {
      for (;; co_await sleep_for(10ms)) co_await client.put("x", "1");
    };
    co_await try_for(span, write());
  }

  MapWorld world;
  sim::Host* old = nullptr;
  raft::ServerId old_id = 0;
  ServerReports told;
  std::vector<Account> accounts;
  std::string text;
};

// Server 3 leads, and is the only one that may be broken.
inline void give_priorities(raft::ServerSetup& setup) {
  setup.options.apply_timeout = 1s;
  setup.options.priority = static_cast<std::uint32_t>(setup.id);
  setup.breakable = setup.id == 3;
}

}  // namespace coracle::app
