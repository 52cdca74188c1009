// The pairs of the key-value store: a StateTable (state_table.h) of texts that counts its bytes.
#pragma once

#include <cstddef>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <coracle/raft/state_table.h>

namespace coracle::raft {

// A copy takes constant time. All copies must be used on the same thread, but any thread may
// destroy one. For a state of your own, use a StateTable.
class CopyOnWriteMap {
 public:
  // Mechanism: how the pairs are stored.
  struct Pair {
    std::string key;
    std::shared_ptr<std::string> value;  // never null
  };

  [[nodiscard]] std::size_t size() const { return pairs_.size(); }
  [[nodiscard]] bool empty() const { return pairs_.empty(); }
  // Returns    about how much memory it takes: its keys and values, and kPairBytes for each pair.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  static constexpr std::size_t kPairBytes = 200;

  // As in std::map: `for (const auto& [key, value] : map)`. Valid until the map changes.
  class Iterator;
  [[nodiscard]] Iterator begin() const;
  [[nodiscard]] Iterator end() const;
  [[nodiscard]] Iterator upper_bound(std::string_view key) const;

  // Returns    the value; nothing if there is no such key. Valid until the map changes.
  [[nodiscard]] const std::string* find(std::string_view key) const;
  // Mechanism: the first pair, and the first pair after `key`; nothing at the end. Valid until the
  // map changes.
  [[nodiscard]] const Pair* first() const;
  [[nodiscard]] const Pair* next_after(std::string_view key) const;

  void put(std::string_view key, std::string value);
  // Adds to the end of the value, which is empty if there is no such key.
  void append(std::string_view key, std::string_view value);
  void erase(std::string_view key);

 private:
  // A Pair is handed out as a whole, so all of it is the table's key.
  struct Row {
    mutable Pair pair;
  };
  struct ByKey {
    static std::string_view key_of(std::string_view key) { return key; }
    static std::string_view key_of(const Row& row) { return row.pair.key; }
    bool operator()(const auto& one, const auto& other) const {
      return key_of(one) < key_of(other);
    }
  };
  using Rows = StateTable<Row, std::monostate, ByKey>;

  [[nodiscard]] const Pair* pair_at(const Rows::const_iterator& row) const;
  // Returns    the value in a pair of its own, which may still be shared; an empty one if there
  //            was no such key.
  [[nodiscard]] std::shared_ptr<std::string>& value_of(std::string_view key);

  Rows pairs_;
  std::size_t bytes_ = 0;
};

class CopyOnWriteMap::Iterator {
 public:
  using iterator_category = std::input_iterator_tag;  // NOLINT: the names of std::iterator_traits
  using difference_type = std::ptrdiff_t;             // NOLINT
  using value_type = std::pair<const std::string&, const std::string&>;
  using reference = value_type;  // NOLINT
  struct pointer {               // NOLINT
    value_type pair;
    const value_type* operator->() const { return &pair; }
  };

  Iterator() = default;
  // Mechanism.
  Iterator(const CopyOnWriteMap& map, const Pair* at)
      : at_(at == nullptr ? map.pairs_.end() : map.pairs_.find(at->key)) {}

  reference operator*() const { return {at_->first.pair.key, *at_->first.pair.value}; }
  pointer operator->() const { return {**this}; }
  Iterator& operator++() {
    ++at_;
    return *this;
  }
  Iterator operator++(int) {
    Iterator before = *this;
    ++*this;
    return before;
  }
  friend bool operator==(const Iterator& a, const Iterator& b) { return a.at_ == b.at_; }

 private:
  Rows::const_iterator at_;
};

inline CopyOnWriteMap::Iterator CopyOnWriteMap::begin() const { return {*this, first()}; }

inline CopyOnWriteMap::Iterator CopyOnWriteMap::end() const { return {*this, nullptr}; }

inline CopyOnWriteMap::Iterator CopyOnWriteMap::upper_bound(std::string_view key) const {
  return {*this, next_after(key)};
}

}  // namespace coracle::raft
