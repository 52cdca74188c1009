#include <coracle/raft/disk/log_record.h>

#include <xxhash.h>

#include <algorithm>
#include <limits>

#include <coracle/raft/log/little_endian.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/copy_bytes.h>

namespace coracle::raft {
namespace {

constexpr std::size_t kChecksum = 0;
constexpr std::size_t kDataBytes = 8;
constexpr std::size_t kKind = 12;
constexpr std::size_t kEntryKind = 13;
constexpr std::size_t kZero16 = 14;
constexpr std::size_t kBatchOffset = 16;
constexpr std::size_t kUncommitted = 20;
constexpr std::size_t kChange = 24;
constexpr std::size_t kTerm = 32;
constexpr std::size_t kIndex = 40;
constexpr std::size_t kLogTime = 48;
constexpr std::size_t kHardState = 56;

std::uint64_t checksum_of(std::span<const std::byte> record, std::uint64_t seed) {
  const auto checked = record.subspan(kDataBytes);
  return XXH3_64bits_withSeed(checked.data(), checked.size(), seed);
}

// How far the last committed entry is behind this one.
std::uint32_t uncommitted(const LogRecord& record) {
  const std::uint64_t distance = record.position.index - record.committed;
  const bool is_known = record.committed > 0 && record.committed < record.position.index &&
                        distance <= std::numeric_limits<std::uint32_t>::max();
  return is_known ? static_cast<std::uint32_t>(distance) : 0;
}

bool is_kind(std::uint8_t kind, std::uint8_t entry_kind) {
  if (kind == static_cast<std::uint8_t>(RecordKind::entry)) {
    return entry_kind <= static_cast<std::uint8_t>(kLastEntryKind);
  }
  return kind > 0 && kind <= static_cast<std::uint8_t>(RecordKind::installation) && entry_kind == 0;
}

}  // namespace

void append_record(std::vector<std::byte>& out, const LogRecord& record, std::uint64_t seed) {
  CORACLE_CHECK(out.size() % kRecordAlignment == 0, "records must be aligned");
  const std::size_t begin = out.size();
  out.resize(begin + record_bytes(record.data.size()));
  write_record(std::span(out).subspan(begin), record, seed);
}

void write_record(std::span<std::byte> out, const LogRecord& record, std::uint64_t seed) {
  CORACLE_CHECK(record.data.size() <= std::numeric_limits<std::uint32_t>::max(),
                "an entry must be smaller than 4 GiB");
  const std::span<std::byte> bytes = out.first(record_bytes(record.data.size()));
  std::ranges::fill(bytes.last(kRecordAlignment), std::byte{0});
  put_little_endian(bytes, kZero16, std::uint16_t{0});
  put_little_endian(bytes, kDataBytes, static_cast<std::uint32_t>(record.data.size()));
  put_little_endian(bytes, kKind, static_cast<std::uint8_t>(record.kind));
  put_little_endian(bytes, kEntryKind, static_cast<std::uint8_t>(record.entry_kind));
  put_little_endian(bytes, kBatchOffset, record.batch_offset);
  put_little_endian(bytes, kUncommitted, uncommitted(record));
  put_little_endian(bytes, kChange, record.change);
  put_little_endian(bytes, kTerm, record.position.term);
  put_little_endian(bytes, kIndex, record.position.index);
  put_little_endian(bytes, kLogTime, static_cast<std::uint64_t>(record.log_time));
  put_little_endian(bytes, kHardState, record.hard_state);
  bytes_detail::copy_bytes(record.data, bytes.data() + kRecordHeaderBytes);
  put_little_endian(bytes, kChecksum, checksum_of(bytes, seed));
}

std::size_t claimed_bytes(std::span<const std::byte> header) {
  return record_bytes(get_little_endian<std::uint32_t>(header, kDataBytes));
}

// Cheap checks come first: a search for records calls this at each multiple of 8.
std::optional<LogRecord> read_record(std::span<const std::byte> bytes, std::uint64_t seed) {
  if (bytes.size() < kRecordHeaderBytes) return std::nullopt;
  const auto kind = get_little_endian<std::uint8_t>(bytes, kKind);
  const auto entry_kind = get_little_endian<std::uint8_t>(bytes, kEntryKind);
  if (!is_kind(kind, entry_kind)) return std::nullopt;
  if (get_little_endian<std::uint16_t>(bytes, kZero16) != 0) return std::nullopt;
  const auto behind = get_little_endian<std::uint32_t>(bytes, kUncommitted);
  const bool is_entry = kind == static_cast<std::uint8_t>(RecordKind::entry);
  if (behind > 0 && (!is_entry || behind >= get_little_endian<std::uint64_t>(bytes, kIndex))) {
    return std::nullopt;
  }
  const std::size_t data_bytes = get_little_endian<std::uint32_t>(bytes, kDataBytes);
  if (claimed_bytes(bytes) > bytes.size()) return std::nullopt;
  const auto whole = bytes.first(claimed_bytes(bytes));
  if (get_little_endian<std::uint64_t>(whole, kChecksum) != checksum_of(whole, seed)) {
    return std::nullopt;
  }
  const auto index = get_little_endian<std::uint64_t>(whole, kIndex);
  return LogRecord{
      .kind = static_cast<RecordKind>(kind),
      .change = get_little_endian<std::uint64_t>(whole, kChange),
      .batch_offset = get_little_endian<std::uint32_t>(whole, kBatchOffset),
      .position = {.term = get_little_endian<std::uint64_t>(whole, kTerm), .index = index},
      .entry_kind = static_cast<EntryKind>(entry_kind),
      .log_time = static_cast<std::int64_t>(get_little_endian<std::uint64_t>(whole, kLogTime)),
      .hard_state = get_little_endian<std::uint64_t>(whole, kHardState),
      .committed = behind == 0 ? 0 : index - behind,
      .data = whole.subspan(kRecordHeaderBytes, data_bytes)};
}

bool is_later_record(std::span<const std::byte> bytes, std::uint64_t seed) {
  if (bytes.size() < kRecordHeaderBytes || claimed_bytes(bytes) > bytes.size()) return false;
  if (get_little_endian<std::uint8_t>(bytes, kKind) == 0) return false;  // unused space
  const auto whole = bytes.first(claimed_bytes(bytes));
  return get_little_endian<std::uint64_t>(whole, kChecksum) == checksum_of(whole, seed) &&
         !read_record(bytes, seed);
}

bool has_sound_header(std::span<const std::byte> rest, std::size_t offset) {
  return is_kind(get_little_endian<std::uint8_t>(rest, kKind),
                 get_little_endian<std::uint8_t>(rest, kEntryKind)) &&
         get_little_endian<std::uint16_t>(rest, kZero16) == 0 &&
         get_little_endian<std::uint32_t>(rest, kBatchOffset) <= offset &&
         claimed_bytes(rest) <= rest.size();
}

std::size_t claimed_bytes_unpadded(std::span<const std::byte> header) {
  return kRecordHeaderBytes + get_little_endian<std::uint32_t>(header, kDataBytes);
}

bool cure_flipped_bit(std::span<std::byte> bytes, std::uint64_t seed) {
  constexpr std::size_t kHashedMax = std::size_t{1} << 31U;  // a fraction of a second
  if (bytes.size() < kRecordHeaderBytes) return false;
  const std::size_t end =
      std::min(std::max(claimed_bytes(bytes), kRecordHeaderBytes), bytes.size());
  std::size_t hashed = 0;
  for (std::size_t at = 0; at < end && hashed < kHashedMax; ++at) {
    for (unsigned bit = 0; bit < 8; ++bit) {
      const std::byte flipped = std::byte{1} << bit;
      bytes[at] ^= flipped;
      if (read_record(bytes, seed)) return true;
      bytes[at] ^= flipped;
      hashed += end;
    }
  }
  return false;
}

}  // namespace coracle::raft
