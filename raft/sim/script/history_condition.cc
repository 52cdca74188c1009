#include <coracle/raft/sim/script/condition.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace coracle::raft::sim {
namespace {

// How often something must have happened, and when, counted from the mark.
struct Range {
  Comparison times{.name = "times", .sign = ">=", .value = "1"};
  Duration after = Duration::min();
  Duration before = Duration::max();
};

// Reads the comparison if it belongs to a range.
bool read_range(const Words& words, const Comparison& asked, Range& range) {
  if (asked.name == "times") {
    static_cast<void>(words.number_of(asked.value));
    range.times = asked;
  } else if (asked.name == "after") {
    range.after = words.duration_of(asked.value);
  } else if (asked.name == "before") {
    range.before = words.duration_of(asked.value);
  } else {
    return false;
  }
  return true;
}

bool in_time(const ScenarioRun& run, TimePoint when, const Range& range) {
  const Duration since = when - run.marked_at();
  return since >= range.after && since <= range.before;
}

// ---- Events ----

struct EventPattern {
  EventKind kind = EventKind::started;
  std::vector<ServerId> on;  // on each of them; if empty, on all together
  std::vector<Comparison> fields;
  Range range;
};

// Returns whether events.cc uses this name for the other server that an event is about.
bool names_peer(std::string_view field) {
  constexpr std::array<std::string_view, 7> kNames = {"peer",   "candidate", "voter", "leader",
                                                      "sender", "follower",  "from"};
  return std::ranges::count(kNames, field) > 0;
}

bool names_other_term(std::string_view field) {
  return field == "for_term" || field == "candidate_term" || field == "sender_term";
}

EventPattern read_event(Words& words, bool none) {
  EventPattern pattern{.kind = read_event_kind(words), .on = {}, .fields = {}, .range = {}};
  if (none) pattern.range.times = {.name = "times", .sign = "=", .value = "0"};
  if (words.take("on")) pattern.on = words.servers();
  while (std::optional<Comparison> asked = words.comparison()) {
    if (read_range(words, *asked, pattern.range)) continue;
    if (names_peer(asked->name)) {
      static_cast<void>(words.server_of(asked->value));
    } else if (asked->name == "term" || asked->name == "votes" || names_other_term(asked->name)) {
      static_cast<void>(words.number_of(asked->value));
    } else if (asked->name != "reason") {
      words.fail("events have no field `" + asked->name + "`");
    }
    pattern.fields.push_back(std::move(*asked));
  }
  return pattern;
}

// Returns the reason of an event: a refusal, that of a step-down or a transfer, or a message's
// fault.
std::string reason_of(const Event& event) {
  if (event.kind == EventKind::began_transfer) return std::string(to_string(event.cause));
  if (event.refusal != Refusal::none) return std::string(to_string(event.refusal));
  if (event.reason != StepDown::none) return std::string(to_string(event.reason));
  return std::string(to_string(event.fault));
}

bool matches(const RaftCluster& cluster, const Event& event, const Comparison& wanted) {
  if (wanted.name == "reason") return compares(reason_of(event), wanted);
  if (wanted.name == "term") return compares(std::to_string(event.own_term), wanted);
  if (wanted.name == "votes") return compares(std::to_string(event.count), wanted);
  if (names_other_term(wanted.name)) return compares(std::to_string(event.term), wanted);
  return event.peer != kNobody && compares(cluster.name(event.peer), wanted);
}

// Returns whether an event matches the pattern, on whatever server it happened.
bool matches(const ScenarioRun& run, const EventRecord& happened, const EventPattern& pattern) {
  return happened.event.kind == pattern.kind && in_time(run, happened.when, pattern.range) &&
         std::ranges::all_of(pattern.fields, [&](const Comparison& wanted) {
           return matches(run.cluster(), happened.event, wanted);
         });
}

std::size_t count(const ScenarioRun& run, const EventPattern& pattern, ServerId on) {
  const auto is_meant = [&](const EventRecord& happened) {
    return (on == kNobody || happened.server == on) && matches(run, happened, pattern);
  };
  return static_cast<std::size_t>(std::ranges::count_if(run.events(), is_meant));
}

std::string describe(const ScenarioRun& run, const EventPattern& pattern) {
  std::string text;
  for (const EventRecord& happened : run.events()) {
    if (happened.event.kind != pattern.kind) continue;
    text += "\n    " + std::to_string((happened.when - run.marked_at()).count() / 1000) +
            " us: " + run.cluster().name(happened.server) +
            " term=" + std::to_string(happened.event.own_term) + " " + format(happened.event);
  }
  return text.empty() ? "no such event" : "of these events (times since the mark):" + text;
}

// ---- Messages ----

struct MessagePattern {
  MessageKind kind = MessageKind::pre_vote;
  std::vector<ServerId> from;
  std::vector<ServerId> to;
  MessageRecord::Where where = MessageRecord::Where::sent;
  std::optional<bool> granted;
  std::vector<Comparison> fields;
  std::optional<Comparison> bytes;  // of the commands in all of them together
  Range range;
};

void read_message_field(const Words& words, Comparison asked, MessagePattern& pattern) {
  if (asked.name == "at") {
    if (asked.value == "sent") {
      pattern.where = MessageRecord::Where::sent;
    } else if (asked.value == "received") {
      pattern.where = MessageRecord::Where::received;
    } else if (asked.value == "lost") {
      pattern.where = MessageRecord::Where::lost;
    } else {
      words.fail("at= must be sent, received or lost");
    }
  } else if (asked.name == "granted") {
    if (asked.value != "yes" && asked.value != "no") words.fail("granted= must be yes or no");
    pattern.granted = asked.value == "yes";
  } else if (asked.name == "bytes") {
    static_cast<void>(words.number_of(asked.value));
    pattern.bytes = std::move(asked);
  } else if (asked.name == "entries") {
    static_cast<void>(words.number_of(asked.value));
    pattern.fields.push_back(std::move(asked));
  } else if (asked.name == "term" || asked.name == "reason") {
    pattern.fields.push_back(std::move(asked));
  } else {
    words.fail("messages have no field `" + asked.name + "`");
  }
}

MessagePattern read_message(Words& words, bool none) {
  MessagePattern pattern;
  const std::string_view name = words.next("a kind of message");
  const std::optional<MessageKind> kind = parse_message_kind(name);
  if (!kind) words.fail("there is no message `" + std::string(name) + "`");
  pattern.kind = *kind;
  pattern.from = words.servers();
  if (!words.take("->")) words.fail("write `A -> B`");
  pattern.to = words.servers();
  if (none) pattern.range.times = {.name = "times", .sign = "=", .value = "0"};
  while (std::optional<Comparison> asked = words.comparison()) {
    if (read_range(words, *asked, pattern.range)) continue;
    read_message_field(words, std::move(*asked), pattern);
  }
  return pattern;
}

bool is_meant(const ScenarioRun& run, const MessageRecord& heard, const MessagePattern& pattern) {
  const Message& message = heard.message;
  if (heard.where != pattern.where || message.kind != pattern.kind) return false;
  if (pattern.granted && *pattern.granted != message.granted) return false;
  return in_time(run, heard.when, pattern.range) &&
         std::ranges::all_of(pattern.fields, [&](const Comparison& wanted) {
           if (wanted.name == "term") return compares(std::to_string(message.term), wanted);
           if (wanted.name == "entries") return compares(std::to_string(message.entries), wanted);
           return compares(to_string(message.refusal), wanted);
         });
}

struct Counted {
  std::size_t messages = 0;
  std::size_t bytes = 0;
};

Counted count(const ScenarioRun& run, const MessagePattern& pattern, ServerId from, ServerId to) {
  Counted counted;
  for (const MessageRecord& heard : run.messages()) {
    const Message& message = heard.message;
    if (message.from != from || message.to != to || !is_meant(run, heard, pattern)) continue;
    ++counted.messages;
    counted.bytes += message.bytes;
  }
  return counted;
}

std::string describe(const ScenarioRun& run, const MessagePattern& pattern) {
  std::string text;
  for (const ServerId from : pattern.from) {
    for (const ServerId to : pattern.to) {
      if (from == to) continue;
      const Counted counted = count(run, pattern, from, to);
      text += run.cluster().name(from) + " -> " + run.cluster().name(to) + ": " +
              std::to_string(counted.messages) + " times";
      if (pattern.bytes) text += ", " + std::to_string(counted.bytes) + " bytes";
      text += "; ";
    }
  }
  return text;
}

}  // namespace

