// Snapshots: the latest is restored at the start, and new ones are taken while commands are
// applied. (Raft §7; S1, S4)
#include <algorithm>
#include <cerrno>
#include <exception>
#include <string>
#include <utility>

#include <coracle/raft/disk/segment_files.h>
#include <coracle/raft/disk/snapshot_folder.h>
#include <coracle/raft/machine/free_image.h>
#include <coracle/raft/node/snapshots.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/shielded.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

Error lack_of_images() {
  return {ENOTSUP, "take a snapshot", "(the state machine does not implement image())"};
}

}  // namespace

// A snapshot's file, whose loading is in vain if the leader sends a newer one. So storing its
// pieces goes first. That is a wait for this server's disk, never for the leader. (S9)
class Snapshots::Abandonable final : public SnapshotSource {
 public:
  Abandonable(Snapshots& all, SnapshotFileReader& file) : all_(all), file_(file) {}

  Task<bool> read_block(std::vector<std::byte>& out) override {
    while (all_.receiving_.locked()) static_cast<void>(co_await all_.receiving_.lock());
    is_abandoned = file_.header().position.index < all_.state_.log().beginning().index;
    if (is_abandoned) throw Error(ECANCELED, "read", "a snapshot that a newer one has replaced");
    co_return co_await file_.read_block(out);
  }

  bool is_abandoned = false;

 private:
  Snapshots& all_;
  SnapshotFileReader& file_;
};

Task<std::optional<Snapshot>> Snapshots::restore(bool can_abandon) {
  SnapshotFolder* const folder = node_.storage.snapshots();
  if (folder == nullptr || folder->kept().empty()) co_return std::nullopt;
  const std::size_t reported = folder->repairs().size();
  co_await folder->check(state_.log().beginning());
  for (const std::string& damage : std::span(folder->repairs()).subspan(reported)) {
    log_warn("node={} event=cured_damage what=\"{}\"", state_.identity().self, damage);
  }
  // One that the leader sent may be checked before its entries are known to be committed.
  const auto is_committed = [this](const Snapshot& one) {
    return one.header.position.index <= state_.commit_index();
  };
  const auto newest =
      std::ranges::find_if(folder->kept().rbegin(), folder->kept().rend(), is_committed);
  if (newest == folder->kept().rend()) co_return std::nullopt;
  const Snapshot snapshot = *newest;
  SnapshotFileReader file = co_await folder->read(snapshot);
  Abandonable source(*this, file);
  SnapshotReader in(can_abandon ? source : static_cast<SnapshotSource&>(file),
                    snapshot.header.release.behaviour);
  try {
    const Watchdog::Call call(node_.watchdog, "restore");
    co_await node_.applier.restore(in);
  } catch (const std::exception& failure) {
    if (!source.is_abandoned) {
      throw Error(ENOTRECOVERABLE, "restore",
                  folder->path_of(snapshot) + " (" + failure.what() +
                      "; if the program cannot read it, run a version that can)");
    }
  }
  if (source.is_abandoned) {
    static_cast<void>(SnapshotFileReader(std::move(file)));  // closing it frees its space
    co_return co_await restore(/*can_abandon=*/false);  // or a slow server would never get a state
  }
  schedule();
  covered_total_ = applied_total_;
  co_return snapshot;
}

// Returns the least number of bytes between two snapshots.
std::uint64_t Snapshots::interval() const {
  const SnapshotFolder* const folder = node_.storage.snapshots();
  const std::uint64_t last = folder == nullptr || folder->kept().empty()
                                 ? 0
                                 : folder->kept().back().bytes - kSnapshotHeaderBytes;
  return std::max<std::uint64_t>(state_.options().snapshot_log_bytes, last);
}

// Different factors keep servers from pausing at the same entry.
void Snapshots::schedule() {
  const std::uint64_t least = interval();
  const std::uint64_t own = state_.identity().incarnation.directory * 0x9E3779B97F4A7C15U;
  due_ = least + (own >> 32U) % (least / 2 + 1);
  applied_bytes_ = 0;
}

void Snapshots::applied(std::uint64_t bytes) {
  applied_bytes_ += bytes;
  applied_total_ += bytes;
  const bool has_all = state_.applied_index() >= state_.log().last().index;
  stored_total_ = has_all ? applied_total_ : std::max(stored_total_, applied_total_);
}

