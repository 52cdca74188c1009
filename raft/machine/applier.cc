#include <coracle/raft/machine/applier.h>

#include <algorithm>
#include <cerrno>
#include <exception>
#include <forward_list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <coracle/raft/log/bytes_codec.h>
#include <coracle/raft/log/skipped_entry.h>
#include <coracle/raft/log/token_margin.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/machine/machine_call.h>
#include <coracle/raft/machine/result_sums.h>
#include <coracle/raft/machine/snapshot_begin.h>
#include <coracle/raft/membership.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::raft {
namespace {

// The limit on session results is enforced at each entry whose index is a multiple of this: at the
// same entries on every server, in whatever batches it applies them. In between, up to this many
// results may exceed the limit.
constexpr LogIndex kEntriesPerLimit = 16;

std::size_t held_by(const Applied& entry) {
  std::size_t bytes = entry.result.size();
  for (const CommandEffects::Published& event : entry.effects.events)
    bytes += sizeof(event) + event.key.size() + event.data.size();
  for (const CommandEffects::Timer& timer : entry.effects.timers)
    bytes += sizeof(timer) + timer.key.size() + timer.command.size();
  return bytes;
}

std::string text_of(const Command& entry) {
  return "entry " + std::to_string(entry.index) + " of term " + std::to_string(entry.term);
}

// The state machine threw while it applied these entries, and may have applied some of them.
[[noreturn]] void fail(const Command& first, const Command& last, const MachineCall& call,
                       const std::exception& why) {
  std::string entries =
      first.index == last.index ? text_of(first) : text_of(first) + " up to " + text_of(last);
  MachineCall::Room room;
  if (call.has_name()) entries.append(", in ").append(call.describe(room));
  throw Error(ENOTRECOVERABLE, "apply",
              entries + " (the state machine threw \"" + why.what() +
                  "\"; if a command caused it, every server fails here at each start, until the "
                  "program can apply that command)");
}

// What a snapshot contains (disk/snapshot_file.h).
class WholeImage final : public StateImage {
 public:
  WholeImage(SnapshotBegin begin, std::vector<SavedSession> sessions,
             std::unique_ptr<StateImage> timers, std::unique_ptr<StateImage> keys,
             std::unique_ptr<StateImage> machine)
      : begin_(std::move(begin)),
        sessions_(std::move(sessions)),
        timers_(std::move(timers)),
        keys_(std::move(keys)),
        machine_(std::move(machine)) {}

  Task<> write(SnapshotWriter& out) override {
    co_await begin_.write(out);
    for (const SavedSession& session : sessions_) co_await out.write(session);
    sessions_ = {};
    co_await timers_->write(out);
    co_await keys_->write(out);
    if (machine_ != nullptr) co_await machine_->write(out);
  }
  [[nodiscard]] bool is_freed_on_thread() const override {
    return machine_ != nullptr && machine_->is_freed_on_thread();
  }

 private:
  SnapshotBegin begin_;
  std::vector<SavedSession> sessions_;
  std::unique_ptr<StateImage> timers_;
  std::unique_ptr<StateImage> keys_;
  std::unique_ptr<StateImage> machine_;
};

}  // namespace

// Commands that are passed to the state machine in one call.
struct Applier::Waiting {
  std::vector<Command> commands;
  std::vector<std::size_t> places;  // the place of each among the entries
  std::vector<std::optional<SessionCommand>> sessions;
  std::map<std::size_t, KeyedCommand> keyed;     // by place
  std::set<std::string_view> keys;               // of those
  bool in_session = false;                       // whether one of them belongs to a session
  std::optional<ReplicatedTimers::Fired> timer;  // that the first of them belongs to

  void add(const Command& command, std::size_t place, std::optional<SessionCommand> session) {
    commands.push_back(command);
    places.push_back(place);
    sessions.push_back(session);
    in_session = in_session || session;
  }
};

Applier::Applier(StateMachine& machine)
    : machine_(machine),
      call_(std::make_shared<MachineCall>()),
      sums_(std::make_shared<ResultSums>()) {}

