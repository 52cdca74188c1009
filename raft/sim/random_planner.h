// Decides which faults a random script has, and when. Only for random_script.cc.
#pragma once

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/sim/random_fault.h>
#include <coracle/raft/sim/random_script.h>
#include <coracle/raft/sim/random_script_text.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/random.h>

namespace coracle::raft::sim {

// Draws faults, one after another.
class RandomScript::Planner : FaultDrawer {
 public:
  // How long a new cluster has until its members have met, whatever happens in the first tenth.
  static constexpr Duration kFounding = 6s;

  Planner(const RandomSetup& setup, Random& random, std::uint64_t release)
      : FaultDrawer(setup, random, release) {}

  // Servers crash while they convert directories of the first release.
  std::vector<Fault> draw_conversions() {
    std::vector<Fault> faults;
    for (server_ = 1; release_ == 0 && server_ <= setup_.servers; ++server_) {
      if (one_in(3)) continue;
      fault_ = Fault{.kind = FaultKind::upgrade};
      for (begin_ = 0ms; begin_ == 0ms || one_in(2); begin_ = end_) {
        end_ = begin_ + span(20ms, 200ms);
        const std::string_view machine = one_in(2) ? "machine " : "";
        at_begin(
            fmt::format("crash {}{} at operation {}", machine, server_, 1 + random_.below(40)));
        at_end(fmt::format("spare {}", server_));
        start_at(end_);
      }
      faults.push_back(std::move(fault_));
    }
    return faults;
  }

  // Draws faults for the time in which the servers of a new cluster meet. None of them is lost for
  // good, because the cluster waits for all of its first members.
  std::vector<Fault> draw_founding() {
    std::vector<FaultKind> kinds;
    for (const FaultKind kind :
         {FaultKind::crash, FaultKind::machine, FaultKind::pause, FaultKind::partition,
          FaultKind::cut, FaultKind::links, FaultKind::messages, FaultKind::replace}) {
      if (setup_.kinds.contains(kind)) kinds.push_back(kind);
    }
    std::vector<Fault> faults;
    if (kinds.empty()) return faults;
    for (begin_ = span(0ms, 50ms); begin_ < kFounding / 10; begin_ += span(1ms, 200ms)) {
      end_ = begin_ + span(1ms, 500ms);
      server_ = 1 + random_.below(setup_.servers);
      fault_ = Fault{.kind = kinds[random_.below(kinds.size())]};
      fault_.kind == FaultKind::replace ? draw_new_disk() : draw(fault_.kind);
      if (!fault_.lines.empty()) faults.push_back(std::move(fault_));
    }
    return faults;
  }

  // Draws faults from this time on.
  std::vector<Fault> draw_faults(Duration from) {
    std::vector<FaultKind> kinds(setup_.kinds.begin(), setup_.kinds.end());
    std::erase(kinds, FaultKind::restore);
    std::erase(kinds, FaultKind::clone);
    std::erase(kinds, FaultKind::image);
    std::erase(kinds, FaultKind::priority);
    std::erase(kinds, FaultKind::slowness);
    std::erase(kinds, FaultKind::service);
    std::erase(kinds, FaultKind::database);
    std::erase(kinds, FaultKind::overload);
    std::erase(kinds, FaultKind::readers);
    std::erase(kinds, FaultKind::space);
    std::erase(kinds, FaultKind::network);
    std::vector<Fault> faults;
    if (kinds.empty()) return faults;
    const Duration pause_max = one_in(2) ? 2s : 8s;  // between faults: a busy run or a quieter one
    begin_ = from + span(0ms, 2s);
    const bool migrates = setup_.migrates && has_older_binaries();
    const Duration upgrade_at = migrates ? span(0ms, setup_.time / 2) : setup_.time;
    if (migrates) all_stay_until_ = upgrade_at + pause_max + 10s;
    while (begin_ < setup_.time) {
      if (begin_ >= upgrade_at) draw_rolling_upgrade(faults);
      const bool is_short = one_in(4);
      end_ = begin_ + span(is_short ? 1ms : 100ms, is_short ? 100ms : 6000ms);
      server_ = 1 + random_.below(setup_.servers);
      fault_ = Fault{.kind = kinds[random_.below(kinds.size())]};
      const bool is_busy = one_in(4) && may_add(FaultKind::load);
      if (is_busy) draw_load();
      draw(fault_.kind);
      if (is_busy && fault_.lines.size() == 1) fault_.lines.clear();  // only the load
      if (!fault_.lines.empty()) faults.push_back(std::move(fault_));
      begin_ += span(0ms, pause_max);
    }
    return faults;
  }

