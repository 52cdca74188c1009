// An ordered map that is copied in constant time, for the large parts of a replicated state
// (docs/guide/large-state.md).
//
//   raft::StateTable<std::string, Job> jobs;
//   jobs["a"].state = "ready";
//   const auto view = jobs;  // keeps this moment, also for another thread
#pragma once

#include <algorithm>
#include <concepts>
#include <functional>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <stdexcept>
#include <tuple>
#include <type_traits>
#include <utility>

#include <coracle/net/codec.h>
#include <coracle/net/msgpack/outline.h>
#include <coracle/raft/table/table_tree.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {

// Its functions do what those of std::map do, and it has the same MessagePack and JSON. References
// and iterators stay valid while other keys are added, changed or erased. The differences:
//
// - Copies share each pair, until one of them hands out a reference to it that is not const: that
//   copies the pair. Searching never copies, nor does anything on a const table.
// - So a const reference to a pair, or any iterator into its value, ends with the next non-const
//   access to the same key: it may belong to the other copy now. Within one apply() of a service,
//   it can be out of date, but its memory stays.
// - Do not write through a reference that is older than a copy of the table.
// - Iterators do not follow a table that is moved or swapped.
// - Keys and values must be copyable, and Less has no state.
//
// Different copies may be read, changed and destroyed on different threads.
template <class Key, class Value, class Less = std::less<Key>>
class StateTable {
  template <class Owner, class Pair>
  class Iterator;
  using Place = table_detail::Place;

 public:
  // NOLINTBEGIN(readability-identifier-naming): the names of std::map
  using key_type = Key;
  using mapped_type = Value;
  using value_type = std::pair<const Key, Value>;
  using key_compare = Less;
  using size_type = std::size_t;
  using difference_type = std::ptrdiff_t;
  using reference = value_type&;
  using const_reference = const value_type&;
  using iterator = Iterator<StateTable, value_type>;
  using const_iterator = Iterator<const StateTable, const value_type>;
  using reverse_iterator = std::reverse_iterator<iterator>;
  using const_reverse_iterator = std::reverse_iterator<const_iterator>;
  // NOLINTEND(readability-identifier-naming)

  StateTable() = default;
  StateTable(std::initializer_list<value_type> pairs) { insert(pairs); }
  template <std::input_iterator Input>
  StateTable(Input first, Input last) {
    insert(first, last);
  }

  [[nodiscard]] size_type size() const { return tree_.size(); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] Less key_comp() const { return {}; }

  [[nodiscard]] iterator begin() { return {this, tree_.first()}; }
  [[nodiscard]] iterator end() { return {this, {}}; }
  [[nodiscard]] const_iterator begin() const { return {this, tree_.first()}; }
  [[nodiscard]] const_iterator end() const { return {this, {}}; }
  [[nodiscard]] const_iterator cbegin() const { return begin(); }
  [[nodiscard]] const_iterator cend() const { return end(); }
  [[nodiscard]] reverse_iterator rbegin() { return reverse_iterator(end()); }
  [[nodiscard]] reverse_iterator rend() { return reverse_iterator(begin()); }
  [[nodiscard]] const_reverse_iterator rbegin() const { return const_reverse_iterator(end()); }
  [[nodiscard]] const_reverse_iterator rend() const { return const_reverse_iterator(begin()); }
  [[nodiscard]] const_reverse_iterator crbegin() const { return rbegin(); }
  [[nodiscard]] const_reverse_iterator crend() const { return rend(); }

  // ---- Searching ----
  // K converts to a Key, or can be compared with one, as a std::string_view with a std::string.

