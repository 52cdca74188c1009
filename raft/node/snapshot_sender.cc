#include <coracle/raft/node/snapshot_sender.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coracle/runtime/backoff.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

using namespace std::chrono_literals;

// A piece is sent again after this many maximum timeouts, and after twice as long each time. If the
// follower is only slow, that does no harm: it says which piece it needs next.
constexpr int kPieceTimeouts = 3;
constexpr Duration kLongestPieceTimeout = 1min;
// After the last piece the follower checks the whole file. It reads at least this fast, in bytes
// per microsecond; otherwise the repeated pieces would hold up other messages.
constexpr std::uint64_t kCheckedBytes = 8;
// Between two attempts that fail as a whole.
constexpr Duration kLongestRest = 30s;

}  // namespace

struct SnapshotSender::Transfer {
  ServerId follower;
  Snapshot snapshot;
  File file;
  Duration piece_timeout;
  Watchdog::Wait& wait;
  std::uint64_t next = 0;  // what the follower needs, as far as it has said
  bool flows = false;      // it has taken a piece since the last interruption
  std::size_t in_flight = 0;
  Condition answered{};
  std::optional<End> end{};
};

Task<> SnapshotSender::run() {
  co_await task_group([this](TaskGroup& sending) -> Task<> {
    for (;;) {
      for (const ServerId follower : state_.peers()) {
        if (!state_.needs_snapshot(follower) || !served_.insert(follower).second) continue;
        sending.spawn("send_snapshot", &SnapshotSender::serve, this, follower);
      }
      co_await needed_.wait();
    }
  });
}

Task<> SnapshotSender::serve(ServerId follower) {
  const ScopeGuard at_end([this, follower] { served_.erase(follower); });
  const SnapshotFolder& folder = *node_.storage.snapshots();
  LogThrottle failures;
  for (Duration rest = state_.liveness().quorum_timeout(); state_.needs_snapshot(follower);) {
    if (folder.kept().empty()) co_return;
    const Snapshot snapshot = folder.kept().back();
    std::string trouble = "the follower found it damaged";
    End end = End::rejected;
    try {
      end = co_await send(follower, snapshot);
    } catch (const Error& error) {
      trouble = error.what();
    }
    try {
      bool is_replaced = false;
      if (end == End::rejected) is_replaced = co_await snapshots_.replace_if_damaged(snapshot);
      if (is_replaced) trouble = "it was damaged here";
    } catch (const Error& error) {
      trouble = error.what();
    }
    if (end == End::refused) trouble = "the follower cannot store it";
    if (end != End::needless && state_.needs_snapshot(follower) && failures.count() > 0) {
      log_warn("node={} event=snapshot_not_sent follower={} what={} advice=\"it is tried again\"",
               state_.identity().self, follower, quote(trouble));
    }
    co_await sleep_for(end == End::needless ? state_.options().timing.heartbeat : rest);
    if (end == End::rejected) rest = Backoff{.longest = kLongestRest}.after(rest);
  }
}

// If the follower was away for long, the log may begin later by now.
bool SnapshotSender::helps(const Transfer& transfer) const {
  return state_.needs_snapshot(transfer.follower) &&
         transfer.snapshot.header.position.index >= state_.log().beginning().index;
}

// The follower says what it needs next, also after a lost connection.
Task<SnapshotSender::End> SnapshotSender::send(ServerId follower, Snapshot snapshot) {
  File file = co_await File::open(node_.storage.snapshots()->path_of(snapshot), OpenMode::read);
  Watchdog::Wait wait(node_.watchdog, "a follower to take the next piece of a snapshot");
  Transfer transfer{.follower = follower,
                    .snapshot = snapshot,
                    .file = std::move(file),
                    .piece_timeout = kPieceTimeouts * state_.liveness().quorum_timeout(),
                    .wait = wait};
  while (helps(transfer)) {
    const TimePoint deadline = deadline_after(now(), state_.options().timing.timeout_max);
    const bool connected = co_await node_.transport.connected(follower, deadline);
    if (!connected) {
      transfer.wait.progresses();  // the transport reports that
      co_await sleep_until(deadline);
      continue;
    }
    const std::uint64_t begin = transfer.next;
    transfer.flows = false;
    transfer.in_flight = 0;
    transfer.end.reset();
    co_await task_group([&](TaskGroup& pieces) { return send_pieces(transfer, pieces); });
    const End end = transfer.end.value_or(End::needless);
    if (end != End::elsewhere && end != End::lost) co_return end;
    if (end == End::lost || transfer.next <= begin) {
      co_await sleep_for(state_.options().timing.heartbeat);
    }
  }
  co_return End::needless;
}

