#include <coracle/raft/restore.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <exception>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <coracle/raft/disk/disk_log.h>
#include <coracle/raft/disk/hard_state_file.h>
#include <coracle/raft/disk/release_0_0.h>
#include <coracle/raft/disk/skipped_commands.h>
#include <coracle/raft/disk/snapshot_decoder.h>
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/disk_storage.h>
#include <coracle/raft/log/skipped_entry.h>
#include <coracle/raft/log/token_margin.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/machine/snapshot_begin.h>
#include <coracle/raft/transport/wire.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/files/draft.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::raft {
namespace {

[[noreturn]] void refuse_backup(const std::string& damage) {
  throw Error(EBADMSG, "restore",
              damage + ", which is no complete backup (it is cut off, compressed or damaged)");
}

// A backup that is checked while it is read. Its blocks end only when the stream has ended well.
// The length of a block may be damaged, so a large one is passed on before its checksum is known.
class StreamedBackup final : public SnapshotSource {
 public:
  StreamedBackup(std::string name, const ReadBackup& read)
      : decoder_(std::move(name)), read_(read) {}

  Task<SnapshotHeader> read_header() {
    for (;;) {
      if (const std::optional<SnapshotHeader>& header = decoder_.header()) co_return *header;
      co_await read_piece();
    }
  }

  Task<bool> read_block(std::vector<std::byte>& out) override {
    while (ready_bytes_ == 0 && !has_ended_) co_await read_piece();
    if (ready_bytes_ == 0) co_return false;
    const auto end = data_.begin() + static_cast<std::ptrdiff_t>(std::exchange(ready_bytes_, 0));
    out.insert(out.end(), data_.begin(), end);
    data_.erase(data_.begin(), end);
    co_return true;
  }

 private:
  Task<> read_piece() {
    const std::size_t count = co_await read_(piece_);
    has_ended_ = count == 0;
    try {
      decoder_.add(std::span(piece_).first(count), &data_);
      if (has_ended_) decoder_.finish();
    } catch (const Error& error) {
      if (error.code() != std::errc::bad_message) throw;
      refuse_backup(error.subject());
    }
    ready_bytes_ = data_.size();
    if (ready_bytes_ <= kUncheckedBytesMax)
      ready_bytes_ -= std::min<std::uint64_t>(ready_bytes_, decoder_.unchecked_bytes());
  }

  SnapshotDecoder decoder_;
  const ReadBackup& read_;
  std::vector<std::byte> piece_ = std::vector<std::byte>(std::size_t{64} << 10);
  std::vector<std::byte> data_;
  std::size_t ready_bytes_ = 0;  // at the front of `data_`
  bool has_ended_ = false;
};

// The records of another snapshot, with a new configuration. Reads its source once.
class CopiedImage final : public StateImage {
 public:
  CopiedImage(SnapshotSource& source, const SnapshotHeader& header)
      : header_(header), in_(source, header.release.behaviour) {}

  // To be called first.
  //   Returns    the configuration of the source.
  Task<Membership> read_begin() {
    std::optional<SnapshotBegin> begin = co_await SnapshotBegin::read(in_);
    if (!begin) throw Error(EBADMSG, "read", "the configuration of the snapshot");
    begin_ = std::move(*begin);
    const Membership unknown{.release = header_.release};
    co_return decode_membership(begin_.configuration).value_or(unknown);
  }

  void set_configuration(const Membership& members) { begin_.configuration = encode(members); }

  Task<> write(SnapshotWriter& out) override {
    co_await begin_.write(out);
    co_await in_.copy_rest(out);
  }

  [[nodiscard]] const SnapshotHeader& header() const { return header_; }
  // Returns    what earlier restores have added to the fencing tokens.
  [[nodiscard]] std::uint64_t token_offset() const {
    return begin_.effects ? begin_.effects->token_offset : 0;
  }

