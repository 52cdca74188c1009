// Draws the statements of one fault of a random script. Only for random_planner.h.
#pragma once

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/sim/random_script.h>
#include <coracle/raft/sim/random_script_text.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/random.h>

namespace coracle::raft::sim {

using namespace std::chrono_literals;

// Adds statements to `fault_`, for `server_` and the time from `begin_` to `end_`. It remembers
// what earlier faults have done to the servers.
class RandomScript::FaultDrawer {
 protected:
  FaultDrawer(const RandomSetup& setup, Random& random, std::uint64_t release)
      : setup_(setup), random_(random), release_(release) {}

  // At any of these events a server may crash. Some are rare, so each is as likely as the others.
  static constexpr std::array<std::string_view, 14> kMoments = {
      "became_candidate",  "granted_vote",    "became_leader",  "heard_leader",
      "adopted_term",      "deleted_entries", "began_transfer", "accepted_transfer",
      "changed_members",   "joined_cluster",  "took_snapshot",  "installed_snapshot",
      "restored_snapshot", "stepped_down"};

  static double thousandths(std::uint64_t number) { return static_cast<double>(number) / 1000; }
  bool one_in(std::uint64_t n) { return random_.below(n) == 0; }
  [[nodiscard]] bool has_older_binaries() const {
    return release_ > 0 && release_ < kNewestRelease;
  }
  ServerId any_server() { return 1 + random_.below(setup_.servers); }
  // Returns    whether this may come with a fault of another kind.
  [[nodiscard]] bool may_add(FaultKind kind) const { return setup_.kinds.contains(kind); }
  [[nodiscard]] std::vector<ServerId> all() const {
    std::vector<ServerId> servers;
    for (ServerId id = 1; id <= setup_.servers; ++id) servers.push_back(id);
    return servers;
  }
  // Rounds to whole milliseconds, which are easier to read.
  Duration span(Duration shortest, Duration longest) {
    return random_.between(shortest, longest) / 1ms * 1ms;
  }
  // Draws a share for each name: at most a tenth.
  std::string shares(std::initializer_list<std::string_view> names) {
    std::string text;
    for (const std::string_view name : names) {
      text += fmt::format(" {}={}", name, thousandths(random_.below(101)));
    }
    return text;
  }

  void at_begin(std::string text) {
    fault_.lines.push_back({.at = begin_, .text = std::move(text)});
  }
  void at_end(std::string text) { fault_.lines.push_back({.at = end_, .text = std::move(text)}); }
  void start_at(Duration when) {
    fault_.lines.push_back(
        {.at = when, .text = fmt::format("start {}", server_), .starts = server_});
  }

  void draw(FaultKind kind) {
    switch (kind) {
      case FaultKind::pause:
        fault_.pauses = server_;
        at_begin(fmt::format("pause {}", server_));
        return at_end(fmt::format("resume {}", server_));
      case FaultKind::clock: return draw_clock();
      case FaultKind::partition: return draw_sides();
      case FaultKind::cut: return draw_links();
      case FaultKind::connections: return draw_connections();
      case FaultKind::links:
        at_begin("link all latency=" + print_duration_range({100us, 1ms + span(0ms, 20ms)}));
        fault_.lines.back().text += shares({"loss", "duplication"});
        return at_end("link all");
      case FaultKind::messages:
        at_begin("messages" + shares({"drop", "delay", "duplicate"}));
        return at_end("messages");
      case FaultKind::strangers: at_begin("strangers on"); return at_end("strangers off");
      case FaultKind::clients:
        at_begin(fmt::format("try clients cut {}", server_));
        return at_end(fmt::format("try clients mend {}", server_));
      case FaultKind::apply:
        at_begin(fmt::format("apply {} {}", server_,
                             one_in(2) ? "hold" : "slow " + milliseconds(span(1ms, 500ms))));
        return at_end(fmt::format("apply {} heal", server_));
      case FaultKind::transfer: return at_begin("operator transfer");
      case FaultKind::load: return draw_load();
      case FaultKind::distance:
        end_ = begin_ + span(1s, 10s);
        draw_distance();
        return at_end(fmt::format("link {}", list_of(all())));
      default: draw_on_server(kind);
    }
  }

