// The same small service in two forms: as a struct, and as a hand-written state machine.
#pragma once

#include <string>
#include <vector>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/service.h>
#include <coracle/raft/state_machine.h>

namespace coracle::bench::commit {

struct Commit {
  std::string payload;
};
CORACLE_FIELDS(Commit, payload)

struct TypedTally {
  std::uint64_t bytes = 0;

  bool apply(const Commit& commit, raft::Step& /*step*/) {
    bytes += commit.payload.size();
    return true;
  }
};
CORACLE_FIELDS(TypedTally, bytes)

// As docs/guide/raft.md would have it.
class TallyByHand final : public raft::StateMachine {
 public:
  Task<std::vector<raft::SharedBytes>> apply(std::span<const raft::Command> commands) override {
    std::vector<raft::SharedBytes> results;
    results.reserve(commands.size());
    for (const raft::Command& command : commands) {
      const std::optional<Commit> commit = raft::unpack<Commit>(command);
      if (commit) bytes_ += commit->payload.size();
      results.push_back(raft::pack(commit.has_value()));
    }
    co_return results;
  }
  Task<std::unique_ptr<raft::StateImage>> image() override { co_return raft::image_of(bytes_); }
  Task<> restore(raft::SnapshotReader& in) override {
    const std::optional<std::uint64_t> found = co_await in.read<std::uint64_t>();
    bytes_ = found.value();
  }

 private:
  std::uint64_t bytes_ = 0;
};

}  // namespace coracle::bench::commit