 private:
  SnapshotHeader header_;
  SnapshotReader in_;
  SnapshotBegin begin_;
};

// A slow disk may need so long for something that must not be canceled.
constexpr Duration kPatience = std::chrono::minutes(1);

// Returns    the configuration of restored data: that of the new members, with the version and the
//            state machine of the old cluster.
Membership with_version_of(const Membership& old, Membership members) {
  members.release = old.release;
  members.state_machine = old.state_machine;
  members.state_machine_kind = old.state_machine_kind;
  members.layout = old.layout;
  return members;
}

// Earlier versions have no upgrade that could be stored with a single entry.
void check_can_skip(const Configurations& old, LogIndex first) {
  if ((!old.empty() || old.is_restored()) && can_skip_commands(old.at(first).release)) return;
  throw Error(ENOTSUP, "skip",
              "entry " + std::to_string(first) +
                  " (it is from before cluster version 3: stop before it instead)");
}

void demand_fit(const NewServer& server, const Membership& old) {
  const std::string why = server.checks().objection ? server.checks().objection(old) : "";
  if (!why.empty()) throw Error(ENOTSUP, "restore", server.directory() + " (" + why + ")");
}

// Returns    a token above all that the old cluster has given out, and all that clusters have which
//            were restored earlier: none appends a million entries a second. (R11)
std::uint64_t token_after(std::uint64_t highest, std::uint64_t margin) {
  // 1973: a clock that shows an earlier date was never set.
  constexpr std::int64_t kEarliestDate = 100'000'000'000'000;
  const std::int64_t date =
      std::chrono::floor<std::chrono::microseconds>(wall_time_now().time_since_epoch()).count();
  const bool follows_clock = date > kEarliestDate && std::cmp_greater(date, highest);
  return std::max(follows_clock ? static_cast<std::uint64_t>(date) : highest + kTokenMargin,
                  highest + std::min(margin, kRestoredTokenMax + 1));
}

// Each restored server reads its own clock, so the entry that raises the tokens has a term of its
// own on each, at most the term that all begin in. Like any entry that is not committed, it is
// replaced by the first leader's. (R11)
struct NewTerms {
  NewTerms(const NewServer& server, Term last_old) : first(last_old + server.members().size()) {
    const auto place =
        std::distance(server.members().begin(), server.members().find(server.self()));
    of_tokens = first - static_cast<Term>(place);
  }

  Term first;
  Term of_tokens;
};

// The directory while it is being made, under another name.
class Making {
 public:
  // `old` is the configuration of the old cluster at the first entry that is copied.
  static Task<Making> begin(NewServer server, std::string path, Term term, Membership old,
                            std::uint64_t source) {
    Membership members = with_version_of(old, server.membership());
    members.version = source + server.token_margin();  // any of the servers may lead first
    HardStateFile hard_state = co_await HardStateFile::open(path, server.self());
    DiskLog log = co_await DiskLog::open(path, hard_state.record());
    const LogMark made{.made = true, .change = 0};
    co_await hard_state.start(made);
    const NewTerms terms(server, term);
    const HardState begin{.term = terms.first, .vote = kNobody};
    co_await hard_state.save(begin, 1, 0);
    co_return Making(std::move(server), members, terms, std::move(hard_state), std::move(log));
  }

  // Stores a snapshot, and lets the log begin after it.
  Task<> add_snapshot(CopiedImage& image) {
    SnapshotHeader header = image.header();
    header.id = rng().next();
    header.cluster = 0;
    SnapshotFolder folder = co_await SnapshotFolder::open(path(), 0, log_.terms());
    image.set_configuration(members_);
    co_await folder.save(header, image);
    if (const auto& check = server_.checks().check_snapshot)
      co_await check(folder.path_of(folder.kept().back()));
    token_offset_ = image.token_offset();
    co_await begin_log(header.position, header.log_time);
  }

  Task<> begin_log(LogPosition position, std::int64_t log_time) {
    const Beginning beginning{.position = position,
                              .configuration = encode(members_),
                              .log_time = log_time,
                              .emptied = position.index > 0};
    std::vector<Change> changes;
    changes.push_back({.number = ++change_, .what = beginning});
    co_await append(std::move(changes));
  }

  // Entries up to `committed` are known to be committed.
  Task<> add_entries(LogIndex first, std::vector<Entry> entries, LogIndex committed) {
    std::vector<Change> changes;
    changes.reserve(entries.size());
    for (Entry& entry : entries) {
      if (std::ranges::binary_search(server_.skipped(), first)) entry = as_skipped(first, entry);
      if (entry.kind == EntryKind::configuration) {
        const Membership old = decode_membership(entry.data).value_or(Membership());
        latest_ = with_version_of(old, members_);
        entry.data = encode(latest_);
      }
      has_skipped_ = has_skipped_ || entry.kind == EntryKind::skipped;
      if (entry.kind == EntryKind::restore) {
        token_offset_ += decode_token_margin(entry.data).value_or(0);
      }
      changes.push_back({.number = ++change_,
                         .what = AppendedEntry{.index = first,
                                               .entry = std::move(entry),
                                               .committed = std::min(committed, first - 1)}});
      ++first;
    }
    co_await append(std::move(changes));
  }

