// The history of a data directory, by which members recognize copies of it. (D8, D12)
//
// Each start draws a random number, and counts its checkpoints: the first is the start itself, the
// second says that the server has promised something, and more follow while it runs. Members
// remember the last checkpoint that they were told. A copy lacks the checkpoints that came after it
// was made.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include <coracle/raft/membership.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

// A member that was in touch a minute after an image was taken knows two checkpoints that the image
// lacks. Two, because messages about the latest one may overtake each other.
inline constexpr Duration kCheckpointEvery = std::chrono::seconds(20);

// This bit is set in a checkpoint that was stored in a format which binaries before 0.3 refuse.
// They erase checkpoints; so a directory without any is an image from before that one.
inline constexpr std::uint32_t kIndelible = std::uint32_t{1} << 31U;

class Incarnations {
 public:
  // `draws` and `checkpoints` are those of the last starts, up to `current`. A server that counts
  // no checkpoints has none, or zeros.
  Incarnations(ServerId server, const Incarnation& current, std::vector<std::uint64_t> draws,
               std::vector<std::uint32_t> checkpoints);

  // Returns    what a Hello or a HelloReply says about its sender.
  template <class Introduction>
  [[nodiscard]] static Incarnations of(const Introduction& message) {
    return {message.header.from, message.header.incarnation, message.draws,
            message.checkpoints.value_or(std::vector<std::uint32_t>())};
  }

  [[nodiscard]] const Incarnation& current() const { return current_; }
  [[nodiscard]] const std::vector<std::uint64_t>& draws() const { return draws_; }
  [[nodiscard]] const std::vector<std::uint32_t>& checkpoints() const { return checkpoints_; }
  // Returns    the checkpoint of the current start; 0 if it counts none.
  [[nodiscard]] std::uint32_t checkpoint() const {
    return checkpoints_.empty() ? 0 : checkpoints_.back();
  }
  void set_checkpoint(std::uint32_t checkpoint);

  // Returns    the last checkpoint that members remember, of this start or of an earlier one.
  //            They do not remember a start that has only introduced itself: it may be a copy.
  [[nodiscard]] KnownStart last_known() const;
  // Returns    whether `known` proves that this directory has forgotten something.
  [[nodiscard]] bool lacks(const KnownStart& known) const;

 private:
  ServerId server_;
  Incarnation current_;
  std::vector<std::uint64_t> draws_;
  std::vector<std::uint32_t> checkpoints_;  // as many as draws_
};

}  // namespace coracle::raft
