// Version 1 of apps/examples/tickets.cc, for tickets_test.py.
//
// `tickets_1 write COUNT SERVER...` opens COUNT tickets, prints `ready`, and goes on writing until
// standard input ends. With FAULTY set, the program is a version 2 whose migration throws;
// with STUCK as well, its cursor never advances; with RETIRED, it has retired that migration.
#include <cstdio>
#include <cstdlib>

#include <coracle/raft/service_client.h>
#include <coracle/runtime/pipe_reader.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>

namespace {

namespace raft = coracle::raft;
using coracle::Task;
using namespace std::chrono_literals;
using Id = std::uint64_t;
using Instant = std::chrono::sys_time<std::chrono::milliseconds>;
using Day = std::chrono::sys_days;

// clang-format off
struct Ticket {
  Id id = 0;
  std::string title, assignee;
  std::optional<Day> due;
  Instant opened{};
  std::optional<Instant> closed{};
};
CORACLE_FIELDS(Ticket, id, title, assignee, due, opened, closed)
struct Open { std::string title, assignee; std::optional<Day> due; };
CORACLE_FIELDS(Open, title, assignee, due)
struct Assign { Id id = 0; std::string assignee; };  CORACLE_FIELDS(Assign, id, assignee)
struct Close { Id id = 0; };                         CORACLE_FIELDS(Close, id)
struct Forget { Id id = 0; };                        CORACLE_FIELDS(Forget, id)
// clang-format on

template <class Self>
struct Rules {
  Ticket apply(const Open& open, raft::Step& step) {
    const Id id = ++self().last_id;
    return self().tickets[id] = {id, open.title, open.assignee, open.due, now(step)};
  }
  Ticket apply(const Assign& assign, raft::Step& /*step*/) {
    Ticket& ticket = still_open(assign.id);
    ticket.assignee = assign.assignee;
    return ticket;
  }
  Ticket apply(const Close& close, raft::Step& step) {
    Ticket& ticket = still_open(close.id);
    ticket.closed = now(step);
    step.set_timer(std::to_string(ticket.id), 30 * 24h, Forget{ticket.id});
    return ticket;
  }
  void apply(const Forget& forget, raft::Step& /*step*/) { self().tickets.erase(forget.id); }

  Ticket& still_open(Id id) {
    auto& tickets = self().tickets;
    if (!tickets.contains(id)) throw raft::Refused("no_ticket", "there is no such ticket", 404);
    if (tickets.at(id).closed) throw raft::Refused("closed", "the ticket is closed");
    return tickets.at(id);
  }
  static Instant now(const raft::Step& step) {
    return std::chrono::floor<Instant::duration>(step.wall_time());
  }
  Self& self() { return static_cast<Self&>(*this); }
};

struct Released : Rules<Released> {
  Id last_id = 0;
  raft::StateTable<Id, Ticket> tickets;
};
CORACLE_FIELDS(Released, last_id, tickets)

struct Faulty : Rules<Faulty> {
  Id last_id = 0;
  raft::StateTable<Id, Ticket> tickets;
  raft::Migrations migrations;

  [[nodiscard]] std::optional<Id> check_next(std::optional<Id> after, raft::Step& /*step*/) const {
    if (std::getenv("STUCK") != nullptr) return after.value_or(0);
    const auto next = tickets.upper_bound(after.value_or(0));
    if (next == tickets.end()) return std::nullopt;
    if (next->second.assignee.empty()) throw std::runtime_error("nobody has this ticket");
    return next->first;
  }
};
CORACLE_FIELDS(Faulty, last_id, tickets, migrations)

template <class State>
raft::Service<State> make_tracker() {
  raft::Service<State> tracker("tickets");
  tracker.template command<Open>("open");
  tracker.template command<Assign>("assign");
  tracker.template command<Close>("close");
  tracker.template timer<Forget>("forget");
  tracker.random_request([](const State& state, coracle::Random& random) -> raft::ServiceRequest {
    const Id id = random.below(state.last_id + 2);
    if (random.chance(0.1)) return Close{id};
    if (state.last_id < 30) return Open{"title", "team0", std::nullopt};
    return Assign{id, "team1"};
  });
  return tracker;
}

constexpr Id kTeams = 1000;

struct Writers {
  Task<> fill() {
    while (opened < count) {
      const Open open{"title", "team" + std::to_string(++opened % kTeams), Day(2027y / 1 / 31)};
      co_await client.call(open);
    }
  }
  // Also moves tickets that the migration has reached, and those that it has not.
  Task<> write() {
    const Open open{"title", "late", std::nullopt};
    for (; !stops; writes += 2, ++opened) {
      const Assign assign{1 + coracle::rng().below(count), "moved"};
      const coracle::TimePoint began = coracle::now();
      co_await client.call(assign);
      const coracle::TimePoint between = coracle::now();
      co_await client.call(open);
      longest = std::max({longest, between - began, coracle::now() - between});
      co_await coracle::sleep_for(1ms);  // the servers share the machine
    }
  }

  raft::ServiceClient<Released>& client;
  Id count;
  Id opened = 0;
  Id writes = 0;
  coracle::Duration longest{};
  bool stops = false;
};

Task<> write_to(std::vector<coracle::net::HostPort> servers, Id count) {
  const auto tracker = make_tracker<Released>();
  raft::ServiceClient client(tracker, servers);
  Writers all{client, count};
  co_await coracle::task_group([&](coracle::TaskGroup& group) -> Task<> {
    for (int each = 0; each < 256; ++each) group.spawn("fill", [&] { return all.fill(); });
    co_return;
  });
  std::puts("ready");
  std::fflush(stdout);
  co_await coracle::task_group([&](coracle::TaskGroup& group) -> Task<> {
    for (int each = 0; each < 4; ++each) group.spawn("write", [&] { return all.write(); });
    coracle::PipeReader input = coracle::PipeReader::standard_input();
    co_await input.read_to_end();
    all.stops = true;
  });
  fmt::print("{{\"tickets\": {}, \"writes\": {}, \"longest_ms\": {}}}\n", all.opened, all.writes,
             all.longest / 1ms);
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  if (words.size() > 3 && words[1] == "write") {
    std::vector<coracle::net::HostPort> servers;
    for (std::size_t at = 3; at < words.size(); ++at)
      servers.push_back(coracle::net::HostPort::parse(words[at]).value());
    coracle::run_to_end(write_to(servers, std::stoull(words[2])));
    return 0;
  }
  if (std::getenv("FAULTY") == nullptr) return make_tracker<Released>().main(argc, argv);
  auto tracker = make_tracker<Faulty>();
  tracker.version(2);
  if (std::getenv("RETIRED") == nullptr) {
    tracker.migration(2, &Faulty::check_next);
  } else {
    tracker.retire_migrations(2);
  }
  return tracker.main(argc, argv);
}
