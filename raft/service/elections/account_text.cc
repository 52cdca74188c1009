#include <coracle/raft/service/elections/account_text.h>

#include <spdlog/fmt/fmt.h>
#include <spdlog/fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include <coracle/raft/explain.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

using Sentences = std::vector<std::string>;

// How far from an election, in microseconds, an event counts as "at that time".
constexpr std::int64_t kSameTime = 10'000'000;

std::string server_called(ServerId id) {
  return id == kNobody ? "an unknown server" : "server " + std::to_string(id);
}

std::string sentence_of(std::string text) {
  if (text.starts_with("an ")) text.front() = 'A';
  return as_sentence(std::move(text));
}

std::string so_many(std::uint64_t count, std::string_view one, std::string_view many) {
  return fmt::format("{} {}", count, count == 1 ? one : many);
}

std::string span_of(std::int64_t since, std::int64_t until) {
  return print_milliseconds(static_cast<double>(until - since) / 1000) + " ms";
}

std::string for_how_long(const ObservedEvent& departure) {
  return departure.since ? "for " + span_of(*departure.since, departure.at) : "for its timeout";
}

std::string own_words(const ObservedEvent& event) {
  std::string text;
  append_printable(text, event.text, 300);
  return text;
}

// Returns    the old leader's stretch, if it remembers the end of its term.
const Stretch* leaders_own(const Account& account) {
  const Stretch* const stretch = account.stretch_of(account.before.server);
  return stretch != nullptr && stretch->departure != nullptr ? stretch : nullptr;
}

// Returns    whether the witness of a silence has reached the leader's machine during that silence.
bool has_reached_machine(const Account& account) {
  const Stretch* const witness = account.stretch_of(account.finding.witness);
  if (account.finding.cause != Cause::silent || witness == nullptr) return false;
  const ObservedEvent& departure = *account.finding.proof;
  return std::ranges::any_of(witness->events, [&](const ObservedEvent& event) {
    return event.is(EventKind::reached_machine) && event.number < departure.number &&
           event.at > departure.since.value_or(departure.at);
  });
}

// ---- The lines of an account ----

Sentences candidates_of(const Account& account) {
  Sentences lines;
  for (const Stretch& stretch : account.stretches) {
    const auto count = [&stretch](EventKind kind) {
      std::uint64_t events = 0;
      std::uint64_t folded = 0;
      for (const ObservedEvent& event : stretch.events) {
        if (!event.is(kind)) continue;
        ++events;
        folded = std::max(folded, event.times);
      }
      return std::max(events, folded);
    };
    Sentences rounds;
    if (const std::uint64_t asked = count(EventKind::began_pre_vote))
      rounds.push_back(so_many(asked, "round of pre-votes", "rounds of pre-votes"));
    if (const std::uint64_t stood = count(EventKind::became_candidate))
      rounds.push_back(so_many(stood, "election", "elections"));
    if (!rounds.empty())
      lines.push_back(fmt::format("Server {}: {}.", stretch.server(), fmt::join(rounds, ", ")));
  }
  return lines;
}

// The voter and the candidate both remember a refusal, unless one of them has restarted. A leader
// that wakes up also refuses requests that have long been decided.
Sentences refusals_of(const Account& account) {
  std::map<std::string, std::uint64_t> times;
  for (const Stretch& stretch : account.stretches) {
    for (const ObservedEvent& event : stretch.events) {
      const bool is_own =
          event.is(EventKind::refused_pre_vote) || event.is(EventKind::refused_vote);
      const bool is_pre_vote =
          event.is(EventKind::refused_pre_vote) || event.is(EventKind::pre_vote_denied);
      if (!is_own && !is_pre_vote && !event.is(EventKind::vote_denied)) continue;
      if (is_own && account.after.term != 0 && event.at > account.at) continue;
      const auto [voter, candidate] = is_own ? std::pair(stretch.server(), event.peer)
                                             : std::pair(event.peer, stretch.server());
      std::uint64_t& count =
          times[fmt::format("Server {} refused server {} its {}: {}.", voter, candidate,
                            is_pre_vote ? "pre-vote" : "vote", to_string(event.refusal))];
      count = std::max(count, is_own ? 1 : event.times);  // a voter also counts earlier attempts
    }
  }
  Sentences lines;
  for (const auto& [text, count] : times)
    lines.push_back(count == 1 ? text : fmt::format("{} ({} times)", text, count));
  return lines;
}