// Only entries that arrive committed count: a follower that the leader waits for never holds back.
void Snapshots::stores(std::span<const Change> changes) {
  for (const Change& change : changes) {
    if (const auto* const appended = std::get_if<AppendedEntry>(&change.what)) {
      if (appended->index > state_.applied_index()) stored_total_ += bytes_of(appended->entry);
      if (appended->index > state_.commit_index()) covered_total_ = stored_total_;
    } else if (const auto* const beginning = std::get_if<Beginning>(&change.what)) {
      if (beginning->emptied) stored_total_ = applied_total_;
    }
  }
}

// Snapshots are due after at most 1.5 intervals. One may fail while old files are still being
// deleted; if they go on failing, the log had better use the rest of the space.
bool Snapshots::is_outrun_by_log() const {
  constexpr Duration kFailuresMax = std::chrono::seconds(10);
  const SnapshotFolder* const folder = node_.storage.snapshots();
  if (folder == nullptr || folder->kept().empty() || state_.role() == Role::leader) return false;
  const bool can_take = folder->kept().back().header.position.index < state_.commit_index() &&
                        takes_snapshots_ && loan_ == nullptr && !is_held_back_ &&
                        (!fails_since_ || now() - *fails_since_ < kFailuresMax);
  return can_take && (stored_total_ - std::min(stored_total_, covered_total_)) / 2 > interval() &&
         node_.storage.spare_bytes() / 3 < interval();
}

// A due snapshot that does not begin counts as failing: a database may need further entries first.
void Snapshots::hurry() {
  const bool is_busy = taken_ || takes_image_ || state_.applied_index() < state_.commit_index();
  if (applied_bytes_ >= due_ && !is_busy && !fails_since_) fails_since_ = now();
  applied_bytes_ = std::max(applied_bytes_, due_);
  node_.committed.notify_one();
}

bool Snapshots::is_due() const {
  if (node_.storage.snapshots() == nullptr || taken_ || state_.applied_index() == 0) return false;
  if (is_held_back_) return false;
  if (loan_ != nullptr) return !loan_->ready.decided();
  return !wanted_.empty() || (takes_snapshots_ && applied_bytes_ >= due_);
}

// Called between two batches, so that the image, the sessions and the position belong together.
Task<Snapshots::Taken> Snapshots::image_now() {
  const LogPosition position = state_.log().at(state_.applied_index());
  const Membership members = state_.configurations().at(position.index);
  const Watchdog::Call call(node_.watchdog, "image");
  Taken taken;
  taken.image = co_await node_.applier.image(members);
  if (taken.image == nullptr) co_return taken;
  taken.applied_total = applied_total_;
  taken.header = {.id = rng().next(),
                  .cluster = state_.identity().cluster,
                  .position = position,
                  .log_time = state_.log().last_log_time(),
                  .release = members.release};
  co_return taken;
}

Task<> Snapshots::take_image_for(std::shared_ptr<Loan> loan) {
  try {
    loan->taken = co_await image_now();
    loan->ready.complete();
  } catch (const std::exception& failure) {
    loan->ready.fail(report(failure));
  }
  if (loan != loan_) co_await free_image(loan->taken.image);  // its borrower has left
}

Task<> Snapshots::lend(const Borrower& use) {
  const Mutex::Guard turn = co_await lending_.lock();
  if (node_.storage.snapshots() == nullptr)
    throw Error(ENOTSUP, "take a snapshot", "(the storage has no place for it)");
  if (node_.ended) throw Error(ECANCELED, "take a snapshot", "(the server has ended)");
  loan_ = std::make_shared<Loan>();
  const ScopeGuard at_end([this] {
    loan_.reset();
    node_.committed.notify_one();
  });
  node_.committed.notify_one();
  co_await with_cleanup(use_loan(use), free_image(loan_->taken.image), Duration::max());
}

Task<> Snapshots::use_loan(const Borrower& use) {
  co_await loan_->ready.wait();
  if (loan_->taken.image == nullptr) throw lack_of_images();
  const Watchdog::Wait wait(node_.watchdog, "a client to read a backup", std::chrono::minutes(5));
  const auto first =
      co_await when_any(use(loan_->taken.header, *loan_->taken.image), await_overdue());
  if (std::get<0>(first.results)) co_return;
  throw Error(EAGAIN, "back up",
              "(it is read too slowly, and the server needs a snapshot to shorten its log)");
}