// Gathers commands in `waiting`, so that one call of the state machine applies many. flush() makes
// that call: when there are enough commands, and whenever an entry depends on their results.
Task<std::vector<Applied>> Applier::apply(LogIndex first, std::span<const Entry> entries,
                                          Release release, std::size_t bytes_max,
                                          TimePoint deadline) {
  std::vector<Applied> applied(entries.size());
  std::forward_list<Entry> originals;  // of skipped entries
  Waiting waiting;
  std::size_t bytes = 0;
  for (std::size_t place = 0; place < entries.size(); ++place) {
    if (place > 0 && place % kCallCommandsMax == 0) {
      co_await flush(waiting, applied);
      for (std::size_t i = place - kCallCommandsMax; i < place; ++i) bytes += held_by(applied[i]);
      if (bytes > bytes_max || now() >= deadline) {
        applied.resize(place);
        break;
      }
    }

    // An entry that a restore has skipped takes the way of the original entry, in a call of its
    // own, which flush() leaves out.
    const std::optional<Entry> skipped = original_of(entries[place]);
    applied[place].is_skipped = skipped.has_value();
    if (skipped || (place > 0 && applied[place - 1].is_skipped)) co_await flush(waiting, applied);
    const Entry& entry = skipped ? originals.emplace_front(*skipped) : entries[place];

    // Sessions and keys expire by the time of the entries, so at the same entry on every server.
    const LogIndex index = first + place;
    const std::int64_t time = advance_clock(entry, release);
    sessions_.advance(time);
    if (keys_.size() > 0) keys_.collect(time);
    if (index % kEntriesPerLimit == 0) {
      if (waiting.in_session) co_await flush(waiting, applied);
      if (limits_session_results(release)) sessions_.limit_results();
    }

    const Command command = command_of(index, entry, release, time, applied[place]);
    switch (entry.kind) {
      case EntryKind::command: waiting.add(command, place, {}); break;
      case EntryKind::session_command:
        while (!take_in_session(command, place, waiting, applied[place]))
          co_await flush(waiting, applied);
        break;
      case EntryKind::keyed_command: co_await take_keyed(command, place, waiting, applied); break;
      case EntryKind::tick:
        co_await flush(waiting, applied);  // any command before the tick may set or cancel timers
        take_due_timer(command, place, waiting);
        break;
      case EntryKind::session: applied[place] = change_session(index, entry, time); break;
      case EntryKind::configuration: release = release_of_membership(entry.data); break;
      case EntryKind::restore: token_offset_ += decode_token_margin(entry.data).value_or(0); break;
      case EntryKind::no_op:
      case EntryKind::verify:
      case EntryKind::skipped: break;
    }
  }
  co_await flush(waiting, applied);
  for (std::size_t place = 0; place < applied.size(); ++place) {
    if (first + place > last_receipt_) sums_->add(first + place, applied[place].hash);
  }
  co_return applied;
}

Command Applier::command_of(LogIndex index, const Entry& entry, const Release& release,
                            std::int64_t time, Applied& applied) const {
  return {.index = index,
          .log_time = entry.log_time,
          .data = entry.data.view(),
          .behaviour = release.behaviour,
          .term = entry.term,
          .steady_time = Duration(time),
          .fencing_token = fencing_token_at(index),
          .cluster_version = release.number,
          .effects = &applied.effects};
}

// Adds the command to `waiting`, unless it is a retry: that gets the result of the first attempt.
// (Dissertation §6.3)
//   Returns    false, and does nothing, if the first attempt is still in `waiting`.
bool Applier::take_in_session(Command command, std::size_t place, Waiting& waiting,
                              Applied& applied) {
  const std::optional<SessionCommand> session = decode_command(command.data);
  if (!session) {  // of an unknown version: no server applies it (wire.cc)
    applied.expired = true;
    return true;
  }
  command.data = command.data.subspan(kSessionCommandBytes);
  const Sessions::Lookup looked = sessions_.look_up(*session, command.steady_time.count());
  if (looked.verdict == Sessions::Verdict::pending && !waiting.commands.empty()) return false;
  switch (looked.verdict) {
    case Sessions::Verdict::apply: waiting.add(command, place, session); break;
    case Sessions::Verdict::repeated: applied.result = looked.result; break;
    default: applied.expired = true;
  }
  return true;
}

// A tick applies the command of the first timer that is due, if there is one.
void Applier::take_due_timer(Command tick, std::size_t place, Waiting& waiting) {
  waiting.timer = timers_.take_due(tick.steady_time.count());
  if (!waiting.timer) return;
  tick.timer = waiting.timer->key;
  tick.data = std::as_bytes(std::span(waiting.timer->command));
  waiting.add(tick, place, {});
}