  // The old cluster has given out the tokens of entries that are left out, too.
  void leave_out(const std::vector<Entry>& entries) {
    lost_margin_ += entries.size();
    for (const Entry& entry : entries) {
      if (entry.kind == EntryKind::restore)
        lost_margin_ += decode_token_margin(entry.data).value_or(0);
    }
  }

  // Completes it, and gives it its name; the latter even if it is canceled meanwhile.
  //   Returns    what has been made.
  Task<Restored> finish(LogPosition snapshot, LogIndex committed, std::int64_t log_time) {
    Restored made{.snapshot = snapshot,
                  .last = log_.terms().last(),
                  .committed = std::max(snapshot.index, committed),
                  .log_time = log_time,
                  .self = server_.self(),
                  .members = server_.members(),
                  .source_first = snapshot.index,
                  .source_last = snapshot.index,
                  .skipped = server_.skipped()};
    Release needed = latest_.release;
    while (!has_token_margin(needed) || (has_skipped_ && !has_skipped_entries(needed)))
      ++needed.number;
    made.was_upgraded = needed != latest_.release;
    if (made.was_upgraded) co_await raise_version(needed, made);
    made.configuration = latest_;
    made.fencing_token =
        token_after(token_offset_ + made.last.index + lost_margin_, server_.token_margin());
    co_await raise_tokens(made);
    co_await shielded(kPatience, publish());
    co_return made;
  }

 private:
  Making(NewServer server, Membership members, NewTerms terms, HardStateFile hard_state,
         DiskLog log)
      : server_(std::move(server)),
        members_(std::move(members)),
        terms_(terms),
        hard_state_(std::move(hard_state)),
        log_(std::move(log)) {}

  [[nodiscard]] std::string path() const { return hard_state_.directory(); }
  // Binaries that do not know the entries of this restore must refuse the data. As in any upgrade,
  // the entries before this one keep their version, and so their results.
  Task<> raise_version(Release needed, const Restored& made) {
    Membership upgraded = latest_;
    upgraded.release = needed;
    const LogPosition last = log_.terms().last();
    std::vector<Entry> entries;
    entries.push_back({.term = std::max<Term>(last.term, 1),
                       .kind = EntryKind::configuration,
                       .log_time = made.log_time,
                       .data = encode(upgraded)});
    co_await add_entries(last.index + 1, std::move(entries), made.committed);
  }
  // The entries before this one keep the tokens that they had in the old cluster. (R11)
  Task<> raise_tokens(const Restored& made) {
    const std::uint64_t before = token_offset_ + made.last.index;
    if (made.fencing_token > kRestoredTokenMax) {
      const std::uint64_t room = kRestoredTokenMax - std::min(before, kRestoredTokenMax);
      throw Error(ERANGE, "restore",
                  server_.directory() + " (fencing tokens must stay below 2^53: check the clock; " +
                      "the margin may be at most " + std::to_string(room) + ")");
    }
    std::vector<Entry> entries;
    entries.push_back({.term = terms_.of_tokens,
                       .kind = EntryKind::restore,
                       .log_time = made.log_time,
                       .data = encode_token_margin(made.fencing_token - before)});
    co_await add_entries(log_.terms().last_index() + 1, std::move(entries), made.committed);
  }
  Task<> publish() {
    const std::string place = co_await real_path(server_.directory());
    co_await rename_file(path(), place);
    std::exception_ptr failure;
    try {
      co_await sync_directory(parent_directory(place));
      co_return;
    } catch (const Error&) {
      failure = std::current_exception();
    }
    co_await rename_file(place, path());  // so it is removed as a draft
    std::rethrow_exception(failure);
  }
  Task<> append(std::vector<Change> changes) {
    co_await log_.append(changes, hard_state_.record());
  }

