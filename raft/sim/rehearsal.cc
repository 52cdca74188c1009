#include <coracle/raft/sim/rehearsal.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <exception>
#include <iterator>
#include <set>
#include <stdexcept>
#include <utility>

#include <coracle/net/sim/network.h>
#include <coracle/raft/client.h>
#include <coracle/raft/server_status.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint16_t kServicePort = 7000;
constexpr Duration kPatience = 60s;  // for one call of `use`
constexpr Duration kMigrationPatience = 60s;
constexpr Duration kAnswerPatience = 5s;

std::string text_of(const std::exception_ptr& failure) {
  try {
    if (failure != nullptr) std::rethrow_exception(failure);
  } catch (const std::exception& error) {
    return error.what();
  } catch (...) {
    return "it threw something that is no std::exception";
  }
  return "it returned";
}

class RehearsalRun {
 public:
  RehearsalRun(const UpgradeRehearsal& plan, std::uint64_t seed)
      : plan_(plan), seed_(seed), world_(seed), network_(world_), random_(seed) {
    for (ServerId id = 1; id <= plan.servers; ++id) {
      hosts_.push_back(&world_.add_host("server" + std::to_string(id)));
      addresses_.emplace(id, net::sim::Network::address_of(*hosts_.back(), kServicePort));
    }
    user_ = &world_.add_host("user");
    for (coracle::sim::Host* host : hosts_) host->options().log_level = LogLevel::error;
  }

  void play() {
    for (ServerId id = 1; id <= plan_.servers; ++id) start(id, plan_.before);
    user_->start([this] { return use_again_and_again(); });
    run(random_.between(500ms, 3s));
    while (upgraded_.size() < plan_.servers) {
      const ServerId id = 1 + random_.below(plan_.servers);
      const bool goes_back = upgraded_.contains(id);
      goes_back ? void(upgraded_.erase(id)) : void(upgraded_.insert(id));
      end(id, goes_back);
      if (one_in(3)) disturb();
      run(random_.between(1ms, 500ms));
      start(id, goes_back ? plan_.before : plan_.after);
      run(random_.between(10ms, 2s));
      network_.heal();
    }
    const std::uint64_t enough =
        rounds_ + 2;  // the current call, and one with the new program only
    while (rounds_ < enough) run(100ms);
    if (await_migrations()) compare_replicas();
  }

 private:
  // Crashes one server while a migration runs.
  //   Returns    whether the service can have migrations.
  bool await_migrations() {
    const TimePoint deadline = world_.now() + kMigrationPatience;
    for (bool has_crashed = false;; run(10ms)) {
      std::optional<std::vector<MigrationStatus>> statuses;
      as_operator([&]() -> Task<> { statuses = co_await ask_for_migrations(); });
      if (!statuses && !has_migrations_) return false;
      if (!statuses && world_.now() > deadline) fail("a server does not report its migrations");
      if (!statuses) continue;
      const auto unfinished = std::ranges::find_if(
          *statuses, [](const MigrationStatus& status) { return status.next != 0; });
      if (unfinished == statuses->end()) return true;
      const std::string which = "the migration to version " + std::to_string(unfinished->next);
      if (!unfinished->failure.empty()) fail(which + " has thrown " + quote(unfinished->failure));
      if (world_.now() > deadline) fail(which + " has not finished within a minute");
      if (unfinished->calls == 0 || std::exchange(has_crashed, true)) continue;
      const ServerId id = 1 + random_.below(plan_.servers);
      end(id, /*at_once=*/true);
      start(id, plan_.after);
      run(2s);
    }
  }

  // Returns    nothing if a server has no migrations, or does not say.
  Task<std::optional<std::vector<MigrationStatus>>> ask_for_migrations() {
    std::vector<MigrationStatus> statuses;
    for (const net::HostPort& server : servers()) {
      try {
        net::RpcClient client =
            co_await with_timeout(kAnswerPatience, net::RpcClient::connect(server));
        const auto status =
            co_await with_timeout(kAnswerPatience, client.call_reserved<ServerStatus>("status"));
        if (!status.migration) co_return std::nullopt;
        has_migrations_ = true;
        statuses.push_back(*status.migration);
      } catch (const Error&) {
        co_return std::nullopt;
      }
    }
    co_return statuses;
  }