std::vector<std::pair<std::string_view, double>> phases_of(const Account& account) {
  if (!account.gap) return {};
  const LeaderGap& gap = *account.gap;
  std::vector<std::pair<std::string_view, double>> phases{
      {"noticing", gap.noticed},
      {"failed_rounds", gap.asked - gap.noticed},
      {"pre_vote", gap.stood - gap.asked},
      {"vote", gap.won - gap.stood}};
  if (account.first_commit) phases.emplace_back("first_commit", *account.first_commit);
  return phases;
}

Sentences time_of(const Account& account) {
  if (!account.gap) return {};
  Sentences parts;
  for (const auto& [name, milliseconds] : phases_of(account)) {
    std::string words(name == "pre_vote" ? "pre-vote" : name);
    std::ranges::replace(words, '_', ' ');
    if (milliseconds >= 0.05) parts.push_back(words + " " + print_milliseconds(milliseconds));
  }
  const ObservedEvent& departure = *account.stretch_of(account.after.server)->departure;
  const bool lacks_timeout = !departure.since && departure.is(EventKind::began_pre_vote);
  return {fmt::format("{} ms{}: {}.", print_milliseconds(account.total()),
                      lacks_timeout ? " after its election timeout" : "", fmt::join(parts, ", "))};
}

Sentences noticed_in(const Account& account, const ServerReports& reports) {
  const auto began =
      account.at - static_cast<std::int64_t>(account.gap ? 1000 * account.gap->won : 0);
  const std::int64_t ended = account.after.term == 0 ? microseconds_now() : account.at;
  Sentences lines;
  for (const Stretch& stretch : account.stretches) {
    const bool has_led = stretch.server() == account.before.server;
    for (const ObservedEvent& event : stretch.events) {
      const bool is_near =
          event.at > began - kSameTime && event.since.value_or(event.at) < ended + kSameTime;
      if (&event == account.finding.proof || !(is_near || has_led)) continue;
      if (event.is(EventKind::started) && account.finding.cause != Cause::first) {
        lines.push_back(
            fmt::format("Server {} started at {}.", stretch.server(), reports.date_of(event.at)));
      }
      if (event.kind == kWasPaused || event.kind == kSlowWrite) lines.push_back(own_words(event));
    }
  }
  for (const ObservedEvent& event : account.until_first_commit) {
    if (event.kind == kWasPaused || event.kind == kSlowWrite) lines.push_back(own_words(event));
  }
  return lines;
}

// Returns    why a server does not tell what it did when its term began or ended.
std::string why_it_cannot_tell(ServerId id, Term term, const ServerReports& reports) {
  const ServerReport* const incarnation = reports.latest_of(id);
  const std::string server = sentence_of(server_called(id));
  if (id == kNobody) return fmt::format("No server remembers who led term {}.", term);
  if (incarnation == nullptr || !reports.is_current(*incarnation))
    return server + (reports.addresses.contains(id) ? " does not answer." : " is no member.");
  const std::vector<ObservedEvent>& events = incarnation->told.events;
  if (incarnation->told.status.term == term && incarnation->told.status.role == "leader")
    return server + " has not told yet.";
  const bool has_restarted =
      !events.empty() && events.front().is(EventKind::started) && events.front().term >= term;
  return server + (has_restarted ? " has restarted, and forgotten." : " no longer remembers.");
}

Sentences unknown_in(const Account& account, const ServerReports& reports) {
  const Cause cause = account.finding.cause;
  Sentences lines;
  const Stretch* const leader = leaders_own(account);
  const bool is_open = cause == Cause::silent || cause == Cause::unreachable ||
                       cause == Cause::ended || cause == Cause::transfer || cause == Cause::unknown;
  if (is_open && leader != nullptr) {
    lines.push_back(fmt::format(
        "Server {} noticed no fault that explains this: it had reached a majority {} before it "
        "stepped down.",
        leader->server(), span_of(leader->departure->since.value_or(0), leader->departure->at)));
  } else if (is_open && account.before.term != 0) {
    std::string line = why_it_cannot_tell(account.before.server, account.before.term, reports);
    if (cause == Cause::silent && !has_reached_machine(account))
      line += " From outside, a hung leader and a cut link look the same.";
    if (cause == Cause::unreachable && !line.ends_with("forgotten."))
      line += " From outside, a dead machine and a cut link look the same.";
    if (cause == Cause::ended && !line.ends_with("forgotten."))
      line += " From outside, a firewall that refuses connections looks the same.";
    lines.push_back(std::move(line));
  }
  const Stretch* const winner = account.stretch_of(account.after.server);
  const bool has_told = winner != nullptr && winner->last(EventKind::became_leader) != nullptr;
  if (account.after.term != 0 && !has_told) {
    const std::string line = why_it_cannot_tell(account.after.server, account.after.term, reports);
    if (lines.empty() || !lines.back().starts_with(line)) lines.push_back(line);
  }
  return lines;
}

