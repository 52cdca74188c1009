// What a random script does with leadership, clocks, timers, watches, databases, overload, local
// reads and hosts outside.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>
#include <chrono>

#include <coracle/raft/sim/random_script.h>
#include <coracle/raft/sim/random_script_text.h>

namespace coracle::raft::sim {

using namespace std::chrono_literals;

namespace {

// Draws whole milliseconds.
struct Spans {
  Random& random;
  Duration operator()(Duration longest) const {
    return random.between(1ms, std::max<Duration>(longest, 1ms)) / 1ms * 1ms;
  }
};

}  // namespace

// One fault for each of the four, so that each can be left out.
std::vector<RandomScript::Fault> RandomScript::draw_service(Random& random) const {
  const Spans span{random};
  const auto any = [&] { return 1 + random.below(servers_); };
  Fault timers{.kind = FaultKind::service};
  Fault decisions = timers;
  Fault clocks = timers;
  Fault watches = timers;
  for (Duration at = span(1s); at < time_; at += span(2s)) {
    std::string text = fmt::format("try propose {}", any());
    text += fmt::format(" lease{}={}", random.below(3), at / 1ms);
    timers.lines.push_back({.at = at, .text = text + " ttl=" + milliseconds(span(5s))});
  }
  for (Duration at = span(1s); at < time_; at += span(2s)) {
    const std::string text = fmt::format("try decide {} after ", any());
    decisions.lines.push_back({.at = at, .text = text + milliseconds(span(3s))});
  }
  // Before cluster version 2, such steps would end all sessions.
  for (Duration at = span(5s); at < time_ && release_ >= 2; at += span(15s)) {
    constexpr std::array<Duration, 3> kSteps = {3s, 1h, 365 * 24h};
    std::string step = random.below(2) == 0 ? "+" : "-";
    step += milliseconds(span(kSteps[random.below(kSteps.size())]));
    for (const ServerId id : random.below(3) == 0 ? all_ : std::vector<ServerId>{any()}) {
      clocks.lines.push_back({.at = at, .text = fmt::format("clock {} time_of_day={}", id, step)});
    }
  }
  std::vector<ServerId> order = all_;
  for (Duration at = span(1s); at < time_; at += span(10s)) {
    std::swap(order.front(), order[any() - 1]);
    watches.lines.push_back(
        {.at = at, .text = "watch " + (random.below(4) == 0 ? "stop" : list_of(order))});
  }
  return {timers, decisions, clocks, watches};
}

std::vector<RandomScript::Fault> RandomScript::draw_outside(Random& random) const {
  const Spans span{random};
  std::vector<Fault> faults;
  for (Duration at = span(5s); at < time_; at += span(10s)) {
    std::string servers = "all";
    if (!random.chance(0.5)) servers = std::to_string(1 + random.below(servers_));
    const std::array<std::array<std::string, 2>, 3> kinds = {
        {{"crash", "start"},
         {"cut " + servers, "mend " + servers},
         {"slow " + servers + " " + milliseconds(span(1s)), "mend " + servers}}};
    const auto& [begin, end] = kinds[random.below(kinds.size())];
    faults.push_back({.kind = FaultKind::clients,
                      .lines = {{.at = at, .text = "outside " + begin},
                                {.at = at + span(6s), .text = "outside " + end}}});
  }
  return faults;
}

// A call of apply() takes 16 commands, so they come 1 to 10 times as quickly as they are applied.
RandomScript::Fault RandomScript::draw_overload(Random& random) const {
  const Spans span{random};
  const Duration at = span(time_);
  const Duration call = 80ms + span(720ms);
  Fault overload{.kind = FaultKind::overload,
                 .lines = {{.at = at, .text = "apply all slow " + milliseconds(call)},
                           {.at = at + 3s, .text = "apply all heal"}}};
  for (int crowd = 0; crowd < 2; ++crowd) {
    overload.lines.push_back(
        {.at = at,
         .text = fmt::format("try propose {} crowd=1 times=200 every=10ms waits=off",
                             1 + random.below(servers_))});
  }
  return overload;
}

RandomScript::Fault RandomScript::draw_reader(Random& random) const {
  const Spans span{random};
  std::string text = fmt::format("reader {}", 1 + random.below(servers_));
  text += " every " + milliseconds(100ms + span(5s));
  text += " for " + milliseconds(span(40s));
  return {.kind = FaultKind::readers, .lines = {{.at = span(time_), .text = text}}};
}

// Also just after each start, when a server has the least to answer from.
RandomScript::Fault RandomScript::draw_local_reads(Random& random) const {
  const Spans span{random};
  Fault reads{.kind = FaultKind::service};
  const auto any = [&] { return 1 + random.below(servers_); };
  const auto read = [&](Duration at, ServerId server, std::string_view after) {
    std::string text = fmt::format("try read {} own local{}", server, after);
    if (random.below(3) == 0) text += " max_age=" + milliseconds(span(1s));
    reads.lines.push_back({.at = at, .text = std::move(text)});
  };
  for (Duration at = span(500ms); at < time_; at += span(500ms)) {
    const bool writes = random.below(6) == 0;
    if (writes) {
      reads.lines.push_back(
          {.at = at, .text = fmt::format("try propose {} own={} as own", any(), at / 1ms)});
      at += span(30ms);
    }
    read(at, any(), writes ? " after=own" : "");
  }
  for (const Fault& fault : faults_) {
    for (const Line& line : fault.lines) {
      if (line.starts != kNobody) read(line.at + span(100ms), line.starts, "");
    }
  }
  return reads;
}

// Databases are lost, or set back, just before other faults start their servers again.
RandomScript::Fault RandomScript::draw_databases(Random& random) const {
  Fault databases{.kind = FaultKind::database, .preamble = "database all on\n"};
  const bool changes_directories = std::ranges::any_of(faults_, [](const Fault& fault) {
    return fault.kind == FaultKind::replace || fault.stops != kNobody;
  });
  for (const Fault& fault : faults_) {
    for (const Line& line : fault.lines) {
      if (line.starts == kNobody || line.at < 1ms || random.below(3) > 0) continue;
      const bool is_lost = changes_directories || random.below(2) == 0;
      const std::string begin = fmt::format("try database {} ", line.starts);
      if (!is_lost) {
        databases.lines.push_back(
            {.at = random.between(0ms, line.at - 1ms) / 1ms * 1ms, .text = begin + "copied"});
      }
      databases.lines.push_back(
          {.at = line.at - 1ms, .text = begin + (is_lost ? "lost" : "restored")});
    }
  }
  return databases;
}

}  // namespace coracle::raft::sim
