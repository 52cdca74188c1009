// Three simulated servers of a user's service.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include <coracle/net/sim/network.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/runtime/sim/sim_process.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {

using namespace std::chrono_literals;

// A command is a sequence of `set KEY MS`, `cancel KEY`, `publish KEY BYTES`, and other words,
// which do nothing. A timer's command is `cancel victim`.
struct ScriptedMachine final : StateMachine {
  struct Seen {
    std::string text;  // of a timer: "!KEY"
    LogIndex index = 0;
    Term term = 0;
    Duration date{};
    Duration steady{};
    std::uint64_t token = 0;

    static auto fields(auto& self) {
      return std::tie(self.text, self.index, self.term, self.date, self.steady, self.token);
    }
    friend bool operator==(const Seen&, const Seen&) = default;
  };

  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    largest_call = std::max(largest_call, commands.size());
    for (const Command& command : commands) {
      const std::string text(SharedBytes(command.data).text());
      seen.push_back({command.timer ? "!" + std::string(*command.timer) : text, command.index,
                      command.term, Duration(command.log_time), command.steady_time,
                      command.fencing_token});
      if (command.timer && is_periodic) command.set_timer(*command.timer, 1h);
      std::istringstream words(text);
      std::int64_t number = 0;
      for (std::string word, key; words >> word;) {
        if (word == "set" && words >> key >> number)
          command.set_timer(key, number * 1ms, SharedBytes("cancel victim"));
        if (word == "cancel" && words >> key) command.cancel_timer(key);
        if (word == "publish" && words >> key >> number)
          command.publish(key, SharedBytes(std::string(static_cast<std::size_t>(number), 'x')));
      }
    }
    if (delay > 0s) co_await sleep_for(delay);
    co_return std::vector<SharedBytes>(commands.size());
  }
  Task<std::unique_ptr<StateImage>> image() override { co_return image_of(seen); }
  Task<> restore(SnapshotReader& in) override {
    ++restores_begun;
    seen.clear();
    if (restoring.delay > 0s) co_await sleep_for(restoring.delay);
    const auto found = co_await in.read<std::vector<Seen>>();
    seen = found.value();
    const auto more = co_await in.read_encoded();
    EXPECT_FALSE(more);
    ++restores_ended;
  }
  [[nodiscard]] bool can_abandon_restore() const override { return restoring.can_abandon; }

  [[nodiscard]] std::ptrdiff_t count(const std::string& text) const {
    return std::ranges::count(seen, text, &Seen::text);
  }

  std::vector<Seen> seen;
  std::size_t largest_call = 0;
  Duration delay{};
  bool is_periodic = false;
  struct Restoring {
    Duration delay{};
    bool can_abandon = false;
  } restoring;
  int restores_begun = 0;
  int restores_ended = 0;
};

class ServiceWorld {
 public:
  using Job = std::function<Task<>(Node&)>;
  struct Server {
    coracle::sim::Host* host = nullptr;
    Node* node = nullptr;
    ScriptedMachine* machine = nullptr;
    std::vector<Job> jobs{};
  };

  // Server 1 leads.
  explicit ServiceWorld(const Options& options = {}) : options_(options) {
    for (ServerId id = 1; id <= 3; ++id) {
      servers_[id].host = &world.add_host("s" + std::to_string(id));
      host(id).options().log_level = LogLevel::warn;
      host(id).options().log_sink = [this](std::string_view line) { warnings += line; };
      addresses.emplace_back(net::sim::Network::address_of(host(id), 7000));
      members_[id] = addresses.back().to_string();
    }
    for (ServerId id = 1; id <= 3; ++id) start(id);
    world.run_for(2s);
    transfer_to(1);
  }
  ~ServiceWorld() {
    for (const auto& each : world.hosts()) each->end_all();
  }

  void start(ServerId id, const std::string& directory = "data") {
    host(id).start([this, id, directory] { return serve(id, directory); });
  }
  coracle::sim::Host& host(ServerId id) { return *servers_.at(id).host; }
  Status status(ServerId id) {
    const runtime_detail::CurrentLoop current(host(id).process()->loop());
    return servers_.at(id).node->status();
  }
  ScriptedMachine& machine(ServerId id) { return *servers_.at(id).machine; }

  ServerId leader() {
    for (ServerId id = 1; id <= 3; ++id) {
      if (host(id).running() && !host(id).paused() && status(id).role == "leader") return id;
    }
    return kNobody;
  }
  void isolate(ServerId id) {
    network.partition({&host(id)}, {&host(id % 3 + 1), &host((id + 1) % 3 + 1)});
  }

  // Starts a task on a server; runs one to its end, and returns the message of its Error.
  void spawn(ServerId id, Job job) { servers_.at(id).jobs.push_back(std::move(job)); }
  std::string run(ServerId id, const Job& job) {
    std::optional<std::string> outcome;
    spawn(id, [&](Node& own) -> Task<> {
      try {
        co_await job(own);
        outcome = "";
      } catch (const Error& failure) {
        outcome = failure.what();
      }
    });
    EXPECT_TRUE(world.run_until([&] { return outcome.has_value(); }, 60s));
    return outcome.value_or("no end");
  }

  ScriptedMachine::Seen propose(const std::string& text) {
    const ServerId id = leader();
    const auto job = [&](Node& own) -> Task<> { co_await own.propose(SharedBytes(text)); };
    EXPECT_EQ(run(id, job), "");
    return machine(id).seen.back();
  }
  void transfer_to(ServerId id) {
    const auto job = [&](Node& own) -> Task<> { co_await own.transfer_leadership(id); };
    EXPECT_EQ(run(leader(), job), "");
    world.run_for(20ms);
  }
  void take_snapshot(ServerId id) {
    const auto job = [](Node& own) -> Task<> {
      co_await own.read_barrier();
      co_await own.take_snapshot();
    };
    EXPECT_EQ(run(id, job), "");
  }
  // Returns an empty batch after an error, whose message is then in `error`.
  WatchBatch watch(ServerId id, WatchPosition after = {}, const std::string& prefix = "") {
    WatchBatch batch;
    error = run(id, [&](Node& own) -> Task<> { batch = co_await own.watch(after, prefix); });
    return batch;
  }

  std::string warnings;
  std::string error;
  ScriptedMachine::Restoring restoring;  // of servers that start from now on
  coracle::sim::Simulation world{1};
  net::sim::Network network{world};
  std::vector<net::HostPort> addresses;

 private:
  Task<> serve(ServerId id, std::string directory) {
    const DiskLogOptions small{.segment_bytes = 64 << 10};
    DiskStorage storage = co_await DiskStorage::open(directory, id, small);
    RpcTransport transport(net::TcpListener::listen(net::Address::from(members_.at(id))));
    ScriptedMachine scripted;
    scripted.restoring = restoring;
    Node own(storage, members_, transport, scripted, options_);
    ClientService clients(own);
    clients.add_to(transport.server());
    Server& server = servers_.at(id);
    server.node = &own;
    server.machine = &scripted;
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("node", &Node::run, &own);
      for (;;) {
        for (Job& job : std::exchange(server.jobs, {}))
          group.spawn("job", std::move(job), std::ref(own));
        co_await sleep_for(5ms);
      }
    });
  }

  Options options_;
  Addresses members_;
  std::map<ServerId, Server> servers_;
};

inline bool mentions(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

}  // namespace coracle::raft
