// A snapshot in memory.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include <coracle/raft/snapshot.h>

namespace coracle::raft {

class MemoryBlocks final : public SnapshotSink, public SnapshotSource {
 public:
  Task<> write_block(std::span<const std::byte> block, bool /*is_last*/) override {
    blocks.emplace_back(block.begin(), block.end());
    co_return;
  }
  Task<bool> read_block(std::vector<std::byte>& out) override {
    if (next_ == blocks.size()) co_return false;
    out.insert(out.end(), blocks[next_].begin(), blocks[next_].end());
    ++next_;
    co_return true;
  }

  std::vector<std::vector<std::byte>> blocks;

 private:
  std::size_t next_ = 0;
};

}  // namespace coracle::raft
