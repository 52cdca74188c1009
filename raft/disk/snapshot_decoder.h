// Checks and decodes a snapshot file (snapshot_file.h) that arrives in pieces of any size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/disk/snapshot_file.h>

namespace coracle::raft {

class SnapshotDecoder {
 public:
  // `name` is for errors.
  explicit SnapshotDecoder(std::string name);
  SnapshotDecoder(SnapshotDecoder&& other) noexcept;
  ~SnapshotDecoder();

  // Appends the data in `piece` to `out`, unless that is null. It keeps none of it, so a damaged
  // length costs no memory.
  //   Throws     Error like SnapshotFileReader, and if anything follows the last block (EBADMSG).
  void add(std::span<const std::byte> piece, std::vector<std::byte>* out = nullptr);
  // To be called after the last piece.
  //   Throws     Error if the last block is missing (EBADMSG).
  void finish() const;

  // Returns    nothing until it has arrived.
  [[nodiscard]] const std::optional<SnapshotHeader>& header() const { return header_; }
  // Returns    how many of the last bytes of data belong to a block that is not checked yet.
  [[nodiscard]] std::uint64_t unchecked_bytes() const;

 private:
  struct Block;

  // Returns    whether `head_` has so many bytes, after it has taken those that it lacks.
  bool fill_head(std::span<const std::byte>& piece, std::size_t bytes);
  void take_data(std::span<const std::byte>& piece, std::vector<std::byte>* out);

  std::string name_;
  std::optional<SnapshotHeader> header_;
  std::vector<std::byte> head_;   // of the file or of a block, while it is incomplete
  std::unique_ptr<Block> block_;  // whose data is arriving
  std::uint64_t offset_ = 0;      // of that header or block
  std::uint64_t blocks_ = 0;
  bool is_over_ = false;
};

}  // namespace coracle::raft
