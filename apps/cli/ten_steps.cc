#include "apps/cli/ten_steps.h"

#include <spdlog/fmt/fmt.h>

#include <array>
#include <cstdio>
#include <stdexcept>

#include <coracle/raft/client.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include "apps/cli/map/map_text.h"

namespace coracle::app {
namespace {

using namespace std::chrono_literals;

// Far longer than any step takes, even on a slow machine.
constexpr Duration kPatience = 10s;
constexpr Duration kLookAgain = 20ms;
constexpr Duration kAnswerTimeout = 1s;

class StepFailed final : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

void print_line(std::string_view text) {
  fmt::print("{}\n", text);
  std::fflush(stdout);
}

void say(std::string_view text) { print_line(fmt::format("         {}", text)); }

// Asks for a server's status until it is as wanted. `seen` is the latest status.
template <class Wanted>
Task<> look_until(raft::LocalCluster& cluster, raft::ServerId server, Wanted wanted,
                  raft::ServerStatus& seen) {
  for (;;) {
    const std::optional<raft::ServerStatus> status = co_await cluster.status(server);
    if (status) seen = *status;
    if (status && wanted(*status)) co_return;
    co_await sleep_for(kLookAgain);
  }
}

Task<> look_until_held(net::HostPort server, const MapPairs& wanted, std::string& seen) {
  for (;;) {
    try {
      const MapPairs held = co_await ask_held(server, kAnswerTimeout);
      if (held == wanted) co_return;
      seen = map_in_a_line(held);
    } catch (const Error& error) {
      seen = error.what();
    }
    co_await sleep_for(kLookAgain);
  }
}

}  // namespace

TenSteps::TenSteps(raft::LocalCluster& cluster) : cluster_(cluster) {
  client_.emplace(cluster.addresses());
}

Task<bool> TenSteps::play() {
  struct Step {
    std::string_view title;
    Task<> (TenSteps::*act)();
  };
  static constexpr std::array<Step, 10> kSteps = {{
      {"Server 1 is alone, and commits commands. Then servers 2 and 3 join it with empty logs.",
       &TenSteps::begin_with_one},
      {"The leader is killed as soon as both others follow it.", &TenSteps::kill_the_first_leader},
      {"The other two elect a new leader.", &TenSteps::elect_one_of_two},
      {"A client reads everything from the new leader.", &TenSteps::read_from_the_new_leader},
      {"Writes to the new leader are replicated to its follower.",
       &TenSteps::replicate_to_the_follower},
      {"The old leader restarts as a follower and catches up.",
       &TenSteps::restart_the_first_leader},
      {"The leader is killed.", &TenSteps::kill_the_second_leader},
      {"The other two elect a leader again.", &TenSteps::elect_again},
      {"More writes are replicated to the follower.", &TenSteps::replicate_again},
      {"The killed server restarts and catches up.", &TenSteps::restart_the_second_leader},
  }};
  int number = 0;
  for (const Step& step : kSteps) {
    print_line(fmt::format("step {:2}  {}", ++number, step.title));
    std::string failure;
    try {
      co_await (this->*step.act)();
    } catch (const std::runtime_error& error) {  // an Error or a StepFailed
      failure = error.what();
    }
    if (!failure.empty()) {
      print_line(fmt::format("step {:2}  FAIL: {}", number, failure));
      co_return false;
    }
    print_line(fmt::format("step {:2}  PASS", number));
  }
  co_return true;
}

// ---- The steps ----

Task<> TenSteps::begin_with_one() {
  cluster_.start(1);
  co_await see_leader();
  co_await write("color", "red");
  co_await write("shape", "circle");
  co_await append("story", "once");
  co_await append("story", "-upon");
  co_await write("color", "blue");
  co_await see_held(leader());
  co_await add_server();
  co_await add_server();
  client_.emplace(cluster_.addresses());
}

Task<> TenSteps::add_server() {
  const raft::ServerId server = cluster_.prepare_server();
  cluster_.start(server);
  say(fmt::format("started node={}, which has an empty log", server));
  raft::Client client({cluster_.address(leader())});
  co_await client.add_server(server, cluster_.address(server).to_string());
  say(fmt::format("added   node={}: it has caught up, and votes", server));
}

Task<> TenSteps::kill_the_first_leader() {
  for (raft::ServerId server = 1; server <= cluster_.size(); ++server) {
    if (server != leader_.leader) co_await see_follower(server);
  }
  co_await kill_leader();
}

Task<> TenSteps::elect_one_of_two() { co_await see_leader(); }

Task<> TenSteps::read_from_the_new_leader() { co_await see_read_through(leader()); }

Task<> TenSteps::replicate_to_the_follower() {
  co_await write("color", "green");
  co_await append("story", "-a-time");
  const raft::MapResult swapped = co_await client_->compare_and_set("shape", "circle", "square");
  if (!swapped.done) throw StepFailed("shape is no longer circle");
  written_["shape"] = "square";
  say("wrote shape=square, if it is circle");
  co_await see_held(leader());
  co_await see_held(other_that_is_up());
}

Task<> TenSteps::restart_the_first_leader() { co_await restart_killed(); }

Task<> TenSteps::kill_the_second_leader() { co_await kill_leader(); }

Task<> TenSteps::elect_again() {
  co_await see_leader();
  co_await see_read_through(leader());
}

Task<> TenSteps::replicate_again() {
  co_await write("size", "large");
  co_await append("story", "-the-end");
  co_await see_held(other_that_is_up());
}

Task<> TenSteps::restart_the_second_leader() {
  co_await restart_killed();
  for (raft::ServerId server = 1; server <= cluster_.size(); ++server) co_await see_held(server);
}

// ---- Seeing ----

Task<> TenSteps::see_leader() {
  const raft::LeaderInfo before = leader_;
  const std::optional<raft::LeaderInfo> elected = co_await cluster_.wait_for_leader(kPatience);
  if (!elected) throw StepFailed("no leader was elected");
  if (elected->term <= before.term) throw StepFailed("the new leader's term is not higher");
  leader_ = *elected;
  raft::ServerStatus seen;
  const auto leads = [](const raft::ServerStatus& status) { return status.role == "leader"; };
  const bool in_time = co_await try_for(kPatience, look_until(cluster_, leader(), leads, seen));
  say("elected " + status_line(seen));
  if (!in_time) throw StepFailed(fmt::format("node={} is no longer the leader", leader()));
}

Task<> TenSteps::see_follower(raft::ServerId server) {
  raft::ServerStatus seen;
  const auto follows = [](const raft::ServerStatus& status) {
    return status.role == "follower" && status.leader != 0;
  };
  const bool in_time = co_await try_for(kPatience, look_until(cluster_, server, follows, seen));
  say("saw     " + status_line(seen));
  if (!in_time) throw StepFailed(fmt::format("node={} follows no leader", server));
}

Task<> TenSteps::see_held(raft::ServerId server) {
  std::string held = "nothing";
  const bool in_time =
      co_await try_for(kPatience, look_until_held(cluster_.address(server), written_, held));
  if (!in_time) {
    throw StepFailed(
        fmt::format("node={} holds {} instead of {}", server, held, map_in_a_line(written_)));
  }
  say(fmt::format("node={} holds {}", server, map_in_a_line(written_)));
}

Task<> TenSteps::see_read_through(raft::ServerId server) {
  MapClient reader({cluster_.address(server)});
  const MapPairs read = co_await reader.dump();
  say(fmt::format("read through node={}: {}", server, map_in_a_line(read)));
  if (read != written_) throw StepFailed("expected " + map_in_a_line(written_));
}

// ---- Doing ----

Task<> TenSteps::write(std::string key, std::string value) {
  co_await client_->put(key, value);
  say(fmt::format("wrote {}={}", key, value));
  written_[key] = value;
}

Task<> TenSteps::append(std::string key, std::string value) {
  co_await client_->append(key, value);
  say(fmt::format("appended {} to {}", value, key));
  written_[key] += value;
}

// On a slow machine there may be another leader by now.
Task<> TenSteps::kill_leader() {
  const std::optional<raft::LeaderInfo> now_leading = co_await cluster_.wait_for_leader(kPatience);
  if (!now_leading) throw StepFailed("there is no leader");
  leader_ = *now_leading;
  co_await cluster_.kill(leader());
  killed_ = leader_.leader;
  say(fmt::format("kill -9 node={}", killed_));
}

Task<> TenSteps::restart_killed() {
  const raft::ServerId server = killed_;
  cluster_.start(server);
  say(fmt::format("started node={}", killed_));
  co_await see_follower(server);
  co_await see_held(server);
}

raft::ServerId TenSteps::other_that_is_up() const {
  for (raft::ServerId server = 1; server <= cluster_.size(); ++server) {
    if (cluster_.is_up(server) && server != leader_.leader) return server;
  }
  throw StepFailed("there is no follower");
}

}  // namespace coracle::app
