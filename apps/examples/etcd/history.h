// All keys, at each revision since the last compaction.
#pragma once

#include <rpc.pb.h>

#include <cstdint>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include <coracle/raft/service.h>

namespace etcd {

namespace net = coracle::net;
namespace pb = etcdserverpb;
namespace raft = coracle::raft;
using coracle::Duration, coracle::Task;

using Revision = std::int64_t;
using Place = std::pair<Revision, std::uint64_t>;  // of a change: its number in its revision
using LeaseId = std::int64_t;

// Borrows the `key` and `range_end` of a request. Without an end it is that one key, and with the
// end "\0" it has all keys from there on.
struct KeyRange {
  explicit KeyRange(const auto& request) : key(request.key()), end(request.range_end()) {}

  [[nodiscard]] bool is_endless() const { return end == std::string_view("\0", 1); }
  [[nodiscard]] bool contains(std::string_view other) const {
    return end.empty() ? other == key : other >= key && (is_endless() || other < end);
  }
  // Returns    the pairs of an ordered map that are in this range.
  [[nodiscard]] auto in(const auto& map) const {
    return std::ranges::subrange(map.lower_bound(key), map.end()) |
           std::views::take_while([*this](const auto& pair) { return contains(pair.first); });
  }

  std::string_view key, end;
};

// What a key holds from the revision `modified` on.
struct Record {
  Revision modified = 0, created = 0;
  std::int64_t version = 0;  // 0: the key was deleted
  LeaseId lease = 0;
  std::string value{};

  void copy_to(mvccpb::KeyValue& out, const std::string& key, bool with_value = true) const;
};
CORACLE_FIELDS(Record, modified, created, version, lease, value)

// A copy takes constant time, and another thread may read it.
struct History {
  Revision revision = 1;
  Revision compacted = -1;  // clients may not ask for earlier revisions
  Revision swept = 0;       // changes before it may be gone
  std::uint64_t bytes = 0;  // about the memory that it takes
  raft::StateTable<std::string, Record> latest;
  raft::StateTable<std::pair<std::string, Revision>, Record> replaced;
  raft::StateTable<Place, std::string> changes;  // the key of each
  raft::StateTable<std::pair<LeaseId, std::string>, std::monostate> leased;

  // Return     the record of a key, or of a pair of `latest`; nullptr if it did not exist then.
  [[nodiscard]] const Record* find(const std::string& key, Revision at) const;
  [[nodiscard]] const Record* find(const decltype(latest)::value_type& pair, Revision at) const;
  [[nodiscard]] std::vector<std::string> keys_of(LeaseId lease) const;

  // Returns    the revision that a client means: the current one, unless `asked` is above 0.
  //   Throws     Refused if it is compacted, or in the future.
  Revision resolve(Revision asked) const;
  // Returns    a checksum of all keys at that revision.
  [[nodiscard]] std::uint32_t hash(Revision at) const;

  // Adds a change, and makes `record.modified` the current revision.
  //   Requires   the current revision or the next; no other change of this key in that revision.
  void write(const std::string& key, Record record);
  // Frees a part of what only revisions before `until` need.
  //   Returns    whether there is more.
  bool sweep(Revision until);
};
CORACLE_FIELDS(History, revision, compacted, swept, bytes, latest, replaced, changes, leased)

}  // namespace etcd