std::vector<std::pair<std::string_view, Sentences>> lines_of(const Account& account,
                                                             const ServerReports& reports) {
  return {{"stood", candidates_of(account)},
          {"refused", refusals_of(account)},
          {"noticed", noticed_in(account, reports)},
          {"unknown", unknown_in(account, reports)}};
}

// Returns    what is wrong with the server now; empty if nothing is, or only for a moment.
std::string trouble_of(const ServerReport& incarnation, const ServerReports& reports) {
  const Observation& told = incarnation.told;
  if (!reports.is_current(incarnation))
    return "has not answered since " + reports.date_of(told.now);
  if (!told.status.awaited_members.empty())
    return "belongs to a new cluster, which waits for the members " +
           print_ids(told.status.awaited_members);
  if (told.status.leader != kNobody || told.events.empty()) return {};
  const auto known = std::find_if(told.events.rbegin(), told.events.rend(),
                                  std::mem_fn(&ObservedEvent::finds_leader));
  const auto since = known == told.events.rend()
                         ? told.events.begin()
                         : std::find_if(known.base(), told.events.end(),
                                        std::mem_fn(&ObservedEvent::gives_up_leader));
  if (since == told.events.end() || told.now - since->at < 1'000'000) return {};
  return "has known no leader since " + reports.date_of(since->at);
}

std::string why_without_transfer(const Account& account) {
  const auto [cause, witness, proof] = account.finding;
  const std::string leader = server_called(account.before.server);
  switch (cause) {
    case Cause::first: return "The cluster was new.";
    case Cause::ended:
      return fmt::format("The process of {} ended: server {} found it gone.", leader, witness);
    case Cause::silent:
      return fmt::format("{} fell silent: server {} heard nothing from it {}.{}", leader, witness,
                         for_how_long(*proof),
                         has_reached_machine(account)
                             ? " Its address answered a knock: the process hung, its packets were "
                               "lost, or a proxy answered."
                             : "");
    case Cause::unreachable:
      return fmt::format(
          "The machine of {} was unreachable: server {} heard nothing from it {}, and knocked in "
          "vain.",
          leader, witness, for_how_long(*proof));
    case Cause::paused:
      return fmt::format(
          "The process of {} did not run for at least {}: it was stopped, it got no CPU time or "
          "memory, or a task blocked its loop.",
          leader, span_of(proof->since.value_or(proof->until), proof->until));
    case Cause::lost_majority:
      if (proof->is(EventKind::lost_leader))
        return fmt::format("{} ran, but the connections of server {} were refused.", leader,
                           witness);
      return fmt::format(
          "{} ran, but reached no majority {}: it was cut off, or the others were down.", leader,
          for_how_long(*proof));
    case Cause::later_term:
      return fmt::format("{} still reached a majority, but learned of term {} from {}.", leader,
                         proof->term, server_called(proof->peer));
    case Cause::slow_disk:
    case Cause::stepped_down: return own_words(*proof);
    default: return "No server that answers remembers why.";
  }
}

std::string_view reason_for_transfer(Cause cause) {
  switch (cause) {
    case Cause::slow_disk: return "its disk was behind those of the others";
    case Cause::full_disk: return "its disk was full";
    case Cause::slow_apply: return "its apply() was behind that of its successor";
    case Cause::packet_loss: return "its links lost packets, and those of its successor did not";
    case Cause::priority: return "its successor has a higher priority";
    case Cause::requested: return "an operator, or the service itself, asked for it";
    case Cause::removal: return "it was to be removed from the cluster";
    case Cause::shutdown: return "it was told to stop";
    default: return "it has not told why";
  }
}

}  // namespace

std::string print_milliseconds(double milliseconds) {
  const double ms = milliseconds + 1e-6;  // a half is rounded up, as in the web UI
  return fmt::format("{:.{}f}", ms, ms < 10 ? 2 : ms < 100 ? 1 : 0);
}

std::string change_of(const Account& account) {
  const auto name = [](const LedTerm& led, std::string_view none) {
    if (led.term == 0) return std::string(none);
    return fmt::format("{} (term {})", server_called(led.server), led.term);
  };
  const bool is_first = account.finding.cause == Cause::first;
  return name(account.before, is_first ? "no leader" : "an unknown server") + " -> " +
         name(account.after, "no leader yet");
}

