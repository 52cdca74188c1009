// The B+ tree of a StateTable, without its types: the table compares keys, and the tree is told
// places. Internal to state_table.h.
//
// Copies of a tree share nodes and cells, which count their owners. Only a sole owner changes one,
// so a change first copies what is shared on its way from the root. Each pair has a cell of its
// own, which never moves.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft::table_detail {

class Cell {
 public:
  // A leaf owns its cells. An iterator only pins one, to keep its key.
  enum Claim : std::uint64_t { owner = 1, pin = std::uint64_t{1} << 32U };

  Cell() = default;  // with one owner
  Cell(const Cell&) = delete;
  Cell& operator=(const Cell&) = delete;
  virtual ~Cell() = default;
  [[nodiscard]] virtual Cell* copy() const = 0;

  void retain(Claim claim) { claims_.fetch_add(claim, std::memory_order_relaxed); }
  void release(Claim claim);
  [[nodiscard]] bool is_shared() const {
    return claims_.load(std::memory_order_acquire) % pin > owner;
  }

 private:
  std::atomic<std::uint64_t> claims_ = owner;
};

// An index for each level, with that of the leaf in the lowest bits.
using Path = std::uint64_t;
inline constexpr Path kEnd = ~Path{0};
inline constexpr unsigned kLevelBits = 5;
inline constexpr unsigned kEntriesMax = (1U << kLevelBits) - 1;

[[nodiscard]] constexpr unsigned index_in(Path path, unsigned level) {
  return static_cast<unsigned>(path >> (level * kLevelBits)) & kEntriesMax;
}

struct TreeNode {
  std::atomic<std::uint32_t> owners = 1;
  std::uint16_t level = 0;  // of a leaf
  std::uint16_t count = 0;
  std::array<Cell*, kEntriesMax> cells{};  // a Branch borrows the last cell of each child
};

struct Branch : TreeNode {
  std::array<TreeNode*, kEntriesMax> children{};
};

struct Place {
  Path path = kEnd;
  Cell* cell = nullptr;
};

// A function that throws leaves the same cells in the same order.
class Tree {
 public:
  Tree() = default;
  Tree(const Tree& other) noexcept;
  Tree(Tree&& other) noexcept { swap(other); }
  Tree& operator=(Tree other) noexcept {
    swap(other);
    return *this;
  }
  ~Tree();
  void swap(Tree& other) noexcept;

  [[nodiscard]] std::size_t size() const { return size_; }
  // Paths stay valid while this number is the same.
  [[nodiscard]] std::uint64_t layout() const { return layout_; }
  [[nodiscard]] Place first() const { return root_ == nullptr ? Place() : Place{0, at(0)}; }
  [[nodiscard]] Place after(Path path) const;
  [[nodiscard]] Place before(Path path) const;
  [[nodiscard]] Cell* at(Path path) const;
  [[nodiscard]] const Cell* last() const {
    return root_ == nullptr ? nullptr : root_->cells[root_->count - 1U];
  }

  // Returns    the first cell for which `is_before` is false.
  template <class IsBefore>
  [[nodiscard]] Place search(IsBefore is_before) const {
    if (root_ == nullptr || is_before(last())) return {};
    Path path = 0;
    for (const TreeNode* node = root_;;) {
      unsigned low = 0;
      for (unsigned high = node->count - 1U; low < high;) {
        const unsigned middle = (low + high) / 2;
        __builtin_prefetch(node->cells[(low + middle) / 2]);  // one of these two is compared next
        __builtin_prefetch(node->cells[(middle + 1 + high) / 2]);
        is_before(node->cells[middle]) ? low = middle + 1 : high = middle;
      }
      path = path << kLevelBits | low;
      if (node->level == 0) return {path, node->cells[low]};
      node = static_cast<const Branch*>(node)->children[low];
    }
  }

  // Returns    that cell, which no other tree shares now.
  [[nodiscard]] Cell* own(Path path);
  // Puts a new cell before `path`. Takes it over, even if it throws.
  Place insert(Path path, Cell* cell);
  void erase(Path path);

 private:
  TreeNode* root_ = nullptr;  // no node is empty
  std::size_t size_ = 0;
  std::uint64_t layout_ = 0;
};

// While it lives, it keeps the cells that Tree::own() replaces on this thread. A const reference to
// one would otherwise dangle as soon as another thread frees the image that shares it.
class ReplacedCells {
 public:
  ReplacedCells();
  ReplacedCells(const ReplacedCells&) = delete;
  ReplacedCells& operator=(const ReplacedCells&) = delete;
  ~ReplacedCells();

  static void keep(Cell* cell);

 private:
  ReplacedCells* outer_;
  std::vector<Cell*> cells_;
};

}  // namespace coracle::raft::table_detail
