#include <coracle/net/core/stream_core.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <coracle/net/statistics.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/backoff.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/home.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/event.h>

namespace coracle::net {
namespace {

// How much one pass reads from one stream, and from all streams together. More would delay
// everything else on the loop: a megabyte takes up to a millisecond. After that, each stream may
// read only a small amount: the largest record of TLS, because a part of one is useless. With 900
// busy connections, a pass then takes 7 ms, and 4 ms if each may read only 4 KB; but that takes
// twice as much CPU time for the same data.
constexpr std::size_t kBytesPerPass = std::size_t{256} << 10;
constexpr std::size_t kBytesOfAllPerPass = std::size_t{1} << 20;
constexpr std::size_t kSmallTurnBytes = std::size_t{17} << 10;

}  // namespace

StreamCore::StreamCore(std::string name)
    : loop_(Loop::current()), name_(std::move(name)), linger_max_(kLinger) {}

[[gnu::hot]] void StreamCore::begin_operation() {
  runtime_detail::Home(&loop_).check("the connection", name_);
  if (is_inherited()) [[unlikely]]
    use_inherited();
}

void StreamCore::use_inherited() {
  StreamCore& socket = transport();
  if (!socket.stays_with_parent_) {
    lineage_ = socket.lineage_ = lineage();
  } else if (socket.read_error_ != ECANCELED && !socket.closed_) {
    socket.ended(ECANCELED);
    socket.fail_sending(ECANCELED);
    if (socket.flushing_) socket.flushed(ECANCELED);
  }
}

// A new process may take over a connection that the old one has only accepted.
void StreamCore::leave_to_parent_after_fork() {
  if (!transport().stays_with_parent_) use_inherited();
  transport().stays_with_parent_ = true;
}

// Input that nobody here waits for is left to the other process.
void StreamCore::go_on_after_fork() {
  if (!is_inherited()) return;
  if (stays_with_parent_) return use_inherited();
  const bool is_awaited = reader_ != nullptr || layer_ != nullptr || end_ != nullptr;
  if (!is_awaited && std::exchange(reading_, false)) stop_reading();
}

std::uint32_t StreamCore::traffic() {
  const std::size_t unacknowledged = unacknowledged_bytes();
  return traffic_ - static_cast<std::uint32_t>(unacknowledged - unsent_bytes());
}

StreamCore::~StreamCore() {
  if (statistics_ != nullptr) statistics_->connections.subtract();
}

void StreamCore::count_as_connection(Statistics& statistics) {
  statistics_ = &statistics;
  statistics_->connections.add();
}

void StreamCore::throw_broken(int error, const char* operation) const {
  const bool is_parents = error == ECANCELED && is_inherited();
  throw Error(error, operation, is_parents ? name_ + " (connected before fork())" : name_);
}

// --- reading -----------------------------------------------------------------------------------

// Delivers the buffered bytes first, and then the end or the error, every time.
[[gnu::hot]] bool StreamCore::read_at_once(ReadOperation& reader) {
  CORACLE_CHECK(reader_ == nullptr, "one read at a time");
  CORACLE_CHECK(!reader.buffer_.empty(), "the buffer of a read must not be empty");
  if (read_ahead_ == nullptr || read_ahead_->begin == read_ahead_->end) {
    if (read_error_ != 0) throw_broken(read_error_, "read");
    if (!read_ended_ && !receiving_stopped_) return false;
  }
  reader.buffer_ = reader.buffer_.first(take_buffered(reader.buffer_));
  return true;
}

std::size_t StreamCore::take_buffered(std::span<std::byte> into) {
  if (read_ahead_ == nullptr) return 0;
  ReadAhead& from = *read_ahead_;
  const std::size_t bytes = std::min(into.size(), from.end - from.begin);
  std::memcpy(into.data(), from.bytes.data() + from.begin, bytes);
  from.begin += bytes;
  if (from.begin == from.end) read_ahead_.reset();
  return bytes;
}

std::span<std::byte> StreamCore::waiting_buffer() const {
  if (layer_ != nullptr) return layer_->buffer_for_below();
  return reader_ != nullptr ? reader_->buffer_ : std::span<std::byte>();
}

[[gnu::hot]] std::span<std::byte> StreamCore::turn_of(std::span<std::byte> buffer) const {
  const bool is_spent = loop_.input_of_pass() >= kBytesOfAllPerPass;
  const std::size_t turn = is_spent ? kSmallTurnBytes : kBytesPerPass;
  const std::size_t had = served_in_pass_ == loop_.pass() ? bytes_in_pass_ : 0;
  return buffer.first(std::min(buffer.size(), turn - std::min(turn, had)));
}

[[gnu::hot]] void StreamCore::count_input(std::size_t bytes) {
  if (std::exchange(served_in_pass_, loop_.pass()) != loop_.pass()) bytes_in_pass_ = 0;
  bytes_in_pass_ += static_cast<std::uint32_t>(bytes);
  loop_.add_input(bytes);
}

[[gnu::hot]] std::span<std::byte> StreamCore::provide_buffer() {
  if (layer_ != nullptr) return turn_of(layer_->buffer_for_below());
  if (reader_ != nullptr) return turn_of(reader_->buffer_);
  if (served_in_pass_ == loop_.pass()) return {};
  if (read_ahead_ == nullptr) read_ahead_ = std::make_unique_for_overwrite<ReadAhead>();
  return std::span(read_ahead_->bytes).subspan(read_ahead_->end);
}

[[gnu::hot]] void StreamCore::received(std::size_t bytes) {
  traffic_ += static_cast<std::uint32_t>(bytes);
  if (statistics_ != nullptr) statistics_->received_bytes.add(bytes);
  if (layer_ != nullptr) {
    count_input(bytes);
    layer_->arrived(bytes);
    return;
  }
  if (reader_ != nullptr) {
    count_input(bytes);
    complete_read(bytes);
    return;
  }
  if (linger_ != nullptr) {  // no one will read them
    count_input(bytes);
    return;
  }
  read_ahead_->end += bytes;
  if (read_ahead_->end < kReadBufferBytes) return;
  reading_ = false;
  stop_reading();
}

[[gnu::hot]] void StreamCore::complete_read(std::size_t bytes) {
  if (layer_ != nullptr) return layer_->arrived(bytes);
  ReadOperation& reader = *std::exchange(reader_, nullptr);
  reader.buffer_ = reader.buffer_.first(bytes);
  reader.complete();
}

void StreamCore::ended(int error) {
  // The kernel reports a reset only once. If a write got it, reading sees what looks like a normal
  // end. (After EPIPE it is one: the peer had finished before.)
  if (error == 0 && write_error_ != EPIPE) error = write_error_;
  read_ended_ = error == 0;
  read_error_ = error;
  reading_ = false;
  stop_reading();
  if (layer_ != nullptr) {
    layer_->ended_below(error);
  } else if (reader_ != nullptr) {
    complete_read(0);
  }
  if (end_ != nullptr) end_->set();
  if (linger_ != nullptr && (error != 0 || sending_ == Sending::shut_down))
    close_now(/*with_reset=*/false);
}

void StreamCore::report_end_to(Event* event) {
  end_ = event;
  if (end_ == nullptr) return;
  if (read_ended_ || read_error_ != 0) return end_->set();
  const bool has_room =
      layer_ != nullptr ? !layer_->buffer_for_below().empty() : read_ahead_ == nullptr;
  if (has_room && !std::exchange(reading_, true)) start_reading();
}

void StreamCore::stop_receiving() {
  receiving_stopped_ = true;
  if (reader_ != nullptr) complete_read(0);
}

[[gnu::hot]] bool ReadOperation::try_complete() {
  core_->begin_operation();
  return core_->read_at_once(*this);
}

[[gnu::hot]] void ReadOperation::start() {
  core_->reader_ = this;
  if (core_->reading_) return;
  core_->reading_ = true;
  core_->start_reading();
}

[[gnu::hot]] std::size_t ReadOperation::take() const {
  if (buffer_.empty() && core_->read_error_ != 0) core_->throw_broken(core_->read_error_, "read");
  if (!buffer_.empty()) core_->loop_.took_input();
  return buffer_.size();
}

void ReadOperation::on_cancel() {
  core_->reader_ = nullptr;
  finish_canceled();
}

void ReadOperation::on_tear_down() {
  if (core_->reader_ == this) core_->reader_ = nullptr;
}

// --- writing -----------------------------------------------------------------------------------

std::size_t StreamCore::unsent_bytes() const {
  std::size_t bytes = buffered_below();
  if (outgoing_ == nullptr) return bytes;
  if (flushing_) bytes += outgoing_->chunk_bytes;
  for (const Unsent& unsent : outgoing_->unsent) bytes += unsent.rest.size();
  return bytes;
}

std::size_t StreamCore::unacknowledged_bytes() {
  const std::ptrdiff_t sent = write_error_ == 0 ? unacknowledged() : 0;
  if (sent < 0) fail_sending(static_cast<int>(-sent));  // the kernel reports an error only once
  return unsent_bytes() + static_cast<std::size_t>(std::max<std::ptrdiff_t>(sent, 0));
}

[[gnu::hot]] bool StreamCore::write_at_once(WriteOperation& writer) {
  if (write_error_ != 0) throw_broken(write_error_, "write");
  if (sending_ != Sending::open) throw_broken(EPIPE, "write");
  if (writer.bytes_.empty()) return true;
  writer.bytes_ = offer(writer.bytes_);
  if (write_error_ != 0) throw_broken(write_error_, "write");
  if (writer.bytes_.empty()) return true;
  if (unsent_bytes() + writer.bytes_.size() > kHighWaterBytes) return false;
  keep(writer.bytes_);
  return true;
}

[[gnu::hot]] std::span<const std::byte> StreamCore::offer(std::span<const std::byte> bytes) {
  if (has_unsent()) return bytes;
  const std::ptrdiff_t taken = send_now(bytes);
  if (taken < 0) {
    fail_sending(static_cast<int>(-taken));
    return {};
  }
  return bytes.subspan(static_cast<std::size_t>(taken));
}

[[gnu::hot]] std::ptrdiff_t StreamCore::send_now(std::span<const std::byte> bytes) {
  const std::ptrdiff_t taken = try_write(bytes);
  if (taken > 0) count_sent(static_cast<std::size_t>(taken));
  return taken;
}

[[gnu::hot]] void StreamCore::count_sent(std::size_t bytes) {
  traffic_ += static_cast<std::uint32_t>(bytes);
  if (statistics_ != nullptr) statistics_->sent_bytes.add(bytes);
}

void StreamCore::accept(std::span<const std::byte> bytes) {
  if (bytes.empty() || write_error_ != 0 || sending_ != Sending::open) return;
  bytes = offer(bytes);
  if (!bytes.empty()) keep(bytes);
}

void StreamCore::write_now(std::span<const std::byte> bytes) {
  begin_operation();
  accept(bytes);
}

void StreamCore::keep(std::span<const std::byte> bytes) {
  Unsent unsent{bytes, nullptr, nullptr};
  accept_rest(unsent);
  add_unsent(std::move(unsent));
}

void StreamCore::enqueue(WriteOperation& writer) { add_unsent({writer.bytes_, nullptr, &writer}); }

void StreamCore::add_unsent(Unsent unsent) {
  if (outgoing_ == nullptr) outgoing_ = std::make_unique<Outgoing>();
  outgoing_->unsent.push_back(std::move(unsent));
  if (!flushing_) flush_chunk();
}

// Copies the rest of the bytes, so that the stream owns them from now on.
void StreamCore::accept_rest(Unsent& unsent) {
  unsent.owned = std::make_unique_for_overwrite<std::byte[]>(unsent.rest.size());
  std::memcpy(unsent.owned.get(), unsent.rest.data(), unsent.rest.size());
  unsent.rest = {unsent.owned.get(), unsent.rest.size()};
  unsent.writer = nullptr;
}

void StreamCore::accept_canceled(WriteOperation& writer) {
  for (Unsent& unsent : outgoing_->unsent) {
    if (unsent.writer == &writer) accept_rest(unsent);
  }
}

void StreamCore::forget(const WriteOperation& writer) {
  if (outgoing_ == nullptr) return;
  std::erase_if(outgoing_->unsent, [&](const Unsent& unsent) { return unsent.writer == &writer; });
}

// Called when no flush is in progress: offers the remaining bytes to the kernel, and starts a flush
// when it is full.
void StreamCore::send_more() {
  std::vector<Unsent>& all = outgoing_->unsent;
  std::size_t sent = 0;
  for (; sent < all.size(); ++sent) {
    Unsent& unsent = all[sent];
    const std::ptrdiff_t taken = send_now(unsent.rest);
    if (taken < 0) {
      fail_sending(static_cast<int>(-taken));
      return;
    }
    unsent.rest = unsent.rest.subspan(static_cast<std::size_t>(taken));
    if (!unsent.rest.empty()) break;
    if (unsent.writer != nullptr) unsent.writer->complete();
  }
  all.erase(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(sent));
  if (all.empty()) {
    outgoing_.reset();
    if (sending_ == Sending::finishing) begin_finish();
    return;
  }
  flush_chunk();
}

// The kernel's buffer is full. Copies the next bytes for the back end, which sends them when there
// is room and needs them until then, even if the writer's buffer is gone.
void StreamCore::flush_chunk() {
  std::unique_ptr<std::byte[]>& chunk = outgoing_->chunk;
  if (chunk == nullptr) chunk = std::make_unique_for_overwrite<std::byte[]>(kHighWaterBytes);
  std::size_t filled = 0;
  for (Unsent& unsent : outgoing_->unsent) {
    const std::size_t bytes = std::min(unsent.rest.size(), kHighWaterBytes - filled);
    std::memcpy(chunk.get() + filled, unsent.rest.data(), bytes);
    filled += bytes;
    unsent.rest = unsent.rest.subspan(bytes);
    if (!unsent.rest.empty()) break;
  }
  outgoing_->chunk_bytes = filled;
  flushing_ = true;
  flush({chunk.get(), filled});
  release_writers();
}

// Completes each write for which at most the high-water mark is unsent, counting its own bytes and
// all before them.
void StreamCore::release_writers() {
  std::size_t bytes = outgoing_->chunk_bytes;
  for (Unsent& unsent : outgoing_->unsent) {
    bytes += unsent.rest.size();
    if (bytes > kHighWaterBytes) break;
    if (unsent.writer == nullptr) continue;
    WriteOperation& writer = *unsent.writer;
    accept_rest(unsent);
    if (writer.waiting()) writer.complete();
  }
  std::erase_if(outgoing_->unsent, [](const Unsent& unsent) { return unsent.rest.empty(); });
}

void StreamCore::flushed(int error) {
  flushing_ = false;
  if (closed_) return;
  if (error != 0) {
    fail_sending(error);
  } else {
    count_sent(outgoing_->chunk_bytes);
    send_more();
  }
  if (layer_ != nullptr && !flushing_) layer_->flushed_below(write_error_);
}

// A broken connection stays broken: all current and future writes fail.
void StreamCore::fail_sending(int error) {
  if (error == EPIPE && read_error_ != 0) error = read_error_;  // a read has got the reason
  write_error_ = error;
  if (outgoing_ != nullptr) {
    for (Unsent& unsent : std::exchange(outgoing_->unsent, {})) {
      if (unsent.writer == nullptr) continue;
      unsent.writer->failed_ = true;
      unsent.writer->complete();
    }
  }
  if (finisher_ != nullptr) finisher_->end();
  if (room_for_file_ != nullptr) room_for_file_->set();
  if (linger_ != nullptr) close_now(/*with_reset=*/false);
}

[[gnu::hot]] bool WriteOperation::try_complete() {
  core_->begin_operation();
  return core_->write_at_once(*this);
}

void WriteOperation::start() { core_->enqueue(*this); }

[[gnu::hot]] void WriteOperation::take() const {
  if (failed_) core_->throw_broken(core_->write_error_, "write");
}

// The kernel may already have the beginning of a large message, so the rest must follow.
void WriteOperation::canceled_at_once() { core_->write_now(bytes_); }

void WriteOperation::on_cancel() {
  core_->accept_canceled(*this);
  finish_canceled();
}

void WriteOperation::on_tear_down() { core_->forget(*this); }

// --- the end -----------------------------------------------------------------------------------

void StreamCore::begin_finish() {
  sending_ = Sending::finishing;
  if (has_unsent()) return;
  sending_ = Sending::shutting_down;
  shut_down();
}

void StreamCore::shut_down_done(int error) {
  if (closed_) return;
  sending_ = Sending::shut_down;
  // After a reset, the error goes to a reader. Here the kernel reports only ENOTCONN (TCP), or
  // nothing at all (Unix sockets).
  if (error == ENOTCONN) error = ECONNRESET;
  if (read_error_ != 0) error = read_error_;
  if (layer_ != nullptr) {
    layer_->finished_below(error);
    return;
  }
  if (error != 0) {
    fail_sending(error);
    return;
  }
  if (finisher_ != nullptr) finisher_->look();
  if (linger_ != nullptr) linger_on();
}

bool FinishOperation::try_complete() {
  core_->begin_operation();
  CORACLE_CHECK(core_->finisher_ == nullptr, "one finish at a time");
  if (core_->write_error_ != 0) core_->throw_broken(core_->write_error_, "finish");
  if (core_->sending_ == StreamCore::Sending::open) core_->begin_finish();
  return false;
}

void FinishOperation::start() {
  core_->finisher_ = this;
  if (core_->sending_ == StreamCore::Sending::shut_down) look();
}

// The kernel does not report when the peer has acknowledged everything, so this checks again after
// 50 us, 100 us, ... at most 10 ms.
void FinishOperation::look() {
  constexpr Backoff kPauses{std::chrono::microseconds(50), std::chrono::milliseconds(10)};
  const std::ptrdiff_t left = core_->unacknowledged();
  if (left < 0) core_->write_error_ = static_cast<int>(-left);
  // The kernel reports a reset only once: a read may have got it already.
  if (left > 0) core_->write_error_ = core_->read_error_;
  if (left <= 0 || core_->write_error_ != 0) {
    end();
    return;
  }
  pause_ = kPauses.after(pause_);
  core_->loop_.timers().arm(*this, deadline_after(now(), pause_));
}

void FinishOperation::take() const {
  if (core_->write_error_ != 0) core_->throw_broken(core_->write_error_, "finish");
}

void FinishOperation::end() {
  stop();
  complete();
}

void FinishOperation::stop() {
  core_->loop_.timers().disarm(*this);
  if (core_->finisher_ == this) core_->finisher_ = nullptr;
}

void FinishOperation::canceled_at_once() {
  core_->begin_operation();
  const bool is_open = core_->sending_ == StreamCore::Sending::open;
  if (is_open && core_->write_error_ == 0) core_->begin_finish();
}

void FinishOperation::on_cancel() {
  stop();
  finish_canceled();
}

void FinishOperation::on_tear_down() { stop(); }

// Lingers if the peer may still send. If unread bytes arrive when the socket is closed, the kernel
// answers with a reset, and drops everything that the peer has not acknowledged.
void StreamCore::release() {
  const bool has_writers =
      outgoing_ != nullptr &&
      std::ranges::any_of(outgoing_->unsent, [](const Unsent& u) { return u.writer != nullptr; });
  const bool idle =
      reader_ == nullptr && finisher_ == nullptr && room_for_file_ == nullptr && !has_writers;
  CORACLE_CHECK(idle || loop_.tearing_down(),
                "a stream must not be destroyed while an operation is in progress");
  const bool broken = write_error_ != 0 || read_error_ != 0;
  const bool has_more = has_unsent() || sending_ == Sending::shutting_down;
  const bool owes_end = sending_ == Sending::open && must_send_end();
  if (loop_.tearing_down() || broken || is_inherited()) {
    close_now(/*with_reset=*/false);
  } else if (linger_max_ <= Duration::zero()) {
    close_now(/*with_reset=*/has_more);
  } else if (!has_more && !owes_end && (read_ended_ || unacknowledged() <= 0)) {
    close_now(/*with_reset=*/false);
  } else {
    begin_linger();
  }
}

// Sends the remaining bytes and the end of the stream, and drops whatever arrives.
void StreamCore::begin_linger() {
  linger_ = std::make_unique<Linger>(*this, deadline_after(loop_.back_end().now(), linger_max_));
  linger_begins();
  read_ahead_.reset();
  if (!read_ended_ && !std::exchange(reading_, true)) start_reading();
  if (!closed_ && sending_ == Sending::open) begin_finish();
  if (!closed_) linger_on();
}

// The kernel does not report when the peer has acknowledged everything, so this checks every 2 ms.
void StreamCore::linger_on() {
  constexpr Duration kPause = std::chrono::milliseconds(2);
  const bool shut_down = sending_ == Sending::shut_down;
  if (shut_down && (read_ended_ || unacknowledged() <= 0)) {
    close_now(/*with_reset=*/false);
    return;
  }
  const TimePoint next = deadline_after(loop_.back_end().now(), shut_down ? kPause : linger_max_);
  loop_.timers().disarm(*linger_);
  loop_.timers().arm(*linger_, std::min(next, linger_->end));
}

void StreamCore::linger_expired() {
  if (linger_->end <= loop_.back_end().now()) {
    close_now(/*with_reset=*/true);
  } else {
    linger_on();
  }
}

void StreamCore::abort() { close_now(/*with_reset=*/true); }

void StreamCore::close_now(bool with_reset) {
  if (std::exchange(closed_, true)) return;
  if (linger_ != nullptr) loop_.timers().disarm(*linger_);
  close(with_reset && !is_inherited());
}

// --- a layer between this connection and its Stream --------------------------------------------

void StreamLayer::start_reading_below() {
  if (below_.read_ended_ || below_.read_error_ != 0) {
    ended_below(below_.read_error_);
  } else if (!std::exchange(below_.reading_, true)) {
    below_.start_reading();
  }
}

void StreamLayer::stop_reading_below() {
  if (std::exchange(below_.reading_, false)) below_.stop_reading();
}

int StreamLayer::send_below(std::span<const std::byte> bytes) {
  below_.accept(bytes);
  return below_.write_error_;
}

std::ptrdiff_t StreamLayer::unacknowledged_below() {
  const std::size_t bytes = below_.unacknowledged_bytes();
  return below_.write_error_ != 0 ? -below_.write_error_ : static_cast<std::ptrdiff_t>(bytes);
}

bool StreamLayer::is_full_below() const { return below_.has_unsent(); }

}  // namespace coracle::net
