// Checks and decodes a snapshot file (snapshot_file.h) that arrives in pieces of any size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/disk/snapshot_file.h>

namespace coracle::raft {

class SnapshotDecoder {
 public:
  // `name` is for errors.
  explicit SnapshotDecoder(std::string name) : name_(std::move(name)) {}

  // Appends the data of each block that `piece` completes to `out`, unless that is null.
  //   Throws     Error like SnapshotFileReader, and if anything follows the last block (EBADMSG).
  void add(std::span<const std::byte> piece, std::vector<std::byte>* out = nullptr);
  // To be called after the last piece.
  //   Throws     Error if the last block is missing (EBADMSG).
  void finish() const;

  // Returns    nothing until it has arrived.
  [[nodiscard]] const std::optional<SnapshotHeader>& header() const { return header_; }

 private:
  // Returns    the size of the header or block that `bytes` begin with; 0 if it is incomplete.
  std::size_t take(std::span<const std::byte> bytes, std::vector<std::byte>* out);

  std::string name_;
  std::optional<SnapshotHeader> header_;
  std::vector<std::byte> pending_;
  std::uint64_t offset_ = 0;  // of `pending_`
  std::uint64_t blocks_ = 0;
  bool is_over_ = false;
};

}  // namespace coracle::raft