  template <class K = Key>
  [[nodiscard]] bool contains(const K& key) const {
    return exact(comparable(key)).cell != nullptr;
  }
  template <class K = Key>
  [[nodiscard]] size_type count(const K& key) const {
    return contains(key) ? 1 : 0;
  }
  //   Throws     std::out_of_range if there is no such key.
  template <class K = Key>
  Value& at(const K& key) {
    return pair_in(tree_.own(existing(key).path)).second;
  }
  template <class K = Key>
  const Value& at(const K& key) const {
    return pair_in(existing(key).cell).second;
  }
  template <class K = Key>
  [[nodiscard]] iterator find(const K& key) {
    return {this, exact(comparable(key))};
  }
  template <class K = Key>
  [[nodiscard]] const_iterator find(const K& key) const {
    return {this, exact(comparable(key))};
  }
  template <class K = Key>
  [[nodiscard]] iterator lower_bound(const K& key) {
    return {this, lower(comparable(key))};
  }
  template <class K = Key>
  [[nodiscard]] const_iterator lower_bound(const K& key) const {
    return {this, lower(comparable(key))};
  }
  template <class K = Key>
  [[nodiscard]] iterator upper_bound(const K& key) {
    return {this, upper(comparable(key))};
  }
  template <class K = Key>
  [[nodiscard]] const_iterator upper_bound(const K& key) const {
    return {this, upper(comparable(key))};
  }
  template <class K = Key>
  [[nodiscard]] std::pair<iterator, iterator> equal_range(const K& key) {
    return {lower_bound(key), upper_bound(key)};
  }
  template <class K = Key>
  [[nodiscard]] std::pair<const_iterator, const_iterator> equal_range(const K& key) const {
    return {lower_bound(key), upper_bound(key)};
  }

  // ---- Changing ----

  Value& operator[](const Key& key) { return pair_in(tree_.own(add(key).first.path)).second; }

  template <class... Arguments>
  std::pair<iterator, bool> try_emplace(const Key& key, Arguments&&... arguments) {
    const auto [place, is_new] = add(key, std::forward<Arguments>(arguments)...);
    return {iterator(this, place), is_new};
  }
  template <class V = Value>
  std::pair<iterator, bool> insert_or_assign(const Key& key, V&& value) {
    auto added = try_emplace(key, std::forward<V>(value));
    // NOLINTNEXTLINE(bugprone-use-after-move): only a new key takes it
    if (!added.second) added.first->second = std::forward<V>(value);
    return added;
  }
  template <class... Arguments>
  std::pair<iterator, bool> emplace(Arguments&&... arguments) {
    auto cell = std::make_unique<PairCell>(std::forward<Arguments>(arguments)...);
    const Place place = lower(cell->pair.first);
    if (holds(place, cell->pair.first)) return {iterator(this, place), false};
    return {iterator(this, tree_.insert(place.path, cell.release())), true};
  }
  // Hints are ignored: a key after all others needs no search anyway.
  template <class... Arguments>
  iterator emplace_hint(const const_iterator& /*hint*/, Arguments&&... arguments) {
    return emplace(std::forward<Arguments>(arguments)...).first;
  }
  iterator insert(const const_iterator& /*hint*/, value_type pair) {
    return insert(std::move(pair)).first;
  }
  std::pair<iterator, bool> insert(value_type pair) { return emplace(std::move(pair)); }
  void insert(std::initializer_list<value_type> pairs) { insert(pairs.begin(), pairs.end()); }
  template <std::input_iterator Input>
  void insert(Input first, Input last) {
    for (; first != last; ++first) emplace(*first);
  }

  template <class K = Key>
    requires(!std::is_convertible_v<const K&, const_iterator>)
  size_type erase(const K& key) {
    const Place place = exact(comparable(key));
    if (place.cell == nullptr) return 0;
    tree_.erase(place.path);
    return 1;
  }
  iterator erase(const const_iterator& position) {
    tree_.erase(position.path_of_pair());
    return {this, lower(key_in(position.place_.cell))};
  }
  iterator erase(const_iterator first, const const_iterator& last) {
    while (first != last) first = erase(first);
    return {this, last.place()};
  }
  // Call it without `std::`. That works for a std::map, too.
  template <class Predicate>
  friend size_type erase_if(StateTable& table, Predicate goes) {
    const size_type before = table.size();
    for (const_iterator each = table.cbegin(); each != table.cend();)
      goes(*each) ? each = table.erase(each) : ++each;
    return before - table.size();
  }
  void clear() { tree_ = {}; }
  void swap(StateTable& other) noexcept { tree_.swap(other.tree_); }

  friend bool operator==(const StateTable& one, const StateTable& other) {
    return one.size() == other.size() && std::equal(one.begin(), one.end(), other.begin());
  }

