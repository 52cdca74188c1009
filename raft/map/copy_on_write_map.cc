#include <coracle/raft/copy_on_write_map.h>

#include <utility>

namespace coracle::raft {

const CopyOnWriteMap::Pair* CopyOnWriteMap::pair_at(const Rows::const_iterator& row) const {
  return row == pairs_.end() ? nullptr : &row->first.pair;
}

const std::string* CopyOnWriteMap::find(std::string_view key) const {
  const Pair* const pair = pair_at(pairs_.find(key));
  return pair == nullptr ? nullptr : pair->value.get();
}

const CopyOnWriteMap::Pair* CopyOnWriteMap::first() const { return pair_at(pairs_.begin()); }

const CopyOnWriteMap::Pair* CopyOnWriteMap::next_after(std::string_view key) const {
  return pair_at(pairs_.upper_bound(key));
}

std::shared_ptr<std::string>& CopyOnWriteMap::value_of(std::string_view key) {
  Rows::iterator row = pairs_.find(key);
  if (row == pairs_.end()) {
    Row added{{.key = std::string(key), .value = std::make_shared<std::string>()}};
    row = pairs_.emplace(std::move(added), std::monostate()).first;
    bytes_ += kPairBytes + key.size();
  }
  return row->first.pair.value;
}

void CopyOnWriteMap::put(std::string_view key, std::string value) {
  std::shared_ptr<std::string>& held = value_of(key);
  bytes_ = bytes_ - held->size() + value.size();
  if (held.use_count() > 1) {
    held = std::make_shared<std::string>(std::move(value));
  } else {
    held->swap(value);  // an assignment of a short value would keep the memory of a long one
  }
}

void CopyOnWriteMap::append(std::string_view key, std::string_view value) {
  std::shared_ptr<std::string>& held = value_of(key);
  if (held.use_count() > 1) held = std::make_shared<std::string>(*held);
  *held += value;
  bytes_ += value.size();
}

void CopyOnWriteMap::erase(std::string_view key) {
  const std::string* const value = find(key);
  if (value == nullptr) return;
  bytes_ -= kPairBytes + key.size() + value->size();
  pairs_.erase(key);
}

}  // namespace coracle::raft
