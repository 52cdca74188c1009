// A ticket tracker with dates, pages and expiry. Version 2 has added an index, which a migration
// fills for the tickets of version 1 (docs/guide/modeling-your-state.md).
// clang-format off
#include <coracle/raft/service.h>

namespace raft = coracle::raft;
using namespace std::chrono_literals;
using Id = std::uint64_t;
using Instant = std::chrono::sys_time<std::chrono::milliseconds>;
using Day = std::chrono::sys_days;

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
struct Assign { Id id = 0; std::string assignee; };       CORACLE_FIELDS(Assign, id, assignee)
struct Close { Id id = 0; };                              CORACLE_FIELDS(Close, id)
struct Forget { Id id = 0; };                             CORACLE_FIELDS(Forget, id)
struct Assigned { std::string assignee; Id after = 0; };  CORACLE_FIELDS(Assigned, assignee, after)

constexpr std::size_t kPageSize = 100;

struct Tracker {
  Id last_id = 0;
  raft::StateTable<Id, Ticket> tickets;
  // Since version 2:
  raft::StateTable<std::pair<std::string, Id>, std::monostate> by_assignee;
  raft::Migrations migrations;

  Ticket apply(const Open& open, raft::Step& step) {
    if (open.title.empty()) throw raft::Refused("no_title", "a ticket needs a title", 400);
    const Id id = ++last_id;
    Ticket& ticket = tickets[id] = {id, open.title, open.assignee, open.due, now(step)};
    add_to_index(ticket, step);
    return ticket;
  }
  Ticket apply(const Assign& assign, raft::Step& step) {
    Ticket& ticket = still_open(assign.id);
    by_assignee.erase({ticket.assignee, ticket.id});
    ticket.assignee = assign.assignee;
    add_to_index(ticket, step);
    return ticket;
  }
  Ticket apply(const Close& close, raft::Step& step) {
    Ticket& ticket = still_open(close.id);
    ticket.closed = now(step);
    step.set_timer(std::to_string(ticket.id), 30 * 24h, Forget{ticket.id});
    return ticket;
  }
  void apply(const Forget& forget, raft::Step& /*step*/) {
    by_assignee.erase({tickets.at(forget.id).assignee, forget.id});
    tickets.erase(forget.id);
  }

  [[nodiscard]] std::vector<Ticket> query(const Assigned& asked) const {
    if (!migrations.has_finished(2)) return search_all(asked);
    std::vector<Ticket> page;
    auto next = by_assignee.upper_bound({asked.assignee, asked.after});
    for (; next != by_assignee.end() && page.size() < kPageSize; ++next) {
      const auto& [assignee, id] = next->first;
      if (assignee != asked.assignee) break;
      page.push_back(tickets.at(id));
    }
    return page;
  }

  // The migration to version 2. Each call indexes one ticket.
  std::optional<Id> index_next(std::optional<Id> after, raft::Step& step) {
    const auto next = std::as_const(tickets).upper_bound(after.value_or(0));
    if (next == tickets.cend()) return std::nullopt;
    add_to_index(next->second, step);
    return next->first;
  }

  void add_to_index(const Ticket& ticket, const raft::Step& step) {
    if (step.service_version() >= 2) by_assignee.try_emplace({ticket.assignee, ticket.id});
  }
  [[nodiscard]] std::vector<Ticket> search_all(const Assigned& asked) const {  // as version 1 did
    std::vector<Ticket> page;
    auto next = tickets.upper_bound(asked.after);
    for (; next != tickets.end() && page.size() < kPageSize; ++next)
      if (next->second.assignee == asked.assignee) page.push_back(next->second);
    return page;
  }
  Ticket& still_open(Id id) {
    if (!tickets.contains(id)) throw raft::Refused("no_ticket", "there is no such ticket", 404);
    if (tickets.at(id).closed) throw raft::Refused("closed", "the ticket is closed");
    return tickets.at(id);
  }
  static Instant now(const raft::Step& step) {
    return std::chrono::floor<Instant::duration>(step.wall_time());
  }
};
CORACLE_FIELDS(Tracker, last_id, tickets, by_assignee, migrations)

int main(int argc, char** argv) {
  raft::Service<Tracker> tracker("tickets");
  tracker.version(2);
  tracker.migration(2, &Tracker::index_next);
  tracker.command<Open>("open");
  tracker.command<Assign>("assign");
  tracker.command<Close>("close");
  tracker.timer<Forget>("forget");
  tracker.query<Assigned>("assigned");

  tracker.random_request([](const Tracker& state, coracle::Random& random) -> raft::ServiceRequest {
    const std::string assignee = "team" + std::to_string(random.below(3));
    const Id id = random.below(state.last_id + 2);
    const Day due = Day(2027y / 1 / 1) + std::chrono::days(random.below(365));
    switch (random.below(state.last_id < 30 ? 8 : 6)) {  // few tickets keep the seeds quick
      case 0: case 1: case 2: return Assigned{assignee, id};
      case 3: case 4: return Assign{id, assignee};
      case 5: return random.chance(0.1) ? raft::ServiceRequest(Close{id}) : Open{"", assignee, due};
      default: return Open{"title", assignee, due};
    }
  });
  tracker.invariant("the index has only what the tickets say", [](const Tracker& state) {
    return std::ranges::all_of(state.by_assignee, [&](const auto& entry) {
      const auto& [assignee, id] = entry.first;
      return state.tickets.contains(id) && state.tickets.at(id).assignee == assignee;
    });
  });
  tracker.invariant("after the migration, the index has all tickets", [](const Tracker& state) {
    return !state.migrations.has_finished(2) || state.by_assignee.size() == state.tickets.size();
  });
  return tracker.main(argc, argv);
}
