// One snapshot as a file, which is complete by itself: it can be copied to another server.
//
// Header (little endian, 8 bytes each; zeros up to the checksum):
//    0  magic "CORACLES"        24  cluster    40  index   (of the last entry that it includes)
//    8  format, 1 or 2          32  term       48  log time (the latest of any entry so far)
//   16  id (a random number)                 4088  XXH3 of all bytes before
// Format 2 is for all releases except kUnnamedRelease (release.h): 56 has the number of the
// release, and 64 its behaviour. Later formats have the number at the same place.
//
// Then blocks, each with:
//    0  u64  XXH3 of the rest of the block, with a seed made of the id and the block's number
//    8  u32  bytes of data
//   12  u32  1 in the last block, else 0
//   16  data
// The data of all blocks is one sequence of records (snapshot.h): the configuration, the sessions
// and the timers (applier.h), and then those of the state machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/release.h>
#include <coracle/raft/snapshot.h>
#include <coracle/raft/snapshot_info.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

inline constexpr std::size_t kSnapshotHeaderBytes = 4096;
inline constexpr std::uint64_t kSnapshotFormat = 2;
// Readers hold no more of a block in memory before they know that its length is right.
inline constexpr std::size_t kUncheckedBytesMax = std::size_t{4} << 20;

// The parts of a file: its header, and the block with this number, counted from 0.
[[nodiscard]] std::vector<std::byte> snapshot_header_block(const SnapshotHeader& header);
void frame_snapshot_block(std::span<const std::byte> block, bool is_last, std::uint64_t id,
                          std::uint64_t number, std::vector<std::byte>& out);

// Removes the first record from a block that a SnapshotWriter has made, and returns it.
[[nodiscard]] std::span<const std::byte> take_record(std::span<const std::byte>& block);

// Writes a new file in small synced pieces. After each it pauses for three times as long as the
// piece took, so that most of the disk's time is left for the log.
class SnapshotFileWriter final : public SnapshotSink {
 public:
  // Makes the file, or replaces it.
  [[nodiscard]] static Task<SnapshotFileWriter> make(std::string path, SnapshotHeader header);

  [[nodiscard]] Task<> write_block(std::span<const std::byte> block, bool is_last) override;

  // Returns    how large the file is.
  [[nodiscard]] std::uint64_t bytes() const { return offset_; }

 private:
  SnapshotFileWriter(File file, std::uint64_t id) : file_(std::move(file)), id_(id) {}

  File file_;
  std::uint64_t id_;
  std::uint64_t blocks_ = 0;
  std::uint64_t offset_ = kSnapshotHeaderBytes;
  std::vector<std::byte> buffer_;
};

// Reads it, and checks each block.
class SnapshotFileReader final : public SnapshotSource {
 public:
  //   Throws     Error when the disk fails, the header is damaged (EBADMSG), or the file has
  //              another format (ENOTSUP).
  [[nodiscard]] static Task<SnapshotFileReader> open(std::string path);

  [[nodiscard]] const SnapshotHeader& header() const { return header_; }
  [[nodiscard]] std::uint64_t bytes() const { return size_; }

  //   Throws     Error when the disk fails, or when the block is damaged or missing (EBADMSG), with
  //              its place: `read data/x.snapshot (byte 4096 is not a valid block)`.
  [[nodiscard]] Task<bool> read_block(std::vector<std::byte>& out) override;

 private:
  SnapshotFileReader(File file, SnapshotHeader header, std::uint64_t size)
      : file_(std::move(file)), header_(header), size_(size) {}

  // Returns    whether the block whose header is in `block_` is undamaged. Reads it in pieces.
  [[nodiscard]] Task<bool> is_sound_block();

  File file_;
  SnapshotHeader header_;
  std::uint64_t size_;
  std::uint64_t blocks_ = 0;
  std::uint64_t offset_ = kSnapshotHeaderBytes;
  bool is_over_ = false;
  std::vector<std::byte> block_;  // the last one
};

// Reads a whole file.
//   Returns    an empty text if it is complete and undamaged; else what is wrong with it.
//   Throws     Error when the disk fails.
[[nodiscard]] Task<std::string> find_damage(std::string path);

}  // namespace coracle::raft