std::string why(const Account& account) {
  const auto [cause, witness, proof] = account.finding;
  const bool is_transfer = proof != nullptr && (proof->is(EventKind::accepted_transfer) ||
                                                proof->is(EventKind::began_transfer));
  if (!is_transfer) return sentence_of(why_without_transfer(account));
  return sentence_of(fmt::format("{} asked server {} to take over: {}.",
                                 server_called(account.before.server), witness,
                                 reason_for_transfer(cause)));
}

std::string describe(const Account& account, const ServerReports& reports) {
  std::string text = fmt::format("{}{}  {}  cause={}\n", account.is_dated ? "" : "before ",
                                 reports.date_of(account.at), change_of(account),
                                 to_string(account.finding.cause));
  auto lines = lines_of(account, reports);
  lines.emplace(lines.begin(), "why", Sentences{why(account)});
  lines.emplace(lines.end() - 2, "time", time_of(account));
  for (const auto& [label, sentences] : lines) {
    for (const std::string& sentence : sentences)
      text += fmt::format("  {:8} {}\n", &sentence == &sentences.front() ? label : "", sentence);
  }
  return text;
}

Json to_json(const Account& account, const ServerReports& reports) {
  const auto known = [](std::uint64_t number) {
    return number == 0 ? Json(nullptr) : Json(number);
  };
  std::vector<Json::Field> phases;
  for (const auto& [name, milliseconds] : phases_of(account))
    phases.push_back({name, std::round(1000 * milliseconds) / 1000});
  std::vector<Json::Field> fields{{"date", reports.date_of(account.at)},
                                  {"date_is_exact", account.is_dated},
                                  {"old_leader", known(account.before.server)},
                                  {"old_term", known(account.before.term)},
                                  {"new_leader", known(account.after.server)},
                                  {"new_term", known(account.after.term)},
                                  {"cause", to_string(account.finding.cause)},
                                  {"why", why(account)},
                                  {"milliseconds", phases}};
  for (const auto& [name, sentences] : lines_of(account, reports))
    fields.push_back({name, sentences});
  return fields;
}

std::vector<std::string> caveats_of(const ServerReports& reports) {
  Sentences lines;
  for (const auto& [server, address, failure] : reports.absent) {
    if (reports.latest_of(server) != nullptr) continue;  // it has answered since
    std::string line = server == kNobody ? address : fmt::format("Server {}", server);
    line += " does not answer: ";
    append_printable(line, failure, 500);
    lines.push_back(std::move(line));
  }
  for (const auto& [id, address] : reports.addresses) {
    const ServerReport* const incarnation = reports.latest_of(id);
    if (incarnation == nullptr) continue;
    if (const std::string trouble = trouble_of(*incarnation, reports); !trouble.empty())
      lines.push_back(fmt::format("Server {} {}.", id, trouble));
    if (const Duration ahead = incarnation->date_ahead; abs(ahead) > std::chrono::seconds(1)) {
      lines.push_back(
          fmt::format("The clock of server {} is {:.1f} s {} this machine's. The dates here are "
                      "this machine's; "
                      "those in its log are its own.",
                      id, std::chrono::duration<double>(abs(ahead)).count(),
                      ahead > Duration::zero() ? "ahead of" : "behind"));
    }
  }
  return lines;
}

std::vector<std::string> failed_attempts_of(const ServerReports& reports) {
  Sentences lines;
  for (const ServerReport& incarnation : reports.incarnations) {
    Term led = 0;
    const ObservedEvent* departure = nullptr;
    const ObservedEvent* last = nullptr;
    std::uint64_t count = 0;
    for (const ObservedEvent& event : incarnation.told.events) {
      if (departure == nullptr && event.gives_up_leader()) departure = &event;
      if (!event.finds_leader()) continue;
      if (std::exchange(led, event.term) == event.term && departure != nullptr) {
        ++count;
        last = departure;
      }
      departure = nullptr;
    }
    if (last == nullptr) continue;
    lines.push_back(
        fmt::format("Server {} missed its leader, and found it again: {}{}, last at {}.",
                    incarnation.server(), count < ServerHistory::kAttemptsKept ? "" : "at least ",
                    so_many(count, "time", "times"), reports.date_of(last->at)));
  }
  return lines;
}

}  // namespace coracle::raft::service_detail