Task<> Snapshots::hold_back(const std::function<Task<>()>& work) {
  const Mutex::Guard turn = co_await lending_.lock();
  is_held_back_ = true;
  const ScopeGuard at_end([this] {
    is_held_back_ = false;
    node_.committed.notify_one();
  });
  while (takes_image_ || taken_) co_await image_ended_.wait();
  co_await work();
}

Task<> Snapshots::await_overdue() {
  while (applied_bytes_ < due_ + due_ / 2) co_await node_.applied.wait();
}

Task<> Snapshots::take_image() {
  if (is_held_back_) co_return;
  takes_image_ = true;
  const ScopeGuard at_end([this] {
    takes_image_ = false;
    image_ended_.notify_all();
  });
  if (loan_ != nullptr) co_return co_await take_image_for(loan_);
  const SnapshotFolder& folder = *node_.storage.snapshots();
  const LogPosition position = state_.log().at(state_.applied_index());
  const bool is_news = folder.kept().empty() || folder.kept().back().header.position < position ||
                       folder.kept().back().header.id == damaged_;
  Taken taken;
  try {
    if (is_news) taken = co_await image_now();
  } catch (const std::exception& failure) {
    co_return finish(std::exchange(wanted_, {}), report(failure));
  }
  if (taken.image != nullptr) {
    taken.wanted = std::exchange(wanted_, {});
    taken_ = std::move(taken);
    image_taken_.notify_one();
    co_return;
  }
  if (is_news && std::exchange(takes_snapshots_, false)) {
    log_warn(
        "node={} event=takes_no_snapshots advice=\"the log will grow until the disk is full, "
        "and each start applies all of it: implement image() and restore() in the state "
        "machine\"",
        state_.identity().self);
  }
  if (!is_news) schedule();
  for (const Wanted& wanted : std::exchange(wanted_, {})) {
    if (!is_news) {
      wanted->complete();
    } else {
      wanted->fail(std::make_exception_ptr(lack_of_images()));
    }
  }
}

// A disk that is full, or fails, does not stop the server, nor does a state machine that cannot
// make an image: it tries again later.
Task<> Snapshots::write_all() {
  for (;;) {
    while (!taken_) co_await image_taken_.wait();
    SnapshotFolder& folder = *node_.storage.snapshots();
    std::exception_ptr failure;
    bool is_newest = false;
    try {
      if (!receiving_.locked() && folder.receives_at_most(state_.applied_index())) {
        const Mutex::Guard turn = co_await receiving_.lock();
        co_await folder.drop_received();  // entries have overtaken that transfer
      }
      const Watchdog::Wait wait(node_.watchdog, "a snapshot to be written",
                                std::chrono::minutes(5));
      is_newest = co_await folder.save(taken_->header, *taken_->image);
    } catch (const std::exception& error) {
      note_failure(error);
      failure = report(error);
    }
    if (is_newest) {
      covered_total_ = std::max(covered_total_, taken_->applied_total);
      state_.took_snapshot(taken_->header.position, folder.kept().back().bytes,
                           position_before_newest());
      state_.shorten_log(position_before_newest(), can_spare_space(), now());
      node_.state_changed();
      const std::optional<std::uint64_t> replaced = std::exchange(damaged_, std::nullopt);
      co_await delete_old();
      if (replaced) co_await folder.delete_damaged(*replaced);
    }
    co_await free_image(taken_->image);
    finish(taken_->wanted, failure);
    taken_.reset();
    image_ended_.notify_all();
    node_.committed.notify_one();
  }
}

Task<> Snapshots::free_space() {
  SnapshotFolder* const folder = node_.storage.snapshots();
  while (folder != nullptr) {
    co_await space_checked_.wait();
    space_checked_.reset();
    if (folder->kept().empty()) continue;
    const LogPosition needed = co_await earliest_needed();
    const LogIndex before = state_.log().beginning().index;
    const LogIndex stored = std::min(state_.applied_index(), state_.log().durable().index);
    const std::optional<Snapshot> earliest = folder->latest_up_to(std::min(needed.index, stored));
    if (!earliest || earliest->header.position.index < before || stored <= before) continue;
    if (earliest->header.position.index > before)
      state_.shorten_log(earliest->header.position, can_spare_space(), now());
    if (state_.log().beginning().index > before) {
      node_.state_changed();
    } else if (can_spare_space()) {
      continue;
    }
    // The log may need this space to record its beginning. It holds the entry of `earliest`, so
    // that snapshot is valid after any crash.
    co_await folder->delete_before(state_.log().beginning().index);
  }
}