  NewServer server_;
  Membership members_;
  NewTerms terms_;
  HardStateFile hard_state_;
  DiskLog log_;
  std::uint64_t lost_margin_ = 0;
  ChangeNumber change_ = 1;
  Membership latest_ = members_;
  bool has_skipped_ = false;  // perhaps by an earlier restore
  std::uint64_t token_offset_ = 0;
};

Task<Restored> make_from_backup(CopiedImage& backup, Membership old, NewServer server,
                                std::string draft) {
  const LogPosition position = backup.header().position;
  const SnapshotHeader header = backup.header();
  static_cast<void>(check_cut(position.index, position.index,
                              server.until().value_or(position.index), server.skipped()));
  demand_fit(server, old);
  Making making = co_await Making::begin(std::move(server), draft, position.term, old, header.id);
  co_await making.add_snapshot(backup);
  co_return co_await making.finish(position, 0, header.log_time);
}

Task<Restored> make_from_storage(DiskStorage& old, NewServer server, std::string draft) {
  constexpr std::size_t kBatchBytes = std::size_t{1} << 20;
  const Recovered& found = old.recovered();
  const LogPosition last = found.log.last();
  const LogIndex earliest = old.snapshots()->earliest_state(found.log.beginning());
  const LogIndex until = server.until().value_or(last.index);
  const std::optional<Snapshot> snapshot =
      old.snapshots()->latest_up_to(check_cut(earliest, last.index, until, server.skipped()));
  const LogPosition start = snapshot ? snapshot->header.position : LogPosition();
  Membership first;
  if (found.first_release_cluster) first.release = release_0_0::kRelease;
  if (!found.configurations.empty() || found.configurations.is_restored()) {
    first = found.configurations.at(start.index);
    Membership served = found.configurations.at(until);
    demand_fit(server, served);
    served.release = first.release;  // the entries in between may need a retired migration
    demand_fit(server, served);
  }
  // Servers that have left out other entries must not bootstrap a cluster together.
  std::uint64_t source =
      release_0_0::derived_directory(found.change, old.identity().incarnation.directory);
  if (until < last.index) source = Random(source - until).next();
  for (const LogIndex entry : server.skipped()) source = Random(source + entry).next();
  if (!server.skipped().empty()) {
    check_can_skip(found.configurations, server.skipped().front());
    // 0.4 has made other data of the same source: it gave all entries version 4.
    if (!has_skipped_entries(first.release)) source = Random(source).next();
  }
  Making making =
      co_await Making::begin(std::move(server), draft, std::max<Term>(last.term, 1), first, source);
  std::int64_t log_time = 0;
  if (snapshot) {
    SnapshotFileReader file = co_await old.snapshots()->read(*snapshot);
    CopiedImage image(file, file.header());
    co_await image.read_begin();
    co_await making.add_snapshot(image);
    log_time = snapshot->header.log_time;
  } else {
    co_await making.begin_log({}, 0);
  }
  const LogIndex committed = std::min(std::max(found.committed, found.snapshot.index), until);
  for (LogIndex next = start.index + 1; next <= last.index;) {
    const LogIndex end = next <= until ? until : last.index;
    std::vector<Entry> entries = co_await old.read(next, end, kBatchBytes);
    const std::size_t count = entries.size();
    if (next <= until) {
      log_time = entries.back().log_time;
      co_await making.add_entries(next, std::move(entries), committed);
    } else {
      making.leave_out(entries);
    }
    next += count;
  }
  if (until == last.index) log_time = found.log.last_log_time();
  Restored made = co_await making.finish(start, committed, log_time);
  made.source_first = earliest;
  made.source_last = last.index;
  co_return made;
}

Addresses lasting_learners_in(const Membership& old) {
  Addresses learners;
  for (const Member& member : old.members) {
    if (member.is_read_replica()) learners[member.id] = member.address;
  }
  return learners;
}

// Takes what was not given from the old server. Other learners are left out: they would become
// voters, and the bootstrap would wait for them.
NewServer complete(const NewServer& given, ServerId owner, const Membership& old,
                   const std::vector<LogIndex>& skipped) {
  const ServerId self = given.self() == kNobody ? owner : given.self();
  Addresses members = old.addresses();
  for (const auto& [id, address] : lasting_learners_in(old)) {
    if (id != self) members.erase(id);
  }
  NewServer server(given.directory(), self, given.members().empty() ? members : given.members());
  server.set_token_margin(given.token_margin());
  server.set_checks(given.checks());
  for (const LogIndex entry : skipped) server.skip(entry);
  if (const std::optional<LogIndex> until = given.until()) server.stop_at(*until);
  if (server.members().contains(server.self())) return server;
  std::vector<ServerId> ids;
  for (const auto& [id, address] : server.members()) ids.push_back(id);
  const std::string why = ids.empty() ? "it does not say who the members are: name them"
                          : server.self() == kNobody
                              ? "choose which server this is to be, with --id: " + print_ids(ids)
                              : "server " + std::to_string(server.self()) +
                                    " is not among the members " + print_ids(ids);
  throw Error(EINVAL, "restore", server.directory() + " (" + why + ")");
}

Task<Restored> finish(std::string draft, const Membership& old, Task<Restored> making) {
  Restored made;
  const auto make = [&]() -> Task<> { made = co_await std::move(making); };
  co_await finish_draft(std::move(draft), make());
  made.old_learners = lasting_learners_in(old);
  co_return made;
}

// A draft cannot be renamed to a mount point, and that should be known before a stream is used up.
// rename() refuses to leave a mount before it notices that there is nothing to rename.
Task<bool> is_mount_point(std::string empty_directory) {
  try {
    co_await rename_file(empty_directory + "/no such file", empty_directory + "/../no such file");
  } catch (const Error& error) {
    co_return error.code() == std::errc::cross_device_link;
  }
  co_return false;
}

Task<> refuse_existing(const NewServer& server) {
  const bool exists = co_await file_exists(server.directory());
  if (!exists) co_return;
  const std::vector<std::string> names = co_await list_directory(server.directory());
  if (names.empty()) {
    const bool is_mounted = co_await is_mount_point(server.directory());
    if (!is_mounted && server.directory() != ".") co_return;
    throw Error(
        EBUSY, "make",
        server.directory() + (is_mounted ? " (a mount point" : " (the working directory") +
            " cannot be replaced: restore into a new directory below it, and use that as --data)");
  }
  if (std::ranges::count(names, "lost+found") > 0) {
    throw Error(EEXIST, "make",
                server.directory() +
                    " (it is not empty, and seems to be a mount point: restore into a new "
                    "directory below it, and use that as --data)");
  }
  throw Error(EEXIST, "make",
              server.directory() + " (it is not empty; keep it under another name, such as " +
                  server.directory() + ".old)");
}

// A link stays one: the empty directory that it leads to is replaced.
Task<std::string> make_draft_for(const NewServer& server) {
  co_await refuse_existing(server);
  const std::string place = co_await real_path(server.directory());
  co_return co_await make_draft_directory(place);
}

Task<Restored> restore_source(SnapshotSource& source, SnapshotHeader header, NewServer server) {
  CopiedImage backup(source, header);
  const Membership old = co_await backup.read_begin();
  server = complete(server, kNobody, old, server.skipped());
  const std::string draft = co_await make_draft_for(server);
  co_return co_await finish(draft, old, make_from_backup(backup, old, std::move(server), draft));
}

}  // namespace