// Adds the command to `waiting`, unless its idempotency key is known already. (R13)
Task<> Applier::take_keyed(Command command, std::size_t place, Waiting& waiting,
                           std::vector<Applied>& applied) {
  std::optional<KeyedCommand> keyed = decode_keyed(command.data);
  applied[place].expired = !keyed;
  if (!keyed) co_return;
  if (keyed->drops_until || waiting.keys.contains(keyed->key)) co_await flush(waiting, applied);
  std::optional<SharedBytes> known = keys_.look_up(*keyed, command.steady_time.count());
  if (keyed->drops_until) keys_.drop_results(*keyed->drops_until);
  if (known) {
    applied[place].result = *std::move(known);
    co_return;
  }
  command.data = keyed->command;
  waiting.add(command, place, {});
  waiting.keys.insert(waiting.keyed.emplace(place, *std::move(keyed)).first->second.key);
}

std::int64_t Applier::advance_clock(const Entry& entry, const Release& release) {
  if (!has_steady_clock(release)) return clock_.set(entry.term, entry.log_time);
  if (entry.kind == EntryKind::restore) return clock_.time();  // no leader has stamped it
  if (entry.kind != EntryKind::tick || entry.data.empty())
    return clock_.at(entry.term, entry.log_time);
  return clock_.at(entry.term, entry.log_time,
                   decode_correction(entry.data).value_or(ClockCorrection()));
}

std::size_t Applier::first_part(LogIndex first, std::span<const Entry> entries) {
  bool in_session = false;
  for (std::size_t place = 0; place < entries.size(); ++place) {
    if (in_session && (first + place) % kEntriesPerLimit == 0) return place;
    if (entries[place].kind == EntryKind::verify) return place + 1;
    in_session = in_session || entries[place].kind == EntryKind::session_command;
  }
  return entries.size();
}

// Calls the state machine with the waiting commands, and records their results and effects. After a
// restart, a database has applied some of them already: those get the results of their receipts.
Task<> Applier::flush(Waiting& waiting, std::vector<Applied>& applied) {
  if (waiting.commands.empty()) co_return;
  std::span<const Command> rest = waiting.commands;
  for (std::size_t i = 0; !rest.empty() && rest.front().index <= last_receipt_; ++i) {
    if (auto receipt = receipts_.extract(rest.front().index)) {
      applied[waiting.places[i]].result = receipt.mapped().result;
      applied[waiting.places[i]].effects = std::move(receipt.mapped().effects);
    }
    rest = rest.subspan(1);
  }
  std::vector<SharedBytes> results;
  if (Applied& alone = applied[waiting.places.front()]; alone.is_skipped) {
    alone.result = SharedBytes(kSkippedResult);
    rest = {};
  }
  if (!rest.empty()) call_->narrow(rest.front().index, rest.back().index);
  try {
    if (!rest.empty()) results = co_await machine_.apply(rest);
  } catch (const std::exception& failure) {
    fail(rest.front(), rest.back(), *call_, failure);
  }
  CORACLE_CHECK(results.size() == rest.size(), "a state machine must answer each command");
  const std::size_t not_run = waiting.commands.size() - rest.size();
  for (std::size_t i = 0; i < waiting.commands.size(); ++i) {
    Applied& entry = applied[waiting.places[i]];
    entry.has_run = i >= not_run;
    if (entry.has_run) {
      entry.result = std::move(results[i - not_run]);
      entry.hash = hash_of_outcome(waiting.commands[i].index, entry.result, entry.effects);
    }
    if (waiting.sessions[i]) sessions_.answered(*waiting.sessions[i], entry.result);
    if (const auto keyed = waiting.keyed.find(waiting.places[i]); keyed != waiting.keyed.end()) {
      if (entry.has_run || entry.is_skipped)
        entry.result = keyed_result(KeyVerdict::applied, entry.result);
      keys_.answered(keyed->second, waiting.commands[i].steady_time.count(), entry.result);
    }
    carry_out_effects(waiting.commands[i]);
  }
  waiting = {};
}