 private:
  struct PairCell final : table_detail::Cell {
    template <class... Arguments>
    explicit PairCell(Arguments&&... arguments) : pair(std::forward<Arguments>(arguments)...) {}
    [[nodiscard]] Cell* copy() const override {
      static_assert(std::is_copy_constructible_v<value_type>,
                    "the keys and values of a StateTable must be copyable");
      return new PairCell(pair);
    }
    value_type pair;
  };

  static value_type& pair_in(table_detail::Cell* cell) {
    return static_cast<PairCell*>(cell)->pair;
  }
  static const Key& key_in(const table_detail::Cell* cell) {
    return static_cast<const PairCell*>(cell)->pair.first;
  }

  template <class K>
  static decltype(auto) comparable(const K& key) {
    if constexpr (std::is_convertible_v<const K&, Key> && !std::is_same_v<K, Key>) {
      return static_cast<Key>(key);
    } else {
      return key;
    }
  }
  template <class One, class Other>
  static bool less(const One& one, const Other& other) {
    if constexpr (std::is_same_v<Less, std::less<Key>> && !std::is_same_v<One, Other>) {
      return one < other;
    } else {
      return Less()(one, other);
    }
  }
  [[nodiscard]] Place lower(const auto& key) const {
    return tree_.search([&key](const table_detail::Cell* cell) { return less(key_in(cell), key); });
  }
  [[nodiscard]] Place upper(const auto& key) const {
    return tree_.search(
        [&key](const table_detail::Cell* cell) { return !less(key, key_in(cell)); });
  }
  static bool holds(const Place& bound, const auto& key) {
    return bound.cell != nullptr && !less(key, key_in(bound.cell));
  }
  [[nodiscard]] Place exact(const auto& key) const {
    const Place place = lower(key);
    return holds(place, key) ? place : Place();
  }
  [[nodiscard]] Place existing(const auto& key) const {
    const Place place = exact(comparable(key));
    if (place.cell == nullptr) throw std::out_of_range("StateTable::at: there is no such key");
    return place;
  }
  template <class... Arguments>
  std::pair<Place, bool> add(const Key& key, Arguments&&... arguments) {
    const Place place = lower(key);
    if (holds(place, key)) return {place, false};
    auto* const cell = new PairCell(std::piecewise_construct, std::tie(key),
                                    std::forward_as_tuple(std::forward<Arguments>(arguments)...));
    return {tree_.insert(place.path, cell), true};
  }

  table_detail::Tree tree_;
};

// ---- Mechanism ----

// It pins its cell, and searches for that key again once pairs have been added or erased.
template <class Key, class Value, class Less>
template <class Owner, class Pair>
class StateTable<Key, Value, Less>::Iterator {
 public:
  // NOLINTBEGIN(readability-identifier-naming): the names of std::iterator_traits
  using iterator_category = std::bidirectional_iterator_tag;
  using difference_type = std::ptrdiff_t;
  using value_type = std::remove_const_t<Pair>;
  using reference = Pair&;
  using pointer = Pair*;
  // NOLINTEND(readability-identifier-naming)

  Iterator() = default;
  Iterator(const Iterator& other) : Iterator(other.table_, other.place_, other.layout_) {}
  Iterator(Iterator&& other) noexcept
      : table_(other.table_), place_(std::exchange(other.place_, {})), layout_(other.layout_) {}
  template <std::same_as<StateTable> Mutable>
  // NOLINTNEXTLINE(google-explicit-constructor): an iterator is a const_iterator, too
  Iterator(const Iterator<Mutable, value_type>& other)
      : Iterator(other.table_, other.place_, other.layout_) {}
  Iterator& operator=(Iterator other) noexcept {
    table_ = other.table_;
    layout_ = other.layout_;
    std::swap(place_, other.place_);
    return *this;
  }
  ~Iterator() {
    if (place_.cell != nullptr) place_.cell->release(table_detail::Cell::pin);
  }