// One piece finds out where the follower is. The others follow within the window of entries.
Task<> SnapshotSender::send_pieces(Transfer& transfer, TaskGroup& pieces) {
  const Replication& limits = state_.options().replication;
  const Snapshot& snapshot = transfer.snapshot;
  std::vector<std::byte> bytes(limits.batch_bytes > 0 ? limits.batch_bytes : kSnapshotHeaderBytes);
  const std::size_t window =
      std::clamp<std::size_t>(limits.window_bytes / bytes.size(), 1, limits.window_messages);
  for (std::uint64_t offset = transfer.next; offset < snapshot.bytes;) {
    while (transfer.in_flight >= (transfer.flows ? window : 1)) co_await transfer.answered.wait();
    const std::span<std::byte> space =
        std::span(bytes).first(std::min<std::uint64_t>(bytes.size(), snapshot.bytes - offset));
    const std::size_t read = co_await transfer.file.read_at(space, offset);
    if (read == 0) throw Error(EIO, "read", transfer.file.path() + " (it is too short)");
    if (transfer.end || !helps(transfer)) co_return pieces.cancel();
    InstallSnapshot piece{.snapshot = snapshot.header.id,
                          .position = snapshot.header.position,
                          .size = snapshot.bytes,
                          .offset = offset,
                          .data = SharedBytes(space.first(read))};
    offset += read;
    ++transfer.in_flight;
    pieces.spawn("piece", &SnapshotSender::send_piece, this, std::ref(transfer), std::ref(pieces),
                 state_.compose_snapshot(transfer.follower, std::move(piece)));
  }
}

Task<> SnapshotSender::send_piece(Transfer& transfer, TaskGroup& pieces,
                                  Outgoing<InstallSnapshot> request) {
  const InstallSnapshot& piece = request.message;
  const std::uint64_t after = piece.offset + piece.data.size();
  const bool is_last = after == piece.size;
  Duration timeout = transfer.piece_timeout * transfer.in_flight;
  if (is_last) timeout += std::chrono::microseconds(piece.size / kCheckedBytes);
  co_await node_.durable(request.durable_first);
  const TimePoint deadline = deadline_after(now(), timeout);
  const std::optional<InstallSnapshotReply> reply = co_await node_.transport.call(piece, deadline);
  const bool is_taken = reply && state_.handle(request, *reply, now());
  node_.state_changed();
  if (transfer.end) co_return;
  if (!reply) {
    transfer.end = End::lost;
    if (now() >= deadline) {
      transfer.piece_timeout = std::min(2 * transfer.piece_timeout, kLongestPieceTimeout);
    }
  } else if (reply->complete) {
    transfer.end = End::needless;
  } else if (!is_taken || reply->next >= piece.size) {
    transfer.end = End::refused;
  } else if (is_last && reply->next == 0) {
    transfer.end = End::rejected;
  } else if (reply->next != after) {
    transfer.end = End::elsewhere;
    transfer.next = reply->next;
  } else {
    transfer.next = std::max(transfer.next, after);
    transfer.flows = true;
    transfer.wait.progresses();
    transfer.piece_timeout = std::max(transfer.piece_timeout - transfer.piece_timeout / 8,
                                      kPieceTimeouts * state_.liveness().quorum_timeout());
    --transfer.in_flight;
    transfer.answered.notify_one();
  }
  if (transfer.end) pieces.cancel();
}

}  // namespace coracle::raft
