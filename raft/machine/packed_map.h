// An ordered map for millions of short pairs. They lie one after the other in blocks, without an
// allocation of their own, so a snapshot writes the blocks as they are. (A StateTable hands out
// references to strings, for which it takes four times the memory.)
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft {

// A change copies at most 4 KiB besides its own pair: a larger pair has a block to itself.
class PackedMap {
 public:
  PackedMap() = default;
  // The source is only fit to be replaced.
  PackedMap(PackedMap&&) = default;
  PackedMap& operator=(PackedMap&&) = default;

  struct Pair {
    std::string_view key;
    std::string_view value;
  };
  // Each pair is the sizes of its key and value, as 4 bytes in little endian each, and then both.
  using Blocks = std::vector<std::shared_ptr<const std::string>>;
  static constexpr std::size_t kPairBytes = 8;  // besides the key and the value

  [[nodiscard]] std::size_t size() const { return size_; }
  // Returns    the size of all blocks().
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Returns    the pair with the smallest key. Valid until the map changes.
  [[nodiscard]] std::optional<Pair> first() const;
  // Returns    the value of a key. Valid until the map changes.
  [[nodiscard]] std::optional<std::string_view> find(std::string_view key);
  // Calls `goes_on` with the pairs in order, until it returns false.
  void visit(const std::function<bool(const Pair&)>& goes_on) const;
  // Returns    how many keys are smaller than `key`, up to `count_max`.
  [[nodiscard]] std::size_t count_before(std::string_view key, std::size_t count_max) const;

  // Returns    the value that the key had.
  //   Requires   arguments that do not point into this map; less than 4 GiB.
  std::optional<std::string> put(std::string_view key, std::string_view value);
  [[nodiscard]] std::optional<std::string> take(std::string_view key);
  void erase(std::string_view key) { erase_at(place_of(key)); }

  // Returns    all pairs, in order. Later changes of the map do not affect them.
  [[nodiscard]] Blocks blocks() const;
  // Removes the first pair from the rest of a block.
  //   Returns    nothing if that pair is incomplete.
  [[nodiscard]] static std::optional<Pair> parse(std::string_view& rest);
  // Returns    the first 8 bytes, or all and then zeros, as a number that sorts as they do.
  [[nodiscard]] static std::uint64_t head_of(std::string_view key);

 private:
  struct Block;
  // With a key that is not after any of the block's, and after all keys of the blocks before.
  using Index = std::list<std::pair<std::string, std::shared_ptr<Block>>>;
  // To search these is much quicker than to search a tree, whose nodes lie all over the memory.
  struct Bound {
    std::array<std::uint64_t, 2> head;  // the first 16 bytes of that key
    Index::iterator block;
  };
  // A few hundred bounds in a row, so that to add or remove one moves few others.
  using Shelf = std::vector<Bound>;
  struct BoundPlace {
    std::vector<Shelf>::iterator shelf;  // the end, if there is no such bound
    Shelf::iterator bound{};
  };

  struct Place {
    Index::iterator block;  // the end, if the key is before all blocks
    std::size_t pair = 0;
    bool found = false;
  };

  // Returns    the bound of the last block that does not begin after the key.
  [[nodiscard]] BoundPlace bound_of(std::string_view key);
  Index::iterator add_block(std::string_view key, std::shared_ptr<Block> pairs);
  void remove_block(Index::iterator block);
  // Returns    where the key is, or where it belongs.
  [[nodiscard]] Place place_of(std::string_view key);
  void erase_at(const Place& place);
  void merge_if_sparse(Index::iterator block);
  [[nodiscard]] static Block& own(Index::iterator block);
  [[nodiscard]] Place make_room(Place place, std::string_view key, std::size_t bytes);
  [[nodiscard]] Index::iterator begin_at(Index::iterator block, std::string_view key);

  Index blocks_;                // none is empty
  std::vector<Shelf> shelves_;  // none is empty
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace coracle::raft