  // Then `use` gets a whole call with the migrated state.
  void compare_replicas() {
    bool differs = false;
    as_operator([&]() -> Task<> {
      Client client(servers());
      differs = (co_await client.verify()).differs();
    });
    if (differs) fail("the servers have different states after the upgrade");
    for (const std::uint64_t enough = rounds_ + 2; rounds_ < enough;) run(100ms);
  }

  void as_operator(const std::function<Task<>()>& work) {
    if (operator_ == nullptr) operator_ = &world_.add_host("operator");
    operator_->start([&work] { return work(); });
    while (operator_->running()) run(1ms);
    if (operator_->failure() != nullptr) fail(text_of(operator_->failure()));
  }

  [[nodiscard]] std::vector<net::HostPort> servers() const {
    std::vector<net::HostPort> all;
    all.reserve(addresses_.size());
    for (const auto& [id, address] : addresses_) all.emplace_back(address);
    return all;
  }

  bool one_in(std::uint64_t n) { return random_.below(n) == 0; }

  void start(ServerId id, const UpgradeRehearsal::Serve& serve) {
    host(id).start([serve, id, this] { return serve(id, addresses_, "data"); });
  }

  // A server that goes back is killed: if it were stopped in order, it would still say for a moment
  // that it runs the new program, and the cluster might go on.
  void end(ServerId id, bool at_once) {
    if (!at_once && one_in(2)) {
      host(id).signal(SIGTERM);
      const bool ended = world_.run_until([&] { return !host(id).running(); }, 10s);
      if (!ended) fail("server " + std::to_string(id) + " did not stop within 10 s");
      return;
    }
    one_in(2) ? host(id).crash_machine() : host(id).crash();
  }

  // Cuts the links of one server for a moment.
  void disturb() {
    coracle::sim::Host& alone = host(1 + random_.below(plan_.servers));
    std::vector<coracle::sim::Host*> others;
    std::ranges::copy_if(hosts_, std::back_inserter(others),
                         [&](const coracle::sim::Host* other) { return other != &alone; });
    network_.partition({&alone}, others);
  }

  void run(Duration span) {
    std::vector<ServerId> started;
    for (ServerId id = 1; id <= plan_.servers; ++id) {
      if (host(id).running()) started.push_back(id);
    }
    world_.run_for(span);
    for (const ServerId id : started) {
      if (host(id).running()) continue;
      fail("server " + std::to_string(id) + " has ended: " + text_of(host(id).failure()));
    }
    if (!user_->running()) fail(text_of(user_->failure()));
    if (world_.now() - round_began_ > kPatience) fail("`use` has not returned for a minute");
  }

  Task<> use_again_and_again() {
    const std::vector<net::HostPort> all = servers();
    for (;;) {
      round_began_ = world_.now();
      co_await plan_.use(all);
      ++rounds_;
      co_await yield();
    }
  }

  [[noreturn]] void fail(const std::string& why) const {
    throw std::runtime_error("seed " + std::to_string(seed_) + ": " + why);
  }

  [[nodiscard]] coracle::sim::Host& host(ServerId id) const { return *hosts_[id - 1]; }

  const UpgradeRehearsal& plan_;
  const std::uint64_t seed_;
  coracle::sim::Simulation world_;
  net::sim::Network network_;
  Random random_;
  std::vector<coracle::sim::Host*> hosts_;
  std::map<ServerId, net::Address> addresses_;
  coracle::sim::Host* user_ = nullptr;
  coracle::sim::Host* operator_ = nullptr;
  std::set<ServerId> upgraded_;
  bool has_migrations_ = false;  // as a server has said
  std::uint64_t rounds_ = 0;
  TimePoint round_began_{};
};

}  // namespace

void rehearse_upgrade(const UpgradeRehearsal& rehearsal, std::uint64_t seed) {
  RehearsalRun(rehearsal, seed).play();
}

}  // namespace coracle::raft::sim