void Applier::carry_out_effects(const Command& command) {
  if (!command.effects->events.empty()) last_event_ = command.index;
  for (const CommandEffects::Timer& timer : command.effects->timers) {
    if (!timer.after) {
      timers_.cancel(timer.key);
      continue;
    }
    const std::int64_t deadline = time_after(command.steady_time.count(), *timer.after);
    timers_.set(timer.key, deadline, timer.command.text());
    if (!command.timer) ++timers_set_;
    if (timers_.first_deadline() == deadline) has_new_first_timer_ = true;
  }
}

void Applier::use_receipts(Receipts receipts, LogIndex last) {
  receipts_ = std::move(receipts);
  last_receipt_ = last;
}

// ---- Snapshots ----

SnapshotBegin Applier::first_record() const {
  const SnapshotEffects effects{.timers = timers_.size(),
                                .token_offset = token_offset_,
                                .last_event = last_event_,
                                .keys = keys_.size()};
  return {.sessions = sessions_.size(), .clock = clock_, .effects = effects};
}

Task<std::unique_ptr<StateImage>> Applier::image(const Membership& configuration) {
  SnapshotBegin begin = first_record();
  begin.configuration = encode(configuration);
  if (!has_steady_clock(configuration.release)) begin.clock.reset();
  if (!snapshots_effects(configuration.release) && timers_.size() + keys_.size() == 0)
    begin.effects.reset();
  std::unique_ptr<StateImage> machine = co_await machine_.image();
  if (machine == nullptr) co_return nullptr;
  co_return std::make_unique<WholeImage>(std::move(begin), sessions_.save(), timers_.image(),
                                         keys_.image(), std::move(machine));
}

Task<ComparedImages> Applier::images_to_compare() {
  ComparedImages images;
  images.state = co_await machine_.image();
  images.timers = timers_.image_to_compare(-1, 0);
  images.keys = keys_.image_to_compare(clock_.time());
  std::vector<SavedSession> sessions = sessions_.save();
  for (SavedSession& session : sessions) {
    for (auto& [sequence, result] : session.results) result = {};
  }
  images.sessions = image_of(std::move(sessions));
  co_return images;
}

std::unique_ptr<StateImage> Applier::own_image() const {
  return std::make_unique<WholeImage>(first_record(), sessions_.save(), timers_.image(),
                                      keys_.image(), nullptr);
}

Task<> Applier::restore(SnapshotReader& in) {
  co_await restore_own(in);
  co_await machine_.restore(in);
}

Task<> Applier::restore_own(SnapshotReader& in) {
  const std::optional<SnapshotBegin> found = co_await SnapshotBegin::read(in);
  const SnapshotBegin begin = found.value_or(SnapshotBegin());
  Sessions sessions;
  for (std::uint64_t left = begin.sessions; left > 0; --left) {
    const std::optional<SavedSession> session = co_await in.read<SavedSession>();
    if (!session || !sessions.restore(*session)) {
      throw Error(EBADMSG, "read", "the sessions of the snapshot");
    }
  }
  const SnapshotEffects effects = begin.effects.value_or(SnapshotEffects());
  auto old = std::pair(std::exchange(timers_, {}), std::exchange(keys_, {}));
  if (old.first.size() + old.second.size() > 0)
    co_await run_aside(runtime_detail::WorkerPool::state, [&old] { old = {}; });
  co_await timers_.read(in, effects.timers);
  co_await keys_.read(in, effects.keys);
  sessions_ = std::move(sessions);
  clock_ = begin.clock.value_or(SteadyClock());
  token_offset_ = effects.token_offset;
  last_event_ = effects.last_event;
  use_receipts({}, 0);
}

Applied Applier::change_session(LogIndex index, const Entry& entry, std::int64_t time) {
  const std::optional<SessionChange> change = decode_change(entry.data);
  Applied applied;
  applied.expired = !change;
  if (!change) return applied;
  if (const auto* open = std::get_if<OpenSession>(&*change)) {
    const bool is_numbered = open->session != 0;
    applied.expired = !sessions_.open(is_numbered ? open->session : index, *open, time);
    if (is_numbered) applied.result = entry.data;
  } else if (const auto* keep = std::get_if<KeepSession>(&*change)) {
    applied.expired = !sessions_.keep(keep->session, time);
  } else {
    applied.expired = !sessions_.close(std::get<CloseSession>(*change).session);
  }
  return applied;
}

}  // namespace coracle::raft
