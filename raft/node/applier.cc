#include <coracle/raft/node/applier.h>

#include <cerrno>
#include <exception>
#include <optional>
#include <string>
#include <utility>

#include <coracle/raft/disk/snapshot_begin.h>
#include <coracle/raft/membership.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>

namespace coracle::raft {
namespace {

// The limit on session results is enforced at each entry whose index is a multiple of this: at the
// same entries on every server, in whatever batches it applies them. In between, up to this many
// results may exceed the limit.
constexpr LogIndex kEntriesPerLimit = 16;

std::string text_of(LogPosition entry) {
  return "entry " + std::to_string(entry.index) + " of term " + std::to_string(entry.term);
}

// The state machine threw while it applied these entries, and may have applied some of them.
[[noreturn]] void fail(LogPosition first, LogPosition last, const std::exception& why) {
  const std::string entries =
      first == last ? text_of(first) : text_of(first) + " up to " + text_of(last);
  throw Error(ENOTRECOVERABLE, "apply",
              entries + " (the state machine threw \"" + why.what() +
                  "\"; if a command caused it, every server fails here at each start, until the "
                  "program can apply that command)");
}

// What a snapshot contains (disk/snapshot_file.h).
class WholeImage final : public StateImage {
 public:
  WholeImage(SnapshotBegin begin, std::vector<SavedSession> sessions,
             std::unique_ptr<StateImage> machine)
      : begin_(std::move(begin)), sessions_(std::move(sessions)), machine_(std::move(machine)) {}

  Task<> write(SnapshotWriter& out) override {
    co_await begin_.write(out);
    for (const SavedSession& session : sessions_) co_await out.write(session);
    sessions_ = {};
    co_await machine_->write(out);
  }

 private:
  SnapshotBegin begin_;
  std::vector<SavedSession> sessions_;
  std::unique_ptr<StateImage> machine_;
};

}  // namespace

// Commands that are passed to the state machine in one call.
struct Applier::Waiting {
  std::vector<Command> commands;
  std::vector<std::size_t> places;  // the place of each among the entries
  std::vector<std::optional<SessionCommand>> sessions;
  bool in_session = false;  // whether one of them belongs to a session
  LogPosition first{};
  LogPosition last{};

  void add(const Command& command, Term term, std::size_t place,
           std::optional<SessionCommand> session) {
    last = {.term = term, .index = command.index};
    if (commands.empty()) first = last;
    commands.push_back(command);
    places.push_back(place);
    sessions.push_back(session);
    in_session = in_session || session;
  }
};

Task<std::vector<Applied>> Applier::apply(LogIndex first, std::span<const Entry> entries,
                                          Release release) {
  std::vector<Applied> applied(entries.size());
  Waiting waiting;
  for (std::size_t place = 0; place < entries.size(); ++place) {
    const Entry& entry = entries[place];
    const LogIndex index = first + place;
    const std::int64_t time = release.number >= 2 ? clock_.at(entry.term, entry.log_time)
                                                  : clock_.set(entry.term, entry.log_time);
    sessions_.advance(time);
    if (index % kEntriesPerLimit == 0) {
      if (waiting.in_session) co_await flush(waiting, applied);
      if (release.number >= 1) sessions_.limit_results();  // the first release had no limit
    }
    if (entry.kind == EntryKind::configuration) release = release_of_membership(entry.data);
    Command command{.index = index,
                    .log_time = entry.log_time,
                    .data = entry.data.view(),
                    .behaviour = release.behaviour};
    if (entry.kind == EntryKind::command) waiting.add(command, entry.term, place, {});
    if (entry.kind == EntryKind::session) applied[place] = change_session(index, entry, time);
    if (entry.kind != EntryKind::session_command) continue;

    const std::optional<SessionCommand> session = decode_command(command.data);
    if (!session) {  // of an unknown version: no server applies it (wire.cc)
      applied[place].expired = true;
      continue;
    }
    command.data = command.data.subspan(kSessionCommandBytes);
    Sessions::Lookup looked = sessions_.look_up(*session, time);
    if (looked.verdict == Sessions::Verdict::pending) {
      co_await flush(waiting, applied);
      looked = sessions_.look_up(*session, time);
    }
    switch (looked.verdict) {
      case Sessions::Verdict::apply: waiting.add(command, entry.term, place, session); break;
      case Sessions::Verdict::repeated: applied[place].result = looked.result; break;
      default: applied[place].expired = true;
    }
  }
  co_await flush(waiting, applied);
  co_return applied;
}

std::size_t Applier::first_part(LogIndex first, std::span<const Entry> entries) {
  bool in_session = false;
  for (std::size_t place = 0; place < entries.size(); ++place) {
    if (in_session && (first + place) % kEntriesPerLimit == 0) return place;
    in_session = in_session || entries[place].kind == EntryKind::session_command;
  }
  return entries.size();
}

Task<> Applier::flush(Waiting& waiting, std::vector<Applied>& applied) {
  if (waiting.commands.empty()) co_return;
  std::vector<SharedBytes> results;
  try {
    results = co_await machine_.apply(waiting.commands);
  } catch (const std::exception& failure) {
    fail(waiting.first, waiting.last, failure);
  }
  CORACLE_CHECK(results.size() == waiting.commands.size(),
                "a state machine must answer each command");
  for (std::size_t i = 0; i < results.size(); ++i) {
    applied[waiting.places[i]].result = results[i];
    if (waiting.sessions[i]) sessions_.answered(*waiting.sessions[i], results[i]);
  }
  waiting = {};
}

// ---- Snapshots ----

Task<std::unique_ptr<StateImage>> Applier::image(const Membership& configuration) {
  SnapshotBegin begin{.configuration = encode(configuration)};
  if (configuration.release.number >= 2) begin.clock = clock_;
  std::unique_ptr<StateImage> machine = co_await machine_.image();
  if (machine == nullptr) co_return nullptr;
  std::vector<SavedSession> sessions = sessions_.save();
  begin.sessions = sessions.size();
  co_return std::make_unique<WholeImage>(std::move(begin), std::move(sessions), std::move(machine));
}

Task<> Applier::restore(SnapshotReader& in) {
  const std::optional<SnapshotBegin> begin = co_await SnapshotBegin::read(in);
  Sessions sessions;
  for (std::uint64_t left = begin ? begin->sessions : 0; left > 0; --left) {
    const std::optional<SavedSession> session = co_await in.read<SavedSession>();
    if (!session || !sessions.restore(*session)) {
      throw Error(EBADMSG, "read", "the sessions of the snapshot");
    }
  }
  co_await machine_.restore(in);
  sessions_ = std::move(sessions);
  clock_ = begin && begin->clock ? *begin->clock : SessionClock();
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
