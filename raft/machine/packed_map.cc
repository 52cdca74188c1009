#include <coracle/raft/machine/packed_map.h>

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include <coracle/raft/log/little_endian.h>

namespace coracle::raft {
namespace {

constexpr std::size_t kPackedBlockBytes = 4096;
constexpr std::size_t kPairHeadBytes = 8;

std::size_t packed_size(std::string_view key, std::string_view value) {
  return kPairHeadBytes + key.size() + value.size();
}

std::size_t size_field(std::string_view pair, std::size_t offset) {
  return get_little_endian<std::uint32_t>(std::as_bytes(std::span(pair)), offset);
}

std::string_view first_key_of(std::string_view bytes) {
  return {bytes.data() + kPairHeadBytes, size_field(bytes, 0)};
}

PackedMap::Pair first_pair_of(std::string_view bytes) {
  const std::string_view key = first_key_of(bytes);
  return {.key = key, .value = bytes.substr(kPairHeadBytes + key.size(), size_field(bytes, 4))};
}

template <std::unsigned_integral Word>
Word big_endian_at(const char* bytes) {
  const auto word = get_little_endian<Word>(std::as_bytes(std::span(bytes, sizeof(Word))), 0);
  return static_cast<Word>(__builtin_bswap64(word) >> (64 - 8 * sizeof(Word)));
}

[[gnu::always_inline]] inline std::uint64_t number_of_head(std::string_view key) {
  const std::size_t size = key.size();
  if (size >= 8) return big_endian_at<std::uint64_t>(key.data());
  if (size >= 4) {  // two words that overlap
    return std::uint64_t{big_endian_at<std::uint32_t>(key.data())} << 32U |
           std::uint64_t{big_endian_at<std::uint32_t>(key.data() + size - 4)} << (64 - 8 * size);
  }
  std::uint64_t head = 0;
  for (std::size_t i = 0; i < size; ++i)
    head |= std::uint64_t{static_cast<unsigned char>(key[i])} << (56 - 8 * i);
  return head;
}

// `a < b`, without a call of memcmp(), which takes longer than most keys do.
[[gnu::always_inline]] inline bool sorts_before(std::string_view a, std::string_view b) {
  for (;; a.remove_prefix(8), b.remove_prefix(8)) {
    if (number_of_head(a) != number_of_head(b)) return number_of_head(a) < number_of_head(b);
    if (a.size() <= 8 || b.size() <= 8) return a.size() < b.size();
  }
}

std::array<std::uint64_t, 2> long_head_of(std::string_view key) {
  return {number_of_head(key), key.size() > 8 ? number_of_head(key.substr(8)) : 0};
}

}  // namespace

struct PackedMap::Block {
  std::string bytes;
  std::vector<std::uint32_t> offsets;  // of each pair

  [[nodiscard]] std::size_t size() const { return offsets.size(); }
  [[nodiscard]] bool fits(std::size_t more) const {
    return bytes.size() + more <= kPackedBlockBytes;
  }
  [[nodiscard]] std::uint32_t offset_of(std::size_t pair) const {
    return pair < size() ? offsets[pair] : static_cast<std::uint32_t>(bytes.size());
  }
  [[nodiscard]] Pair at(std::size_t pair) const {
    return first_pair_of(std::string_view(bytes).substr(offsets[pair]));
  }
  // A binary search would wait for one cache miss after the other.
  [[gnu::always_inline]] void prefetch() const {
    constexpr std::size_t kCacheLine = 64;
    for (std::size_t pair = 0; pair < size(); pair += kCacheLine / sizeof(std::uint32_t))
      __builtin_prefetch(&offsets[pair]);
    for (std::size_t at = 0; at < std::min(bytes.size(), kPackedBlockBytes); at += kCacheLine)
      __builtin_prefetch(&bytes[at]);
  }
  [[nodiscard]] std::size_t count_before(std::string_view key) const {
    const auto is_before = [&](std::uint32_t offset) {
      return sorts_before(first_key_of({bytes.data() + offset, bytes.size() - offset}), key);
    };
    return static_cast<std::size_t>(std::ranges::partition_point(offsets, is_before) -
                                    offsets.begin());
  }

