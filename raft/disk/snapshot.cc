#include <coracle/raft/snapshot.h>

#include <cerrno>
#include <limits>

#include <coracle/raft/disk/snapshot_file.h>
#include <coracle/raft/log/little_endian.h>
#include <coracle/raft/state_machine.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>

namespace coracle::raft {
namespace {

constexpr std::size_t kLengthBytes = sizeof(std::uint32_t);  // before each record

}  // namespace

std::size_t SnapshotWriter::begin_record() {
  buffer_.resize(buffer_.size() + kLengthBytes);
  return buffer_.size();
}

void SnapshotWriter::end_record(std::size_t begin) {
  const std::size_t bytes = buffer_.size() - begin;
  CORACLE_CHECK(bytes <= std::numeric_limits<std::uint32_t>::max(),
                "a record of a snapshot must be smaller than 4 GiB");
  put_little_endian(std::span(buffer_), begin - kLengthBytes, static_cast<std::uint32_t>(bytes));
}

std::span<const std::byte> take_record(std::span<const std::byte>& block) {
  const auto record =
      block.subspan(kLengthBytes, get_little_endian<std::uint32_t>(block, std::size_t{0}));
  block = block.subspan(kLengthBytes + record.size());
  return record;
}

Task<> SnapshotWriter::write_encoded(std::vector<std::byte> record) {
  const std::size_t begin = begin_record();
  buffer_.insert(buffer_.end(), record.begin(), record.end());
  end_record(begin);
  if (buffer_.size() >= kBlockBytes) co_await flush(/*is_last=*/false);
}

Task<> SnapshotWriter::flush(bool is_last) {
  co_await sink_.write_block(buffer_, is_last);
  buffer_.clear();
}

// Only a state machine that had images can have left a snapshot.
Task<> StateMachine::restore(SnapshotReader& /*in*/) {
  throw Error(ENOTSUP, "restore",
              "the snapshot (this state machine has no restore(), but an earlier version of the "
              "program wrote snapshots: implement it)");
}

Task<bool> SnapshotReader::next() {
  const bool has_record = co_await fill(kLengthBytes);
  if (!has_record && buffer_.size() > taken_) fail("it is incomplete");
  if (!has_record) co_return false;
  const auto bytes =
      get_little_endian<std::uint32_t>(std::span(buffer_).subspan(taken_), std::size_t{0});
  ++records_;
  const bool is_whole = co_await fill(kLengthBytes + bytes);
  if (!is_whole) fail("it is incomplete");
  record_ = std::span(buffer_).subspan(taken_ + kLengthBytes, bytes);
  taken_ += kLengthBytes + bytes;
  co_return true;
}

Task<std::optional<std::vector<std::byte>>> SnapshotReader::read_encoded() {
  const bool has_record = co_await next();
  if (!has_record) co_return std::nullopt;
  co_return std::vector<std::byte>(record_.begin(), record_.end());
}

Task<> SnapshotReader::copy_rest(SnapshotWriter& out) {
  out.buffer_.insert(out.buffer_.end(), buffer_.begin() + static_cast<std::ptrdiff_t>(taken_),
                     buffer_.end());
  taken_ = buffer_.size();
  for (bool has_more = true; has_more;) {
    if (out.buffer_.size() >= SnapshotWriter::kBlockBytes) co_await out.flush(/*is_last=*/false);
    has_more = co_await source_.read_block(out.buffer_);
  }
}

// Reads on until this many bytes follow those that were taken.
Task<bool> SnapshotReader::fill(std::size_t bytes) {
  while (buffer_.size() - taken_ < bytes) {
    buffer_.erase(buffer_.begin(), buffer_.begin() + static_cast<std::ptrdiff_t>(taken_));
    taken_ = 0;
    const bool has_more = co_await source_.read_block(buffer_);
    if (!has_more) co_return false;
  }
  co_return true;
}

void SnapshotReader::fail(const std::string& why) const {
  throw Error(EBADMSG, "read",
              "record " + std::to_string(records_) + " of the snapshot (" + why + ")");
}

}  // namespace coracle::raft