// Returns the snapshot at which the log may begin. The newest has no fallback, so it is checked.
Task<LogPosition> Snapshots::earliest_needed() {
  const SnapshotFolder& folder = *node_.storage.snapshots();
  const Snapshot newest = folder.kept().back();
  const std::uint64_t needed = taken_ ? 1 : newest.bytes;
  const bool is_short =
      std::exchange(has_lacked_space_, false) || node_.storage.spare_bytes() < needed;
  const LogIndex index = newest.header.position.index;
  const bool gains = index > state_.log().beginning().index && index <= state_.applied_index();
  if (!is_short || !gains || newest.header.id == damaged_) co_return position_before_newest();
  try {
    const std::string damage = co_await find_damage(folder.path_of(newest));
    if (damage.empty()) co_return newest.header.position;
    if (folder.kept().back().header.id == newest.header.id) {
      note_damage(newest, damage);
      static_cast<void>(want_next());
    }
  } catch (const Error&) {  // NOLINT(bugprone-empty-catch): it is tried again at the next look
  }
  co_return position_before_newest();
}

void Snapshots::note_failure(const std::exception& failure) {
  const auto* const error = dynamic_cast<const Error*>(&failure);
  if (error == nullptr || !says_disk_is_full(*error)) return;
  has_lacked_space_ = true;
  check_space();
}

// The next snapshot and the log before it need up to 2.5 intervals. Each further snapshot that is
// kept raises the demand, so that followers never take all of a large disk.
bool Snapshots::can_spare_space() const {
  return node_.storage.spare_bytes() / node_.storage.snapshots()->kept().size() >= interval();
}

std::exception_ptr Snapshots::report(const std::exception& failure) const {
  log_warn(
      "node={} event=snapshot_failed what={} advice=\"it is tried again later; until then the log "
      "grows\"",
      state_.identity().self, quote(failure.what()));
  if (dynamic_cast<const Error*>(&failure) != nullptr) return std::current_exception();
  return std::make_exception_ptr(
      Error(EIO, "take a snapshot", "(the state machine threw " + quote(failure.what()) + ")"));
}

void Snapshots::finish(const std::vector<Wanted>& wanted, const std::exception_ptr& failure) {
  schedule();
  fails_since_ = failure == nullptr ? std::nullopt : std::optional(fails_since_.value_or(now()));
  if (failure != nullptr) applied_bytes_ = due_ - std::max<std::uint64_t>(due_ / 8, 1);  // soon
  for (const Wanted& each : wanted) failure == nullptr ? each->complete() : each->fail(failure);
}

LogPosition Snapshots::position_before_newest() const {
  const std::vector<Snapshot>& kept = node_.storage.snapshots()->kept();
  const auto is_sound = [this](const Snapshot& one) { return one.header.id != damaged_; };
  const auto before = std::find_if(kept.rbegin() + 1, kept.rend(), is_sound);
  return before == kept.rend() ? LogPosition() : before->header.position;
}

// A snapshot may include entries that this server's own log does not have yet. So the older ones
// stay until it is durable that the log begins later.
Task<> Snapshots::delete_old() {
  const LogIndex begin = state_.log().beginning().index;
  co_await node_.durable(state_.changes().last());
  co_await node_.storage.snapshots()->delete_before(begin);
}

Task<Snapshot> Snapshots::take() {
  if (node_.storage.snapshots() == nullptr) {
    throw Error(ENOTSUP, "take a snapshot", "(the storage has no place for it)");
  }
  const bool is_empty = state_.applied_index() == 0;  // not even the first entry of a leader
  if (is_empty) throw Error(EAGAIN, "take a snapshot", "(nothing has been committed yet)");
  const std::vector<Snapshot>& kept = node_.storage.snapshots()->kept();
  const std::uint64_t before = kept.empty() ? 0 : kept.back().header.id;
  co_await await_next();
  const Snapshot newest = kept.back();
  if (newest.header.id == before) co_await replace_if_damaged(newest);  // it may be months old
  co_return kept.back();
}