  // Faults of a process or its disk. Servers that were stopped for good are left alone.
  void draw_on_server(FaultKind kind) {
    if (stopped_.contains(server_)) return;
    switch (kind) {
      case FaultKind::crash: return draw_crash();
      case FaultKind::machine:
        at_begin(fmt::format("crash machine {}", server_));
        return start_at(end_);
      case FaultKind::moment: return draw_moment();
      case FaultKind::behind: return draw_absence();
      case FaultKind::stop: return draw_orderly_stop();
      case FaultKind::replace: return draw_replacement();
      case FaultKind::upgrade: return draw_program();
      case FaultKind::disk: return draw_disk();
      case FaultKind::flip:
        if (!flipped_.insert(server_).second) return;
        at_begin(fmt::format("try disk {} flip {}", server_, random_.below(kHardStateFileBytes)));
        fault_.lines.back().text += fmt::format(" bit={}", random_.below(8));
        return;
      case FaultKind::members:
        if (replaced_.contains(server_)) return;  // a new server would never be added
        if (release_ == 0) return;  // that release stored no members that could be compared
        at_begin(fmt::format("crash {}", server_));
        at_begin(fmt::format("voters {0} {0}", server_));
        start_at(begin_);
        at_end(fmt::format("voters {} all", server_));
        return start_at(end_);
      default:
        if (begin_ >= all_stay_until_ && may_lose_another()) draw_stop(kind);
    }
  }

  [[nodiscard]] Duration stopping_time() const {
    return kGracefulStop + (setup_.is_service ? kApiDrain : 0s);
  }

  // A majority must stay whole.
  [[nodiscard]] bool may_lose_another() const {
    return !replaced_.contains(server_) &&
           stopped_.size() + replaced_.size() < (setup_.servers - 1) / 2;
  }

  // `start` does nothing while the server is still stopping, so an early one is repeated.
  void start_after_stop() {
    start_at(end_);
    const Duration stopped = begin_ + stopping_time();
    if (end_ < stopped) start_at(stopped);
  }