  // Clones come in the middle of the other faults, but only of servers that keep running: a copy of
  // one that has stopped is simply that server, moved to another machine.
  std::vector<Fault> draw_clones(Duration from, const std::vector<Fault>& others) {
    std::vector<Fault> faults;
    for (begin_ = from + span(0ms, 20s); begin_ < setup_.time; begin_ += span(0ms, 40s)) {
      std::vector<ServerId> servers = all();
      if (one_in(2)) servers = {1 + random_.below(setup_.servers)};
      std::erase_if(servers, [&](ServerId id) { return may_stop_soon(id, others); });
      if (servers.empty()) continue;
      fault_ = Fault{.kind = FaultKind::clone};
      at_begin(fmt::format("try clone {}{}", list_of(servers), one_in(2) ? " apart" : ""));
      for (end_ = begin_; one_in(2); at_end("clones restart")) end_ += span(0ms, 20s);
      faults.push_back(std::move(fault_));
    }
    if (setup_.servers > 1 && one_in(4)) {
      faults.push_back({.kind = FaultKind::clone, .hides = 1 + random_.below(setup_.servers)});
    }
    return faults;
  }

  Restore draw_restore() {
    Restore restore{.from = any_server(), .only_snapshot = one_in(2)};
    for (const ServerId id : all()) {
      if (!one_in(3)) restore.servers.push_back(id);
      if (!one_in(2)) continue;
      constexpr std::array<std::string_view, 4> kEvents = {
          "", "event founded_cluster ", "event joined_cluster ", "event changed_members "};
      const std::string_view event = kEvents[random_.below(kEvents.size())];
      restore.crashes += crash_of(id, event, event.empty() ? 100 : 12);
    }
    if (restore.servers.empty()) restore.servers.push_back(restore.from);
    if (one_in(2)) restore.other = any_server();
    if (setup_.servers > 2 && one_in(2)) restore.renewed = any_server();
    // An old snapshot may be from an earlier release, or lack a member.
    restore.has_moved = !restore.only_snapshot && one_in(3);
    restore.tries_older_binary = !restore.only_snapshot && one_in(2);
    restore.comes_late = setup_.servers > 2 && one_in(3);
    return restore;
  }

  // Each server is replaced by an empty one, which may crash while it catches up.
  std::string draw_replacements() {
    constexpr std::string_view kDone = "run until operator done within 30s\n";
    std::string text = fmt::format("program all{}\n", kNewestProgram);
    for (const ServerId id : all()) {
      if (one_in(3)) text += crash_of(id, "event changed_members ", 6);
      text += fmt::format("operator renew {0}\nrun 500ms\nspare {0}\nstart {0}\n{1}", id, kDone);
      if (one_in(2)) text += fmt::format("operator transfer {}\n{}", id, kDone);
    }
    return text;
  }

  std::string draw_priorities() {
    std::string text;
    for (const ServerId id : all()) text += fmt::format("priority {} {}\n", id, random_.below(4));
    return text;
  }