EventKind read_event_kind(Words& words) {
  const std::string_view name = words.next("the name of an event");
  const std::optional<EventKind> kind = event_named(name);
  if (kind) return *kind;
  std::string names;
  for (std::size_t known = 0; known < kEventKinds; ++known) {
    names += " " + std::string(to_string(static_cast<EventKind>(known)));
  }
  words.fail("there is no event `" + std::string(name) + "`. These exist:" + names);
}

Condition event_condition(Words& words, bool none) {
  const EventPattern pattern = read_event(words, none);
  return {.text = {},
          .holds =
              [pattern](const ScenarioRun& run) {
                const auto holds_on = [&](ServerId id) {
                  return compares(std::to_string(count(run, pattern, id)), pattern.range.times);
                };
                if (pattern.on.empty()) return holds_on(kNobody);
                return std::ranges::all_of(pattern.on, holds_on);
              },
          .found = [pattern](const ScenarioRun& run) { return describe(run, pattern); }};
}

Condition message_condition(Words& words, bool none) {
  const MessagePattern pattern = read_message(words, none);
  return {.text = {},
          .holds =
              [pattern](const ScenarioRun& run) {
                for (const ServerId from : pattern.from) {
                  for (const ServerId to : pattern.to) {
                    if (from == to) continue;
                    const Counted found = count(run, pattern, from, to);
                    if (!compares(std::to_string(found.messages), pattern.range.times))
                      return false;
                    const bool fits =
                        !pattern.bytes || compares(std::to_string(found.bytes), *pattern.bytes);
                    if (!fits) return false;
                  }
                }
                return true;
              },
          .found = [pattern](const ScenarioRun& run) { return describe(run, pattern); }};
}

}  // namespace coracle::raft::sim