  // By itself, the string would double its capacity beyond the size of a block.
  void reserve(std::size_t needed) {
    if (needed <= bytes.capacity()) return;
    std::string larger;
    larger.reserve(std::max(needed, std::min(2 * bytes.capacity(), kPackedBlockBytes)));
    bytes.swap(larger.append(bytes));
  }
  void insert(std::size_t pair, const Pair& added) {
    const std::uint32_t offset = offset_of(pair);
    const auto length = static_cast<std::uint32_t>(packed_size(added.key, added.value));
    reserve(bytes.size() + length);
    bytes.insert(offset, length, '\0');
    for (std::uint32_t& later : std::span(offsets).subspan(pair)) later += length;
    offsets.insert(offsets.begin() + static_cast<std::ptrdiff_t>(pair), offset);
    overwrite(pair, added);
  }
  void append(const Block& later) {
    reserve(bytes.size() + later.bytes.size());
    const std::uint32_t end = offset_of(size());
    for (const std::uint32_t offset : later.offsets) offsets.push_back(end + offset);
    bytes += later.bytes;
  }
  void overwrite(std::size_t pair, const Pair& with) {
    const std::span<char> out = std::span(bytes).subspan(offsets[pair]);
    put_little_endian(std::as_writable_bytes(out), 0, static_cast<std::uint32_t>(with.key.size()));
    put_little_endian(std::as_writable_bytes(out), 4,
                      static_cast<std::uint32_t>(with.value.size()));
    with.key.copy(out.data() + kPairHeadBytes, with.key.size());
    with.value.copy(out.data() + kPairHeadBytes + with.key.size(), with.value.size());
  }
  void erase(std::size_t first, std::size_t end) {
    const std::uint32_t length = offset_of(end) - offset_of(first);
    bytes.erase(offset_of(first), length);
    for (std::uint32_t& later : std::span(offsets).subspan(end)) later -= length;
    offsets.erase(offsets.begin() + static_cast<std::ptrdiff_t>(first),
                  offsets.begin() + static_cast<std::ptrdiff_t>(end));
    if (bytes.size() > bytes.capacity() / 3) return;
    bytes.shrink_to_fit();
    offsets.shrink_to_fit();
  }
};

// ---- Reading ----

std::uint64_t PackedMap::head_of(std::string_view key) { return number_of_head(key); }

std::optional<PackedMap::Pair> PackedMap::first() const {
  if (blocks_.empty()) return std::nullopt;
  return blocks_.begin()->second->at(0);
}

std::optional<std::string_view> PackedMap::find(std::string_view key) {
  const Place place = place_of(key);
  if (!place.found) return std::nullopt;
  return place.block->second->at(place.pair).value;
}

std::size_t PackedMap::count_before(std::string_view key, std::size_t count_max) const {
  std::size_t count = 0;
  for (const auto& [begin, block] : blocks_) {
    if (count >= count_max || begin >= key) break;
    count += block->count_before(key);
  }
  return std::min(count, count_max);
}

void PackedMap::visit(const std::function<bool(const Pair&)>& goes_on) const {
  for (const auto& [begin, block] : blocks_) {
    for (std::size_t pair = 0; pair < block->size(); ++pair) {
      if (!goes_on(block->at(pair))) return;
    }
  }
}

PackedMap::Blocks PackedMap::blocks() const {
  Blocks all;
  all.reserve(blocks_.size());
  for (const auto& [begin, block] : blocks_) all.emplace_back(block, &block->bytes);
  return all;
}

std::optional<PackedMap::Pair> PackedMap::parse(std::string_view& rest) {
  if (rest.size() < kPairHeadBytes) return std::nullopt;
  const std::uint64_t size = std::uint64_t{size_field(rest, 0)} + size_field(rest, 4);
  if (rest.size() - kPairHeadBytes < size) return std::nullopt;
  const Pair pair = first_pair_of(rest);
  rest.remove_prefix(packed_size(pair.key, pair.value));
  return pair;
}

PackedMap::BoundPlace PackedMap::bound_of(std::string_view key) {
  const auto head = long_head_of(key);
  const auto is_not_after = [&](const Bound& bound) {
    if (bound.head[0] != head[0]) return bound.head[0] < head[0];
    if (bound.head[1] != head[1]) return bound.head[1] < head[1];
    return !sorts_before(key, bound.block->first);
  };
  if (!shelves_.empty() && is_not_after(shelves_.back().back()))  // as times are
    return {.shelf = std::prev(shelves_.end()), .bound = std::prev(shelves_.back().end())};
  const auto next = std::ranges::partition_point(
      shelves_, [&](const Shelf& shelf) { return is_not_after(shelf.front()); });
  if (next == shelves_.begin()) return {.shelf = shelves_.end()};
  const auto shelf = std::prev(next);
  return {.shelf = shelf, .bound = std::prev(std::ranges::partition_point(*shelf, is_not_after))};
}

PackedMap::Place PackedMap::place_of(std::string_view key) {
  const auto [shelf, bound] = bound_of(key);
  if (shelf == shelves_.end()) return {.block = blocks_.end()};
  const auto block = bound->block;
  // Timers come at the end and go at the beginning, so both are in the cache.
  if (block != blocks_.begin() && std::next(block) != blocks_.end()) block->second->prefetch();
  const Block& pairs = *block->second;
  if (sorts_before(pairs.at(pairs.size() - 1).key, key))
    return {.block = block, .pair = pairs.size()};
  const std::size_t pair = pairs.count_before(key);
  return {.block = block, .pair = pair, .found = pairs.at(pair).key == key};
}

// ---- Changes ----

std::optional<std::string> PackedMap::put(std::string_view key, std::string_view value) {
  const Pair pair{.key = key, .value = value};
  Place place = place_of(key);
  std::optional<std::string> before;
  if (place.found) {
    before = place.block->second->at(place.pair).value;
    if (before->size() == value.size()) {
      own(place.block).overwrite(place.pair, pair);
      return before;
    }
    erase_at(place);
    place = place_of(key);
  }
  place = make_room(place, key, packed_size(key, value));
  own(place.block).insert(place.pair, pair);
  ++size_;
  bytes_ += packed_size(key, value);
  return before;
}

std::optional<std::string> PackedMap::take(std::string_view key) {
  const Place place = place_of(key);
  if (!place.found) return std::nullopt;
  std::string before(place.block->second->at(place.pair).value);
  erase_at(place);
  return before;
}

void PackedMap::erase_at(const Place& place) {
  if (!place.found) return;
  const Pair pair = place.block->second->at(place.pair);
  bytes_ -= packed_size(pair.key, pair.value);
  if (place.block->second->size() == 1) {
    remove_block(place.block);
  } else {
    own(place.block).erase(place.pair, place.pair + 1);
    merge_if_sparse(place.block);
  }
  --size_;
}

// Timers that are renewed would leave many blocks with a few pairs, and so a large index.
void PackedMap::merge_if_sparse(Index::iterator block) {
  const Block& sparse = *block->second;
  if (sparse.bytes.size() > kPackedBlockBytes / 4 || block == blocks_.begin()) return;
  const auto before = std::prev(block);
  if (!before->second->fits(sparse.bytes.size())) return;
  own(before).append(sparse);
  remove_block(block);
}

PackedMap::Block& PackedMap::own(Index::iterator block) {
  std::shared_ptr<Block>& pairs = block->second;
  if (pairs.use_count() > 1) pairs = std::make_shared<Block>(*pairs);
  return *pairs;
}

// A full block is split at the new key, so that rising or falling keys leave full blocks behind.
PackedMap::Place PackedMap::make_room(Place place, std::string_view key, std::size_t bytes) {
  auto next = blocks_.begin();
  if (place.block != blocks_.end()) {
    if (place.block->second->fits(bytes)) return place;
    if (place.pair == 0) {
      next = begin_at(place.block, place.block->second->at(0).key);
    } else if (place.pair == place.block->second->size()) {
      next = std::next(place.block);
    } else {
      Block& lower = own(place.block);
      const auto upper = std::make_shared<Block>(lower);
      upper->erase(0, place.pair);
      lower.erase(place.pair, lower.size());
      next = add_block(upper->at(0).key, upper);
      if (lower.fits(bytes)) return place;
    }
  }
  if (next != blocks_.end() && next->second->fits(bytes)) return {.block = begin_at(next, key)};
  return {.block = add_block(key, std::make_shared<Block>())};
}

PackedMap::Index::iterator PackedMap::begin_at(Index::iterator block, std::string_view key) {
  Bound& bound = *bound_of(block->first).bound;
  block->first = key;
  bound.head = long_head_of(key);
  return block;
}

PackedMap::Index::iterator PackedMap::add_block(std::string_view key,
                                                std::shared_ptr<Block> pairs) {
  constexpr std::ptrdiff_t kShelfMax = 256;
  auto [shelf, bound] = bound_of(key);
  const bool is_first = shelf == shelves_.end();
  const auto block =
      blocks_.emplace(is_first ? blocks_.begin() : std::next(bound->block), key, std::move(pairs));
  if (shelves_.empty()) shelves_.emplace_back();
  if (is_first) shelf = shelves_.begin();
  shelf->insert(is_first ? shelf->begin() : std::next(bound),
                {.head = long_head_of(key), .block = block});
  if (std::ssize(*shelf) == kShelfMax) {
    Shelf upper(shelf->begin() + kShelfMax / 2, shelf->end());
    shelf->resize(kShelfMax / 2);
    shelves_.insert(std::next(shelf), std::move(upper));
  }
  return block;
}

void PackedMap::remove_block(Index::iterator block) {
  const auto [shelf, bound] = bound_of(block->first);
  shelf->erase(bound);
  if (shelf->empty()) shelves_.erase(shelf);
  blocks_.erase(block);
}

}  // namespace coracle::raft
