#include <coracle/raft/table/table_tree.h>

#include <algorithm>
#include <memory>

#include <coracle/runtime/check.h>

namespace coracle::raft::table_detail {
namespace {

constexpr unsigned kLevelsMax = 64 / kLevelBits;
// Two neighbors with no more entries become one, which then has room for some more.
constexpr unsigned kMergedEntriesMax = kEntriesMax * 3 / 4;

thread_local ReplacedCells* replaced_cells = nullptr;

// ---- Nodes ----

TreeNode*& child_of(TreeNode* node, unsigned index) {
  return static_cast<Branch*>(node)->children[index];
}

TreeNode* make_node(unsigned level) {
  TreeNode* const node = level == 0 ? new TreeNode() : new Branch();
  node->level = static_cast<std::uint16_t>(level);
  return node;
}

void retain(TreeNode* node) { node->owners.fetch_add(1, std::memory_order_relaxed); }

void release(TreeNode* node) {
  if (node->owners.fetch_sub(1, std::memory_order_acq_rel) > 1) return;
  for (unsigned at = 0; at < node->count; ++at)
    node->level == 0 ? node->cells[at]->release(Cell::owner) : release(child_of(node, at));
  node->level == 0 ? delete node : delete static_cast<Branch*>(node);
}

// These three leave the counts of owners alone.
void copy_entry(TreeNode* from, unsigned index, TreeNode* to, unsigned target) {
  to->cells[target] = from->cells[index];
  if (from->level > 0) child_of(to, target) = child_of(from, index);
}

void open_entry(TreeNode* node, unsigned index) {
  for (unsigned at = node->count++; at > index; --at) copy_entry(node, at - 1, node, at);
}

void close_entry(TreeNode* node, unsigned index) {
  for (--node->count; index < node->count; ++index) copy_entry(node, index + 1, node, index);
}

void note_last_cell(TreeNode* branch, unsigned index) {
  const TreeNode* const child = child_of(branch, index);
  branch->cells[index] = child->cells[child->count - 1U];
}

void share_entries(TreeNode* from, TreeNode* to, unsigned target) {
  for (unsigned at = 0; at < from->count; ++at) {
    open_entry(to, target + at);
    copy_entry(from, at, to, target + at);
    from->level == 0 ? from->cells[at]->retain(Cell::owner) : retain(child_of(from, at));
  }
}

// The node's parent must not be shared.
TreeNode* own_node(TreeNode*& node) {
  if (node->owners.load(std::memory_order_acquire) == 1) return node;
  TreeNode* const copy = make_node(node->level);
  share_entries(node, copy, 0);
  release(std::exchange(node, copy));
  return copy;
}

// ---- Changes below a node that is not shared ----

Cell* own_below(TreeNode* node, Path path) {
  const unsigned index = index_in(path, node->level);
  Cell*& cell = node->cells[index];
  if (node->level > 0) {
    Cell* const own = own_below(own_node(child_of(node, index)), path);
    note_last_cell(node, index);
    return own;
  }
  if (cell->is_shared()) {
    ReplacedCells::keep(cell);
    std::exchange(cell, cell->copy())->release(Cell::owner);
  }
  return cell;
}

void split_child(TreeNode* branch, unsigned index, unsigned kept) {
  TreeNode* const lower = child_of(branch, index);
  TreeNode* const upper = make_node(lower->level);
  for (unsigned at = kept; at < lower->count; ++at) copy_entry(lower, at, upper, upper->count++);
  lower->count = static_cast<std::uint16_t>(kept);
  open_entry(branch, index + 1);
  child_of(branch, index + 1) = upper;
  note_last_cell(branch, index);
  note_last_cell(branch, index + 1);
}

// Full nodes are split on the way down, so each has room for one more entry. Rising keys, as in a
// restore, leave full nodes behind.
Path insert_below(TreeNode* node, Path path, Cell* cell) {
  if (node->level == 0) {
    const unsigned index = path == kEnd ? node->count : index_in(path, 0);
    open_entry(node, index);
    node->cells[index] = cell;
    return index;
  }
  unsigned index = path == kEnd ? node->count - 1U : index_in(path, node->level);
  if (const TreeNode* const child = own_node(child_of(node, index)); child->count == kEntriesMax) {
    const unsigned kept = path == kEnd ? kEntriesMax - 1 : kEntriesMax / 2;
    split_child(node, index, kept);
    if (index_in(path, child->level) >= kept) {
      ++index;
      if (path != kEnd) path -= Path{kept} << (child->level * kLevelBits);
    }
  }
  const Path below = insert_below(child_of(node, index), path, cell);
  note_last_cell(node, index);
  return Path{index} << (node->level * kLevelBits) | below;
}

void drop_child(TreeNode* branch, unsigned index) {
  release(child_of(branch, index));
  close_entry(branch, index);
}

void merge_with_neighbor(TreeNode* branch, unsigned index) {
  TreeNode* const child = child_of(branch, index);
  for (const unsigned other : {index - 1, index + 1}) {
    if (other >= branch->count) continue;
    TreeNode* const neighbor = child_of(branch, other);
    if (unsigned{child->count} + neighbor->count > kMergedEntriesMax) continue;
    share_entries(neighbor, child, other < index ? 0U : child->count);
    note_last_cell(branch, index);
    return drop_child(branch, other);
  }
}

Cell* take_below(TreeNode* node, Path path) {
  const unsigned index = index_in(path, node->level);
  if (node->level == 0) {
    Cell* const cell = node->cells[index];
    close_entry(node, index);
    return cell;
  }
  TreeNode* const child = own_node(child_of(node, index));
  Cell* const cell = take_below(child, path);
  if (child->count == 0) {
    drop_child(node, index);
  } else {
    note_last_cell(node, index);
    if (child->count <= kMergedEntriesMax / 2) merge_with_neighbor(node, index);
  }
  return cell;
}

}  // namespace

void Cell::release(Claim claim) {
  if (claims_.fetch_sub(claim, std::memory_order_acq_rel) == claim) delete this;
}

Tree::Tree(const Tree& other) noexcept : root_(other.root_), size_(other.size_) {
  if (root_ != nullptr) retain(root_);
}

Tree::~Tree() {
  if (root_ != nullptr) release(root_);
}

void Tree::swap(Tree& other) noexcept {
  std::swap(root_, other.root_);
  std::swap(size_, other.size_);
  ++layout_;
  ++other.layout_;
}

Cell* Tree::at(Path path) const {
  TreeNode* node = root_;
  while (node->level > 0) node = child_of(node, index_in(path, node->level));
  return node->cells[index_in(path, 0)];
}

// The lowest level that has a further entry takes it, and those below begin again.
Place Tree::after(Path path) const {
  Path next = kEnd;
  for (TreeNode* node = root_;; node = child_of(node, index_in(path, node->level))) {
    const unsigned shift = node->level * kLevelBits;
    if (const unsigned index = index_in(path, node->level) + 1; index < node->count) {
      next = ((path >> shift) + 1) << shift;
      if (node->level == 0) return {next, node->cells[index]};
    }
    if (node->level == 0) return next == kEnd ? Place() : Place{next, at(next)};
  }
}

// Where the subtraction borrows, it leaves indexes beyond the last entry.
Place Tree::before(Path path) const {
  CORACLE_CHECK(root_ != nullptr && path > 0, "an iterator must not go before a table's beginning");
  Path found = 0;
  for (TreeNode* node = root_;;) {
    const unsigned index = std::min(index_in(path - 1, node->level), node->count - 1U);
    found = found << kLevelBits | index;
    if (node->level == 0) return {found, node->cells[index]};
    node = child_of(node, index);
  }
}

Cell* Tree::own(Path path) { return own_below(own_node(root_), path); }

Place Tree::insert(Path path, Cell* cell) {
  std::unique_ptr<Cell> added(cell);
  ++layout_;
  if (root_ == nullptr) root_ = make_node(0);
  if (root_->count == kEntriesMax) {
    CORACLE_CHECK(root_->level + 1U < kLevelsMax, "a table must fit into memory");
    TreeNode* const above = make_node(root_->level + 1U);
    child_of(above, above->count++) = std::exchange(root_, above);
    note_last_cell(above, 0);
  }
  path = insert_below(own_node(root_), path, cell);
  ++size_;
  return {path, added.release()};
}

void Tree::erase(Path path) {
  Cell* const cell = take_below(own_node(root_), path);
  ++layout_;
  --size_;
  while (root_->level > 0 && root_->count == 1) {
    TreeNode* const only = child_of(root_, 0);
    retain(only);
    release(std::exchange(root_, only));
  }
  if (root_->count == 0) release(std::exchange(root_, nullptr));
  cell->release(Cell::owner);
}

ReplacedCells::ReplacedCells() : outer_(std::exchange(replaced_cells, this)) {}

ReplacedCells::~ReplacedCells() {
  replaced_cells = outer_;
  for (Cell* const cell : cells_) cell->release(Cell::owner);
}

void ReplacedCells::keep(Cell* cell) {
  if (replaced_cells != nullptr) replaced_cells->cells_.emplace_back(cell)->retain(Cell::owner);
}

}  // namespace coracle::raft::table_detail
