// An ordered map for millions of short pairs. They lie one after the other in blocks, without an
// allocation of their own, so a snapshot writes the blocks as they are. (A StateTable hands out
// references to strings, for which it takes four times the memory.)
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coracle::raft {

// A change copies at most 4 KiB besides its own pair: a larger pair has a block to itself.
class PackedMap {
 public:
  struct Pair {
    std::string_view key;
    std::string_view value;
  };
  // Each pair is the sizes of its key and value, as 4 bytes in little endian each, and then both.
  using Blocks = std::vector<std::shared_ptr<const std::string>>;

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
  // A key, and its first 8 bytes as a number, which mostly decides without a look at other memory.
  template <class Text>
  struct Headed {
    explicit Headed(std::string_view key);
    std::uint64_t head;
    Text text;
  };
  struct IsBefore {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const Headed<A>& a, const Headed<B>& b) const;
  };
  // By a key that is not after any of the block's, and after all keys of the blocks before.
  using Index = std::map<Headed<std::string>, std::shared_ptr<Block>, IsBefore>;

  struct Place {
    Index::iterator block;  // the end, if the key is before all blocks
    std::size_t pair = 0;
    bool found = false;
  };

  // Returns    where the key is, or where it belongs.
  [[nodiscard]] Place place_of(std::string_view key);
  void erase_at(const Place& place);
  void merge_if_sparse(Index::iterator block);
  [[nodiscard]] static Block& own(Index::iterator block);
  [[nodiscard]] Place make_room(Place place, std::string_view key, std::size_t bytes);
  [[nodiscard]] Index::iterator begin_at(Index::iterator block, std::string_view key);

  Index blocks_;  // none is empty
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace coracle::raft
