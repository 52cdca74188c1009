#include "apps/examples/etcd/history.h"

#include <zlib.h>

#include "apps/examples/etcd/errors.h"

namespace etcd {
namespace {

std::uint64_t memory_for(const std::string& key, const Record& record) {
  constexpr std::size_t kTableBytes = 256;
  return kTableBytes + 2 * key.size() + record.value.size();
}

}  // namespace

void Record::copy_to(mvccpb::KeyValue& out, const std::string& key, bool with_value) const {
  out.set_key(key);
  out.set_mod_revision(modified);
  out.set_create_revision(created);
  out.set_version(version);
  out.set_lease(lease);
  if (with_value) out.set_value(value);
}

const Record* History::find(const std::string& key, Revision at) const {
  const auto found = latest.find(key);
  return found == latest.end() ? nullptr : find(*found, at);
}

const Record* History::find(const decltype(latest)::value_type& pair, Revision at) const {
  const Record* record = &pair.second;
  if (record->modified > at) {
    auto earlier = replaced.upper_bound({pair.first, at});
    if (earlier == replaced.begin() || (--earlier)->first.first != pair.first) return nullptr;
    record = &earlier->second;
  }
  return record->version == 0 ? nullptr : record;
}

std::vector<std::string> History::keys_of(LeaseId lease) const {
  std::vector<std::string> keys;
  for (auto each = leased.lower_bound({lease, ""});
       each != leased.end() && each->first.first == lease; ++each)
    keys.push_back(each->first.second);
  return keys;
}

Revision History::resolve(Revision asked) const {
  if (asked <= 0) return revision;
  if (asked > revision) fail(kFutureRevision);
  if (asked < compacted) fail(kCompacted);
  return asked;
}

std::uint32_t History::hash(Revision at) const {
  uLong sum = 1;
  mvccpb::KeyValue message;
  for (const auto& pair : latest) {
    const Record* const record = find(pair, at);
    if (record == nullptr) continue;
    record->copy_to(message, pair.first);
    const std::string text = message.SerializeAsString();
    sum = crc32_z(sum, reinterpret_cast<const Bytef*>(text.data()), text.size());
  }
  return static_cast<std::uint32_t>(sum);
}

void History::write(const std::string& key, Record record) {
  const bool is_first = std::exchange(revision, record.modified) != record.modified;
  changes.try_emplace({revision, is_first ? 0 : changes.crbegin()->first.second + 1}, key);
  bytes += memory_for(key, record);
  Record& current = latest[key];
  if (current.lease != 0) leased.erase({current.lease, key});
  if (record.lease != 0) leased.try_emplace({record.lease, key});
  if (current.modified != 0) replaced.try_emplace({key, current.modified}, std::move(current));
  current = std::move(record);
}

// A change takes with it the record that it has replaced, and its own if that is a deletion.
bool History::sweep(Revision until) {
  constexpr int kChangesMax = 2000;  // a few milliseconds
  for (int left = kChangesMax; !changes.empty() && changes.cbegin()->first.first < until; --left) {
    if (left == 0) return true;
    const Revision at = changes.cbegin()->first.first;
    const std::string key = changes.cbegin()->second;
    const auto drop = [&](auto& table, const auto& pair) {
      const Record& record = pair->second;
      if (record.modified > at || (record.modified == at && record.version != 0)) return false;
      bytes -= memory_for(key, record);
      table.erase(pair);
      return true;
    };
    for (bool has_dropped = true; has_dropped;) {
      const auto oldest = std::as_const(replaced).lower_bound({key, 0});
      has_dropped =
          oldest != replaced.cend() && oldest->first.first == key && drop(replaced, oldest);
    }
    drop(latest, std::as_const(latest).find(key));
    changes.erase(changes.cbegin());
    swept = at + 1;
  }
  swept = std::max(swept, until);
  return false;
}

}  // namespace etcd
