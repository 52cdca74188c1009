// One file of the log: its header, and the records that a crash or damage has left. Pure functions
// over the bytes of the file.
//
// A segment has a header block of 4,096 bytes, then consecutive records (log_record.h), then zeros
// up to its size, which is reserved when it is made.
//
// Header (little endian, 8 bytes each; zeros up to the checksum):
//    0  magic "CORACLEL"        24  directory (of the incarnation, see Identity)
//    8  format                  32  number    (without gaps; the first ones may have been deleted)
//   16  server                  40  size      (bytes of the file)
//                               48  release   (that a program must know to read it; release.h)
//                             4088  XXH3 of all bytes before
// Segments of earlier releases are read as they are. Format 1 is in release_0_0.h. Format 2 had no
// installations. Format 3 does not name a release. Formats 4 to 7 differ only in the release that
// they name, 2 to 5. A cluster writes the format of its release, so that the program of that
// release can go on here. Later formats name their release at the same place.
//
// Torn writes and damage (D4). The records end at the first place without a complete record. If
// only zeros follow, that is the end of the log. If not, either a crash interrupted a write, of
// which any sectors may have reached the disk; or the disk has lost data. Two things prove damage,
// and then the log is refused. One is a complete record whose batch begins after the place, which
// had then been synced. The other is a record of which no part is missing: a write replaces zeros,
// so a torn one leaves zeros. Anything else was never acknowledged, and is erased.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include <coracle/raft/disk/log_record.h>
#include <coracle/raft/release.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

inline constexpr std::size_t kSegmentHeaderBytes = 4096;
inline constexpr std::uint64_t kLogFormat = 7;
inline constexpr std::uint64_t kFirstLogFormat = 1;
inline constexpr std::uint64_t kOldestWrittenLogFormat = 3;
inline constexpr std::uint64_t kFormatWithCommits = 4;  // the first whose entries name them (D11)

struct SegmentHeader {
  ServerId server = kNobody;
  std::uint64_t directory = 0;
  std::uint64_t number = 0;
  std::uint64_t size = 0;  // bytes
  std::uint64_t format = kLogFormat;
  ClusterId cluster = 0;  // only in format 1

  static auto fields(auto& self) {
    return std::tie(self.server, self.directory, self.number, self.size, self.format, self.cluster);
  }
  friend bool operator==(const SegmentHeader&, const SegmentHeader&) = default;

  // Returns    the seed for the checksums of its records, so that records of other segments are
  //            invalid here.
  [[nodiscard]] std::uint64_t seed() const;
};

// Returns    the first block of the file.
[[nodiscard]] std::vector<std::byte> segment_header_block(const SegmentHeader& header);

// Reads a file's header.
//   Returns    the header; or nothing, and then `why` says "the header (bytes 0 to 4095) is
//              damaged", say, or "the file has 100 bytes instead of 16777216".
[[nodiscard]] std::optional<SegmentHeader> read_segment_header(std::span<const std::byte> file,
                                                               std::string& why);

// What follows the last complete record.
struct SegmentTail {
  std::size_t end = kSegmentHeaderBytes;  // where the records end
  std::size_t used_end = 0;               // after the last byte that is not 0; `end` if not torn
  // A complete record whose batch begins after `end`: it proves that data at `end` is lost.
  std::optional<std::size_t> survivor;
  bool is_garbled = false;  // no interrupted write leaves what is at `end`
  bool is_later = false;    // at `end` is a record of a later release: undamaged, but unknown

  [[nodiscard]] bool torn() const { return used_end > end; }
};

// Walks over the complete records of a segment, in order. Calls `visit`, unless it is empty, with
// each record and its offset.
//   Returns    what follows the last of them.
//   Requires   the file that `header` was read from.
SegmentTail scan_segment(std::span<const std::byte> file, const SegmentHeader& header,
                         const std::function<void(const LogRecord&, std::size_t)>& visit);

// Returns    the name of a segment's file: `000000000000001.log`.
[[nodiscard]] std::string segment_name(std::uint64_t number);
// Returns    the number; nothing for any other name.
[[nodiscard]] std::optional<std::uint64_t> segment_number(std::string_view name);

}  // namespace coracle::raft
