// A server's part in Node::verify(): it hashes its whole state as of one entry. (R16)
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include <coracle/raft/comparison.h>
#include <coracle/raft/node/core.h>
#include <coracle/raft/node/snapshots.h>

namespace coracle::raft {

// A server never has two images, and its commands cannot wait for a snapshot to end. So the leader
// first announces a verification, and appends its entry once the servers hold back their snapshots.
// An entry that was not announced does nothing, as when it is replayed.
class StateDigests {
 public:
  struct Announcement {
    std::uint64_t id = 0;  // 0: there is no verification
    LogIndex index = 0;    // of its entry, once that is appended

    [[nodiscard]] SharedBytes entry_data() const { return SharedBytes(std::to_string(id)); }
    static auto fields(auto& self) { return std::tie(self.id, self.index); }
  };
  struct Report {
    bool is_ready = false;
    std::optional<StateDigest> digest{};
    std::string failure{};

    [[nodiscard]] bool is_final() const { return digest || !failure.empty(); }
    static auto fields(auto& self) { return std::tie(self.is_ready, self.digest, self.failure); }
  };

  StateDigests(NodeCore& node, Snapshots& snapshots) : node_(node), snapshots_(snapshots) {}

  // The server gives up a verification that is no longer announced.
  //   Returns    how far it has got.
  Report follow(const Announcement& announced);
  // For the task that applies entries, right after an entry of the kind `verify`.
  [[nodiscard]] Task<> take_images(SharedBytes entry_data);
  // A task of the node, which runs until it is canceled.
  [[nodiscard]] Task<> run();

 private:
  struct Job {
    Announcement announced{};
    TimePoint wanted_until{};
    Report report{};
    bool has_reached_entry = false;
    std::optional<ComparedImages> images{};
    std::uint64_t behaviour = 1;
  };

  [[nodiscard]] Task<> propose_forwarded(Job& job);
  [[nodiscard]] Task<> await_end_of(const Job& job);

  NodeCore& node_;
  Snapshots& snapshots_;
  std::shared_ptr<Job> job_;
  Condition changed_;
};

}  // namespace coracle::raft