  // A command without a session is in progress: it must not be applied twice.
  void draw_orderly_stop() {
    at_begin(fmt::format("try propose {} once+={};", server_, random_.below(1'000'000'000)));
    at_begin(fmt::format("try stop {}", server_));
    start_after_stop();
  }

  // It gets a newer program; or it goes back, if another member has not got one yet: then the
  // cluster cannot have gone on.
  void draw_program(bool may_take_long = true) {
    if (!has_older_binaries() || replaced_.contains(server_)) return;
    const bool is_newer = !upgraded_.contains(server_);
    const std::vector<ServerId> servers = all();
    const bool waits = std::ranges::any_of(servers, [this](ServerId id) {
      return !upgraded_.contains(id) && !replaced_.contains(id);
    });
    if (!is_newer && !waits) return;
    is_newer ? void(upgraded_.insert(server_)) : void(upgraded_.erase(server_));
    // In a downgrade, it would still announce the newer program.
    const bool is_orderly = is_newer && may_take_long && one_in(2);
    at_begin(fmt::format("{} {}", is_orderly ? "try stop" : "crash", server_));
    const std::string older =
        fmt::format(" release={} keep={}", std::max(release_, kOldestPeerRelease), release_);
    at_begin(fmt::format("program {}{}", server_, is_newer ? kNewestProgram : older));
    is_orderly ? start_after_stop() : start_at(end_);
  }

  // Any server may be asked. The commands come one by one for a while, or all at once.
  void draw_load() {
    const ServerId asked = one_in(2) ? server_ : 1 + random_.below(setup_.servers);
    if (one_in(2)) return draw_burst(begin_, asked);
    const Duration every = span(1ms, 10ms);
    add_load(begin_, asked, 50 + random_.below(150), every);
  }

  // Its bytes are often enough for a snapshot.
  void draw_burst(Duration at, ServerId asked) {
    add_load(at, asked, 10 + random_.below(50), 0ms);
    fault_.lines.back().text += fmt::format(" bytes={}", 50 + random_.below(400));
  }

  void add_load(Duration at, ServerId asked, std::uint64_t times, Duration every) {
    std::string text =
        fmt::format("try propose {} load={} times={}", asked, random_.below(1'000'000'000), times);
    if (every > Duration::zero()) text += " every=" + milliseconds(every);
    fault_.lines.push_back({.at = at, .text = std::move(text)});
  }

  // The longest round trips are shorter than the shortest timeouts.
  void draw_distance() {
    const DurationRange latency{span(5ms, 20ms), span(20ms, 50ms)};
    for (ServerId other = 1; other <= setup_.servers; ++other) {
      if (other == server_) continue;
      at_begin(fmt::format("link {},{} latency={}", server_, other, print_duration_range(latency)));
    }
  }

  void draw_moment() {
    const std::string_view machine = one_in(2) ? "machine " : "";
    const std::string_view event = kMoments[random_.below(kMoments.size())];
    at_begin(fmt::format("crash {}{} at event {}", machine, server_, event));
    if (!one_in(3)) fault_.lines.back().text += fmt::format(" operation {}", 1 + random_.below(20));
    at_end(fmt::format("spare {}", server_));
    start_at(end_);
  }

  // The others take several snapshots while it is away.
  void draw_absence() {
    const ServerId other = server_ % setup_.servers + 1;
    at_begin(fmt::format("crash {}", server_));
    constexpr int kBursts = 3;
    const Duration pause = (end_ - begin_) / (kBursts + 1) / 1ms * 1ms;
    for (int burst = 1; burst <= kBursts; ++burst) {
      draw_burst(begin_ + burst * pause, other);
    }
    const std::string_view machine = one_in(2) ? "machine " : "";
    const std::string_view moment = one_in(3) ? "" : "event installed_snapshot ";
    at_end(fmt::format("crash {}{} at {}operation {}", machine, server_, moment,
                       1 + random_.below(moment.empty() ? 100 : 12)));
    start_at(end_);
    end_ += span(500ms, 3s);
    at_end(fmt::format("spare {}", server_));
    start_at(end_);
  }

  // The old server is removed, and the new one added, whenever the cluster can do that: without an
  // operator, as a read replica, or in the usual way.
  void draw_replacement() {
    if (!may_lose_another()) return;
    replaced_.insert(server_);
    const bool runs = one_in(2);  // while it is removed
    end_ = runs ? std::min(end_, setup_.time - 1ms) : begin_;
    const std::uint64_t slow = may_add(FaultKind::distance) ? random_.below(3) : 0;
    if (slow == 1) draw_distance();
    if (slow == 2) at_begin("link all latency=" + print_duration_range({5ms, span(10ms, 40ms)}));
    if (one_in(2) && may_add(FaultKind::load)) {
      const Duration every = span(5ms, 15ms);
      const ServerId asked = 1 + random_.below(setup_.servers);
      add_load(end_, asked, static_cast<std::uint64_t>(span(1s, 4s) / every), every);
    }
    const std::uint64_t way = random_.below(4);
    if (way == 0) fault_.rejoins = server_;
    if (way == 1) fault_.replica = server_;
    const std::string replace =
        fmt::format("operator replace {}{}", server_, way == 1 ? " learner" : "");
    if (runs && way != 0) at_begin(replace);
    lose_disk_at_end(way == 0 ? " as voter" : "");
    if (!runs && way != 0) at_begin(replace);
    // The new one is replaced again, perhaps by the same leader.
    while (one_in(2)) {
      end_ += span(500ms, way == 0 ? 10s : 5s);
      at_end(fmt::format("try operator renew {}{}", server_, way < 2 ? " auto" : ""));
    }
    end_ += span(2s, 10s);
    if (slow > 0) at_end("link all");
  }

  // The server begins anew, and waits until it is added. It needs the newest program, because the
  // cluster may go on while it is no member.
  void lose_disk_at_end(std::string_view how_it_joins = {}) {
    if (has_older_binaries()) {
      upgraded_.insert(server_);
      at_end(fmt::format("program {}{}", server_, kNewestProgram));
    }
    at_end(fmt::format("crash {}", server_));
    at_end(fmt::format("disk {} lost", server_));
    at_end(fmt::format("join {}{}", server_, how_it_joins));
    start_at(end_);
  }

  // Crashes one server, or all.
  void draw_crash() {
    if (!one_in(4)) {
      at_begin(fmt::format("crash {}", server_));
      return start_at(end_);
    }
    at_begin("crash all");
    for (server_ = 1; server_ <= setup_.servers; ++server_) start_at(end_);
  }

  void draw_stop(FaultKind kind) {
    stopped_.insert(server_);
    fault_.stops = server_;
    fault_.stops_at = kind == FaultKind::copy ? end_ : begin_;
    if (kind == FaultKind::damage) {
      return at_begin(fmt::format("disk {} fail datasync nth={}", server_, 1 + random_.below(3)));
    }
    at_begin(fmt::format("crash {}", server_));
    if (kind == FaultKind::lost) {
      at_begin(fmt::format("disk {} lost", server_));
      at_begin(fmt::format("voters {} all", server_));  // by itself it would found another cluster
      start_at(begin_);
      return start_again();
    }
    at_begin(fmt::format("disk {} copied", server_));
    start_at(begin_);
    at_end(fmt::format("crash {}", server_));
    at_end(fmt::format("try disk {} restored", server_));
    start_at(end_);
    start_again();
  }

  // A supervisor starts a server that was refused.
  void start_again() {
    while (one_in(2)) {
      end_ += span(0ms, 10s);
      at_end(fmt::format("start {}", server_));
    }
  }

  void draw_clock() {
    const std::string clock = fmt::format("clock {} ", server_);
    constexpr Duration kSetBy = 30s;  // forwards or backwards: longer than sessions last
    switch (random_.below(6)) {
      case 0: at_begin(clock + "rate=0"); break;
      case 1: return at_begin(clock + "jump=" + milliseconds(span(0ms, 10s)));
      case 2: return at_begin(clock + "time_of_day=+" + milliseconds(span(0ms, kSetBy)));
      case 3: return at_begin(clock + "time_of_day=-" + milliseconds(span(0ms, kSetBy)));
      default: at_begin(clock + fmt::format("rate={}", thousandths(900 + random_.below(201))));
    }
    at_end(clock + "rate=1");
  }

  void draw_disk() {
    constexpr std::array<std::string_view, 4> kActions = {"write", "read", "open",
                                                          "sync_directory"};
    const std::string disk = fmt::format("disk {} ", server_);
    switch (random_.below(6)) {
      case 0: at_begin(disk + "slow " + milliseconds(span(0ms, 100ms))); break;
      case 1: at_begin(disk + "hold"); break;
      case 2: at_begin(disk + "full"); break;
      case 3:
      case 4: return draw_passing_failure();
      default: {
        const std::string_view action = kActions[random_.below(kActions.size())];
        at_begin(disk + fmt::format("fail {} nth={}", action, 1 + random_.below(3)));
      }
    }
    at_end(disk + "heal");
    start_at(end_);
  }

  // A sync fails, mostly as on a thin volume that has no space for a moment. A restart before it
  // may change how the log is written, and the load makes the log need a new segment. Only a later
  // power failure shows whether the server has relied on what that sync left in the page cache.
  void draw_passing_failure() {
    if (one_in(2)) {
      at_begin(fmt::format("crash {}", server_));
      start_at(begin_);
    }
    const Duration fails = begin_ + 200ms;
    const std::string_view fault = one_in(4) ? "error=EIO" : "new error=ENOSPC";
    fault_.lines.push_back({.at = fails,
                            .text = fmt::format("disk {} fail datasync {} nth={}", server_, fault,
                                                1 + random_.below(3))});
    if (may_add(FaultKind::load)) add_load(fails, any_server(), 200, 2ms);
    end_ = std::max(end_, fails + 500ms);
    at_end(fmt::format("disk {} heal", server_));
    start_at(end_);
    if (one_in(3)) return;
    end_ += span(100ms, 2s);
    at_end(fmt::format("crash machine {}", server_));
    start_at(end_);
  }

  void draw_sides() {
    std::vector<ServerId> side;
    std::vector<ServerId> other;
    for (ServerId id = 1; id <= setup_.servers; ++id) (one_in(2) ? side : other).push_back(id);
    if (side.empty() || other.empty()) return;
    at_begin(fmt::format("partition {} | {}", list_of(side), list_of(other)));
    at_end(fmt::format("mend {} <-> {}", list_of(side), list_of(other)));
  }

  void draw_links() {
    const bool both_ways = one_in(2);
    for (ServerId one = 1; one <= setup_.servers; ++one) {
      std::vector<ServerId> others;
      for (ServerId other = 1; other <= setup_.servers; ++other) {
        const bool is_cut = one_in(both_ways ? 3 : 6);
        if (is_cut && other != one && (!both_ways || other > one)) others.push_back(other);
      }
      if (others.empty()) continue;
      const std::string links =
          fmt::format("{} {} {}", one, both_ways ? "<->" : "->", list_of(others));
      at_begin("cut " + links);
      at_end("mend " + links);
    }
  }

  void draw_connections() {
    if (setup_.servers == 1) return;
    const ServerId other = (server_ + random_.below(setup_.servers - 1)) % setup_.servers + 1;
    const std::string link = fmt::format("{} -> {}", server_, other);
    const std::uint64_t what = random_.below(3);
    if (what > 0) at_begin("reset " + link);
    if (what == 1) return;
    begin_ += what == 0 ? 0ms : std::min(span(0ms, 500ms), end_ - begin_);  // a firewall restarts
    at_begin("reject " + link);
    at_end("mend " + link);
  }

  const RandomSetup& setup_;
  Random& random_;
  std::set<ServerId> flipped_;  // once each, because there is only one copy to repair from
  std::set<ServerId> stopped_;  // for good
  Duration all_stay_until_{};   // because an upgrade is finalized only with all members
  std::set<ServerId> replaced_;
  std::uint64_t release_;
  std::set<ServerId> upgraded_;  // those with the newest program
  Fault fault_;                  // the fault that is being drawn,
  ServerId server_ = kNobody;    // its server,
  Duration begin_{};             // and its time
  Duration end_{};
};

}  // namespace coracle::raft::sim