  // A write and its sync take up to 2 s, and a round trip up to 1 s. Each write returns the value
  // before it, so results are as large as commands.
  std::string draw_slowness(std::size_t bytes_max) {
    std::string text;
    const Duration slowest_disk = one_in(3) ? 0ms : one_in(2) ? 200ms : 1s;
    const bool are_alike = one_in(2);
    for (const ServerId id : all()) {
      const Duration delay = are_alike ? slowest_disk : span(0ms, slowest_disk);
      if (delay > 0ms) text += fmt::format("disk {} slow {}\n", id, milliseconds(delay));
      if (one_in(4)) text += fmt::format("apply {} slow {}\n", id, milliseconds(span(0ms, 2s)));
    }
    const Duration latency = span(1ms, one_in(2) ? 20ms : 500ms);
    text += "link all latency=" + print_duration_range({latency - latency / 10, latency});
    if (one_in(2)) text += fmt::format(" bytes_per_second={}", 250'000 + random_.below(2'500'000));
    text += "\n";
    const ServerId asked = any_server();
    for (int round = 0; round < 3; ++round) {
      const ServerId other = any_server();
      if (round == 1 && setup_.servers > 2 && other != asked) {
        text += fmt::format("{} {}\n", one_in(2) ? "pause" : "crash machine", other);
      }
      if (round == 2 && one_in(3)) text += fmt::format("try transfer {}\n", other);
      const std::size_t magnitude = bytes_max >> random_.below(12);
      const std::size_t bytes = 1 + random_.below(magnitude + 1);
      text += fmt::format("write {0} slow={1} bytes={2} as slow{1}\n", asked, round, bytes);
      // A service's own timers and tasks may be more than such a cluster can keep up with.
      text += setup_.is_service
                  ? "run 8s\n"
                  : fmt::format("run until answer slow{} is=done within 120s\n", round);
    }
    return text;
  }

  // Puts the servers in random order. The first majority stays connected; some of the other links
  // are cut.
  std::vector<std::string> draw_partial_partition() {
    std::vector<ServerId> order;
    for (ServerId id = 1; id <= setup_.servers; ++id) {
      const auto place = static_cast<std::ptrdiff_t>(random_.below(order.size() + 1));
      order.insert(order.begin() + place, id);
    }
    std::vector<std::string> links;
    for (std::size_t one = setup_.servers / 2 + 1; one < order.size(); ++one) {
      std::vector<ServerId> others;
      for (std::size_t other = 0; other < one; ++other) {
        if (!one_in(2)) others.push_back(order[other]);
      }
      if (!others.empty()) links.push_back(fmt::format("{} <-> {}", order[one], list_of(others)));
    }
    return links;
  }

 private:
  std::string crash_of(ServerId server, std::string_view event, std::uint64_t operations_max) {
    const std::string_view machine = one_in(2) ? "machine " : "";
    return fmt::format("crash {}{} at {}operation {}\n", machine, server, event,
                       1 + random_.below(operations_max));
  }

  [[nodiscard]] bool may_stop_soon(ServerId server, const std::vector<Fault>& faults) const {
    if (stopped_.contains(server) || replaced_.contains(server)) return true;
    return std::ranges::any_of(faults, [&](const Fault& fault) {
      const bool stops =
          fault.pauses == server || std::ranges::count(fault.lines, server, &Line::starts) > 0;
      if (!stops) return false;
      const auto [first, last] = std::ranges::minmax_element(fault.lines, {}, &Line::at);
      return first->at < begin_ + 1s && begin_ < last->at + stopping_time() + 1s;
    });
  }

  // All servers that lack the newest program get it, so that further faults hit the migration.
  void draw_rolling_upgrade(std::vector<Fault>& faults) {
    for (server_ = 1; server_ <= setup_.servers; ++server_) {
      if (upgraded_.contains(server_) || replaced_.contains(server_)) continue;
      end_ = begin_ + span(1ms, 300ms);
      fault_ = Fault{.kind = FaultKind::upgrade};
      draw_program(/*may_take_long=*/false);
      faults.push_back(std::move(fault_));
      begin_ = end_;
    }
  }

  // The cluster may have been bootstrapped with the old one, so an operator replaces the server.
  void draw_new_disk() {
    if (!may_lose_another()) return;
    replaced_.insert(server_);
    at_begin(fmt::format("crash {}", server_));
    at_begin(fmt::format("disk {} lost", server_));
    start_at(begin_ + span(50ms, 300ms));
    end_ = kFounding - 1s + span(0ms, 500ms);
    lose_disk_at_end();
    at_end(fmt::format("operator replace {}", server_));
  }
};

}  // namespace coracle::raft::sim