Membership NewServer::membership(const Release& release) const {
  Membership membership{.release = release};
  for (const auto& [id, address] : members_) {
    membership.members.push_back({.id = id, .address = address});
  }
  return membership;
}

Task<Restored> restore_backup(std::string file, NewServer server) {
  const std::string damage = co_await find_damage(file);
  if (!damage.empty()) refuse_backup(damage);
  SnapshotFileReader backup = co_await SnapshotFileReader::open(file);
  co_return co_await restore_source(backup, backup.header(), std::move(server));
}

Task<Restored> restore_stream(std::string name, const ReadBackup& read, NewServer server) {
  StreamedBackup backup(std::move(name), read);
  const SnapshotHeader header = co_await backup.read_header();
  co_return co_await restore_source(backup, header, std::move(server));
}

Task<Restored> restore_directory(std::string old_directory, NewServer server) {
  const ServerId owner = co_await SegmentFiles(old_directory + "/log").owner();
  DiskStorage old = co_await DiskStorage::open_to_copy(
      old_directory, owner, server.until() ? LostEnd::accept : LostEnd::refuse);
  const Configurations& found = old.recovered().configurations;
  std::vector<LogIndex> skipped;
  if (!server.skipped().empty()) {
    StoredLog log = co_await StoredLog::open(old_directory);
    const LogIndex until = server.until().value_or(log.scan().terms().last_index());
    skipped = co_await entries_to_skip(log, *old.snapshots(), server.skipped(), until);
  }
  const Membership& members =
      found.is_restored() ? found.at(old.recovered().log.beginning().index) : found.latest();
  server = complete(server, owner, members, skipped);
  const std::string draft = co_await make_draft_for(server);
  co_return co_await finish(draft, members, make_from_storage(old, std::move(server), draft));
}

}  // namespace coracle::raft
