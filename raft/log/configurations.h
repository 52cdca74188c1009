// The configurations of a log. (Dissertation §4.1)
#pragma once

#include <vector>

#include <coracle/raft/membership.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// The one that the log begins with, and those of its entries. The latest applies as soon as its
// entry is appended, committed or not. If that entry is deleted, the one before it applies again.
// (M3)
//
// Members never go back. A server that joins begins its log with a committed configuration, and
// then gets the entries from before it. Of their configurations only the cluster version counts
// (M8). The same holds in a restored log, whose configurations are from the old cluster (M13).
class Configurations {
 public:
  Configurations() = default;
  explicit Configurations(Membership first) { restart_at(0, std::move(first)); }

  // Returns    whether there is none: the server does not belong to a cluster yet.
  [[nodiscard]] bool empty() const { return all_.empty() || is_restored(); }
  // Returns    whether the log was restored, and its new cluster is not bootstrapped yet.
  [[nodiscard]] bool is_restored() const {
    return !all_.empty() && all_.front().membership.cluster == 0;
  }
  // Return     who is to bootstrap that cluster, and the number of what was restored.
  //   Requires   is_restored().
  [[nodiscard]] Addresses bootstrap_members() const { return all_.front().membership.addresses(); }
  [[nodiscard]] std::uint64_t source() const { return all_.front().membership.version; }
  // The cluster is bootstrapped, with these members. A restored log keeps its releases.
  //   Requires   empty().
  void bootstrap(Membership members);
  // Return     the latest one, which is empty if there is none; and the index of its entry, or
  //            where the log begins.
  [[nodiscard]] const Membership& latest() const;
  [[nodiscard]] LogIndex latest_index() const { return all_.empty() ? 0 : all_.back().index; }
  [[nodiscard]] LogIndex first_index() const { return all_.empty() ? 0 : all_.front().index; }
  // Returns    the versions of the latest one, also in a restored log.
  [[nodiscard]] const Release& release() const {
    return (all_.empty() ? latest() : all_.back().membership).release;
  }
  // Returns    the one that applies up to this entry.
  //   Requires   an index that is not before the log's beginning.
  [[nodiscard]] const Membership& at(LogIndex index) const;

  // Follow the log: an entry with a configuration is appended; the entries after `last` are
  // deleted; the log begins at an index from now on, with or without the entries after it.
  //   Requires   an index higher than all before.
  void append(LogIndex index, Membership membership);
  void truncate_after(LogIndex last);
  void begin_at(LogIndex index);
  void restart_at(LogIndex index, Membership membership);

 private:
  friend class ApplyLoop;

  struct Placed {
    LogIndex index = 0;
    Membership membership{};
    bool is_older = false;  // its entry has older members than these
  };
  [[nodiscard]] bool precedes_first(const Membership& named) const;
  [[nodiscard]] Membership complete(Membership named) const;

  std::vector<Placed> all_;  // by ascending index; the first is that of the log's beginning
};

}  // namespace coracle::raft
