// Prints what happens in a cluster, while it happens, for people who learn Raft: "A's timeout of
// 202 ms ran out: A enters term 1, votes for itself, and asks B and C."; "A majority has stored
// entry 2: A commits it."
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include <coracle/raft/sim/script/notes.h>

namespace coracle::raft::sim {

class Narrator final : public NoteTaker {
 public:
  // Passes each sentence to `tell`, with its time. Call follow() once the ScenarioRun that it
  // narrates exists.
  explicit Narrator(std::function<void(std::string_view)> tell)
      : NoteTaker([this](const Note& note) { say(note); }), tell_(std::move(tell)) {}

  // Sentences that are repeated at the same time are passed on only once. Call this before printing
  // anything else: it reports how often the last sentence was repeated.
  void settle();

 private:
  void say(const Note& note);

  std::function<void(std::string_view)> tell_;
  std::string last_;  // the last sentence, and its time
  TimePoint last_at_{};
  std::size_t repeated_ = 0;
};

}  // namespace coracle::raft::sim