Task<> Snapshots::await_next() {
  if (node_.ended) throw Error(ECANCELED, "take a snapshot", "(the server has ended)");
  const Wanted taken = want_next();
  co_await taken->wait();
}

Snapshots::Wanted Snapshots::want_next() {
  node_.committed.notify_one();
  return wanted_.emplace_back(std::make_shared<Completion<>>());
}

Task<bool> Snapshots::replace_if_damaged(Snapshot snapshot) {
  const SnapshotFolder& folder = *node_.storage.snapshots();
  std::string damage;
  try {
    damage = co_await find_damage(folder.path_of(snapshot));
  } catch (const Error& error) {
    const bool is_lost =
        error.code() == std::errc::io_error || error.code() == std::errc::no_such_file_or_directory;
    if (!is_lost) throw;
    damage = error.what();
  }
  const bool is_newest = folder.kept().back().header.id == snapshot.header.id;
  if (damage.empty() || !is_newest) co_return !damage.empty();
  note_damage(snapshot, damage);
  co_await await_next();
  co_return true;
}

void Snapshots::note_damage(const Snapshot& snapshot, const std::string& damage) {
  log_error("node={} event=snapshot_damaged what={} advice=\"a new one is taken: check the disk\"",
            state_.identity().self, quote(damage));
  damaged_ = snapshot.header.id;
}

void Snapshots::end() {
  std::vector<Wanted> wanted = std::exchange(wanted_, {});
  if (loan_ != nullptr) wanted.emplace_back(loan_, &loan_->ready);
  if (taken_) wanted.insert(wanted.end(), taken_->wanted.begin(), taken_->wanted.end());
  for (const Wanted& snapshot : wanted) {
    if (snapshot->decided()) continue;
    snapshot->fail(
        std::make_exception_ptr(Error(ECANCELED, "take a snapshot", "(the server has ended)")));
  }
}

// ---- From the leader (S2, S3) ----

Task<std::optional<AnyReply>> Snapshots::answer(const InstallSnapshot& request) {
  std::optional<State::Piece> outcome = state_.handle(request, now());
  node_.state_changed();
  if (!outcome) co_return std::nullopt;
  const Mutex::Guard turn = co_await receiving_.lock();
  // An earlier piece may have completed it in the meantime.
  if (*outcome == State::Piece::take && state_.includes(request.position)) {
    outcome = State::Piece::is_complete;
  }
  std::uint64_t next = 0;
  if (*outcome == State::Piece::take) outcome = co_await receive(request, next);
  const bool wastes_space = *outcome == State::Piece::refuse && state_.space() != Space::enough;
  if (wastes_space && node_.storage.snapshots() != nullptr)
    co_await node_.storage.snapshots()->drop_received();
  const Outgoing<InstallSnapshotReply> reply =
      state_.compose_snapshot_reply(request, *outcome, next);
  co_await node_.durable(reply.durable_first);
  co_return reply.message;
}

Task<State::Piece> Snapshots::receive(const InstallSnapshot& piece, std::uint64_t& next) {
  SnapshotFolder* const folder = node_.storage.snapshots();
  if (folder == nullptr) co_return State::Piece::refuse;
  try {
    next = co_await folder->receive(piece);
    if (next < piece.size) co_return State::Piece::take;
    const std::optional<ReceivedSnapshot> received = co_await folder->accept_received(piece);
    next = 0;
    if (!received) {
      log_warn(
          "node={} event=received_damaged_snapshot leader={} advice=\"the leader checks its file, "
          "and sends it again: if this happens again, check the disks of both\"",
          state_.identity().self, piece.header.from);
      co_return State::Piece::take;
    }
    state_.install(received->header.position, received->header.log_time, received->configuration,
                   now());
    node_.state_changed();
    co_await delete_old();
    co_return State::Piece::is_complete;
  } catch (const Error& error) {
    note_failure(error);
    log_warn(R"(node={} event=snapshot_not_stored what="{}" advice="the leader sends it again")",
             state_.identity().self, error.what());
  }
  co_return State::Piece::refuse;
}

}  // namespace coracle::raft
