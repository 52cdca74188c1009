// The format of the records of a log segment. Pure functions over bytes; log_segment.h describes
// the whole file.
//
// Record (little endian; begins at a multiple of 8 in its file):
//    0  u64  XXH3 of the rest of the record, with the segment's seed
//    8  u32  bytes of data
//   12  u8   kind: 1 entry, 2 truncation, 3 beginning, 4 installation (0: unused space)
//   13  u8   kind of the entry (messages.h), 0 in other records
//   14  u16  0
//   16  u32  where its batch begins in the file
//   20  u32  of an entry: how many entries before it, itself included, were not known to be
//            committed when it was written; 0 if that is not known, and in other records (D11)
//   24  u64  change number
//   32  u64  term   of the entry; of a truncation: of the last entry that stays; of a beginning:
//                   of the position right before the first entry. An installation is a beginning
//                   that also removes all entries after it
//   40  u64  index  likewise
//   48  i64  log time of the entry; of a beginning: the latest of any entry so far
//   56  u64  number of the last change of term or vote before it, 0 for none
//   64  data (of a beginning: the configuration, see membership.h), and zeros up to a multiple of 8
//
// A batch is written at once, and synced before anything else is written. So a complete record
// proves that everything before its batch was durable.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <coracle/raft/log/messages.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

enum class RecordKind : std::uint8_t {
  entry = 1,
  truncation = 2,
  beginning = 3,
  installation = 4,
};

inline constexpr std::size_t kRecordHeaderBytes = 64;
inline constexpr std::size_t kRecordAlignment = 8;

// A decoded record. Its data is a view of the bytes that it was read from.
struct LogRecord {
  RecordKind kind = RecordKind::entry;
  ChangeNumber change = 0;
  std::uint32_t batch_offset = 0;
  LogPosition position{};
  EntryKind entry_kind = EntryKind::no_op;
  std::int64_t log_time = 0;
  ChangeNumber hard_state = 0;  // the last change of term or vote before it
  LogIndex committed = 0;       // the last entry that was known to be committed; 0 if unknown
  std::span<const std::byte> data{};
};

// Returns    the size of a record with this much data.
[[nodiscard]] constexpr std::size_t record_bytes(std::size_t data_bytes) {
  const std::size_t bytes = kRecordHeaderBytes + data_bytes;
  return (bytes + kRecordAlignment - 1) / kRecordAlignment * kRecordAlignment;
}

// Appends the record.
//   Requires   data of less than 4 GiB; out.size() a multiple of 8.
void append_record(std::vector<std::byte>& out, const LogRecord& record, std::uint64_t seed);
// The same at the beginning of memory that has room for it.
void write_record(std::span<std::byte> out, const LogRecord& record, std::uint64_t seed);

// Returns    the size of the record that begins here, according to its header, which may be
// damaged.
//   Requires   at least kRecordHeaderBytes.
[[nodiscard]] std::size_t claimed_bytes(std::span<const std::byte> header);

// Reads the record at the beginning of `bytes`.
//   Returns    the record, whose data is a view of `bytes`; nothing if there is no complete record.
[[nodiscard]] std::optional<LogRecord> read_record(std::span<const std::byte> bytes,
                                                   std::uint64_t seed);

// Returns    whether a complete record begins here that read_record() does not know: a program of a
//            later release wrote it, and it must never be mistaken for a torn write. (U5)
[[nodiscard]] bool is_later_record(std::span<const std::byte> bytes, std::uint64_t seed);

// Returns    whether this could be the header of a record at this offset of a segment, whatever its
//            checksum says.
//   Requires   at least kRecordHeaderBytes: the rest of the segment.
[[nodiscard]] bool has_sound_header(std::span<const std::byte> rest, std::size_t offset);
// Returns    the size of that record without the zeros that align the next one.
[[nodiscard]] std::size_t claimed_bytes_unpadded(std::span<const std::byte> header);

// Tries to repair the record that begins here by flipping one bit. If that gives a valid record, it
// was written and damaged later; a torn write differs in more bits. Records of up to 16 KiB are
// checked completely, larger ones only at the beginning.
//   Returns    whether the record was repaired; if not, `bytes` is unchanged.
[[nodiscard]] bool cure_flipped_bit(std::span<std::byte> bytes, std::uint64_t seed);

}  // namespace coracle::raft