  Pair& operator*() const {
    if constexpr (std::is_const_v<Pair>) {
      return pair_in(table_->tree_.at(path_of_pair()));
    } else {
      return pair_in(table_->tree_.own(path_of_pair()));
    }
  }
  Pair* operator->() const { return std::addressof(**this); }
  Iterator& operator++() { return *this = {table_, table_->tree_.after(path_of_pair())}; }
  Iterator& operator--() { return *this = {table_, table_->tree_.before(place().path)}; }
  Iterator operator++(int) { return std::exchange(*this, std::next(*this)); }
  Iterator operator--(int) { return std::exchange(*this, std::prev(*this)); }
  friend bool operator==(const Iterator& one, const Iterator& other) {
    if (one.place_.cell == other.place_.cell) return true;
    if (one.place_.cell == nullptr || other.place_.cell == nullptr) return false;
    return one.place().path == other.place().path;
  }

 private:
  friend StateTable;
  template <class, class>
  friend class Iterator;

  Iterator(Owner* table, Place place) : Iterator(table, place, table->tree_.layout()) {}
  Iterator(Owner* table, Place place, std::uint64_t layout)
      : table_(table), place_(place), layout_(layout) {
    if (place.cell != nullptr) place.cell->retain(table_detail::Cell::pin);
  }

  [[nodiscard]] Place place() const {
    if (place_.cell == nullptr || layout_ == table_->tree_.layout()) return place_;
    return table_->exact(key_in(place_.cell));
  }
  [[nodiscard]] table_detail::Path path_of_pair() const {
    const table_detail::Path path = place().path;
    CORACLE_CHECK(path != table_detail::kEnd,
                  "an iterator of a StateTable must not be used at the end, at an erased pair, or "
                  "after its table was moved or swapped");
    return path;
  }

  Owner* table_ = nullptr;
  Place place_;
  std::uint64_t layout_ = 0;
};

}  // namespace coracle::raft

// Mechanism: that of std::map. In an Outline, a copy of the table takes the place of its bytes.
template <class Key, class Value, class Less>
struct coracle::net::Codec<coracle::raft::StateTable<Key, Value, Less>> {
  using StateTable = raft::StateTable<Key, Value, Less>;

  struct Source final : outline_detail::ItemSource {
    explicit Source(StateTable copy) : table(std::move(copy)) {}
    std::size_t pack_head(Packer& out) override {
      out.map(table.size());
      return table.size();
    }
    void pack_item(Packer& out) override {
      const auto& [key, value] = *next;
      pack_value(out, key);
      pack_value(out, value);
      ++next;
    }
    const StateTable table;
    typename StateTable::const_iterator next = table.begin();
  };

  struct Sink final : outline_detail::ItemSink {
    bool unpack_item(Unpacker& in) override {
      const auto number = [this] { return std::to_string(table.size() + 1); };
      Key key{};
      Value value{};
      if (!unpack_value(in, key)) return in.fail_in("key " + number());
      if (!unpack_value(in, value)) return in.fail_in("value " + number());
      return table.emplace(std::move(key), std::move(value)).second ||
             in.fail("key " + number() + " is a duplicate");
    }
    StateTable table;
  };
  static outline_detail::ItemSink* new_item_sink() { return new Sink(); }

  static void pack(Packer& out, const StateTable& table) {
    if (out.outline != nullptr && !table.empty())
      return out.outline->add(std::make_unique<Source>(table));
    Source source(table);
    for (std::size_t left = source.pack_head(out); left > 0; --left) source.pack_item(out);
  }

  static bool unpack(Unpacker& in, StateTable& table) {
    if (outline_detail::ItemSink* const filled = outline_detail::Outline::take_sink(in)) {
      table = std::move(dynamic_cast<Sink&>(*filled).table);
      return true;
    }
    std::uint32_t pairs = 0;
    if (!in.take_empty() && !in.map(pairs)) return false;
    if (!in.allocate(pairs, sizeof(typename StateTable::value_type) + 4 * sizeof(void*)))
      return false;
    if (pairs > 0 && !in.allocate(1, sizeof(raft::table_detail::TreeNode))) return false;
    Sink sink;
    for (; pairs > 0; --pairs) {
      if (!sink.unpack_item(in)) return false;
    }
    table = std::move(sink.table);
    return true;
  }
};
