// select() compared with a simple model, on virtual time: random choices between two channels and a
// deadline, with random cancellations and closing.
#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/runtime/channel.h>
#include <coracle/runtime/select.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/runtime/stoppable.h"

namespace coracle::select_model {
namespace {

enum class Move { select, try_send, try_receive, cancel, close, wait };

// The branches: receive from channel 0 or 1, send to channel 0 or 1, and the deadline.
constexpr std::size_t kSend = 2;
constexpr std::size_t kDeadline = 4;

struct Turn {
  Move move;
  std::size_t bits;    // of the branches that are on; the lowest is the channel of other moves
  std::size_t number;  // the seconds until the deadline, or whom to cancel
};

std::ostream& operator<<(std::ostream& stream, const Turn& turn) {
  return stream << static_cast<int>(turn.move) << '/' << turn.bits << '/' << turn.number;
}

rc::Gen<Turn> any_turn() {
  return rc::gen::construct<Turn>(
      rc::gen::weightedElement<Move>({{20, Move::select},
                                      {6, Move::try_send},
                                      {6, Move::try_receive},
                                      {8, Move::cancel},
                                      {1, Move::close},
                                      {4, Move::wait}}),
      rc::gen::resize(rc::kNominalSize, rc::gen::inRange<std::size_t>(0, 32)),
      rc::gen::inRange<std::size_t>(0, 4));
}

std::string ending(std::size_t branch, std::optional<std::size_t> result) {
  return std::to_string(branch) + ": " + (result ? std::to_string(*result) : "nothing");
}

// Two buffers, and one list of those who wait. A value is the number of its sender.
class Model {
 public:
  struct Chooser {
    std::size_t id;
    std::size_t bits;
    std::size_t deadline;

    [[nodiscard]] bool has(std::size_t branch) const { return (bits >> branch & 1) != 0; }
  };

  explicit Model(std::array<std::size_t, 2> capacities) : capacities_(capacities) {}

  [[nodiscard]] bool is_ready(const Chooser& chooser, std::size_t branch) const {
    if (!chooser.has(branch)) return false;
    if (branch == kDeadline) return chooser.deadline <= seconds_;
    const std::size_t channel = branch % 2;
    if (closed_[channel]) return true;
    if (branch < kSend) return !values_[channel].empty() || waits(kSend + channel);
    return values_[channel].size() < capacities_[channel] || waits(channel);
  }
  void carry_out(std::size_t id, std::size_t branch) {
    std::optional<std::size_t> result;
    if (branch < kSend) result = take(branch);
    if (branch >= kSend && branch < kDeadline) result = put(branch - kSend, id) ? 1 : 0;
    endings[id] = ending(branch, result);
  }
  void enqueue(const Chooser& chooser) { waiting_.push_back(chooser); }

  bool put(std::size_t channel, std::size_t value) {
    if (closed_[channel]) return false;
    if (complete_first(channel, value)) return true;
    if (values_[channel].size() == capacities_[channel]) return false;
    values_[channel].push_back(value);
    return true;
  }
  std::optional<std::size_t> take(std::size_t channel) {
    if (const auto sender = complete_first(kSend + channel, 1)) values_[channel].push_back(*sender);
    if (values_[channel].empty()) return std::nullopt;
    const std::size_t value = values_[channel].front();
    values_[channel].pop_front();
    return value;
  }
  void close(std::size_t channel) {
    closed_[channel] = true;
    while (complete_first(kSend + channel, 0)) continue;
    while (complete_first(channel, std::nullopt)) continue;
  }
  void cancel(std::size_t id) {
    std::erase_if(waiting_, [id](const Chooser& each) { return each.id == id; });
  }
  void pass_a_second() {
    ++seconds_;
    for (const Chooser& each : std::vector(waiting_)) {
      if (!is_ready(each, kDeadline)) continue;
      carry_out(each.id, kDeadline);
      cancel(each.id);
    }
  }

  [[nodiscard]] std::size_t seconds() const { return seconds_; }
  [[nodiscard]] std::size_t size(std::size_t channel) const { return values_[channel].size(); }

  std::vector<std::string> endings;  // empty for one that waits, or was canceled

 private:
  [[nodiscard]] bool waits(std::size_t branch) const {
    return std::ranges::any_of(waiting_,
                               [branch](const Chooser& each) { return each.has(branch); });
  }
  std::optional<std::size_t> complete_first(std::size_t branch, std::optional<std::size_t> result) {
    for (const Chooser& each : waiting_) {
      if (!each.has(branch)) continue;
      const std::size_t id = each.id;
      endings[id] = ending(branch, result);
      cancel(id);
      return id;
    }
    return std::nullopt;
  }

  std::array<std::size_t, 2> capacities_;
  std::array<std::deque<std::size_t>, 2> values_;
  std::array<bool, 2> closed_{};
  std::vector<Chooser> waiting_;
  std::size_t seconds_ = 0;
};

// Does the same to the channels and to the model.
class Game {
 public:
  explicit Game(std::array<std::size_t, 2> capacities)
      : channels_{Channel<std::size_t>(capacities[0]), Channel<std::size_t>(capacities[1])},
        model_(capacities) {}

  Task<> play(const std::vector<Turn>& turns) {
    began_ = now();
    co_await task_group([&](TaskGroup& group) -> Task<> {
      for (const Turn& turn : turns) co_await make(turn, group);
      group.cancel();
      for (const auto& begun : begun_) model_.cancel(begun->id);
    });
    RC_ASSERT(endings_ == model_.endings);
    RC_ASSERT(Loop::current().timers().size() == 0U);
    for (const std::size_t channel : {0U, 1U}) {
      while (model_.size(channel) > 0)
        RC_ASSERT(channels_[channel].try_receive() == model_.take(channel));
      RC_ASSERT(!channels_[channel].try_receive());
    }
  }

 private:
  // Woken tasks run only when another one begins, or time passes. So they may be canceled first.
  Task<> make(const Turn& turn, TaskGroup& group) {
    const std::size_t channel = turn.bits % 2;
    const std::size_t id = endings_.size();
    endings_.emplace_back();
    model_.endings.emplace_back();
    if (turn.move == Move::select) {
      const Model::Chooser chooser{id, turn.bits, model_.seconds() + turn.number};
      begun_.push_back(std::make_unique<Begun>(id));
      group.spawn("choose", &Stoppable::run, &begun_.back()->task, choose(chooser));
      for (int i = 0; i < 4; ++i) co_await yield();
      follow(chooser);
    } else if (turn.move == Move::try_send) {
      RC_ASSERT(channels_[channel].try_send(id) == model_.put(channel, id));
    } else if (turn.move == Move::try_receive) {
      RC_ASSERT(channels_[channel].try_receive() == model_.take(channel));
    } else if (turn.move == Move::cancel && turn.number < begun_.size()) {
      Begun& begun = *begun_[begun_.size() - 1 - turn.number];
      begun.task.stop();
      model_.cancel(begun.id);
    } else if (turn.move == Move::close) {
      channels_[channel].close();
      model_.close(channel);
    } else if (turn.move == Move::wait) {
      model_.pass_a_second();
      co_await sleep_until(at(model_.seconds()) + std::chrono::milliseconds(1));
    }
  }

  // The model allows any branch that is ready, and waits only if none is.
  void follow(const Model::Chooser& chooser) {
    if (endings_[chooser.id].empty()) {
      for (std::size_t branch = 0; branch <= kDeadline; ++branch)
        RC_ASSERT(!model_.is_ready(chooser, branch));
      return model_.enqueue(chooser);
    }
    const std::size_t branch = std::stoul(endings_[chooser.id]);
    RC_ASSERT(model_.is_ready(chooser, branch));
    model_.carry_out(chooser.id, branch);
  }

  Task<> choose(Model::Chooser chooser) {
    const auto chosen =
        co_await select(only_if(chooser.has(0), channels_[0].receive()),
                        only_if(chooser.has(1), channels_[1].receive()),
                        only_if(chooser.has(kSend), channels_[0].send(chooser.id)),
                        only_if(chooser.has(kSend + 1), channels_[1].send(chooser.id)),
                        only_if(chooser.has(kDeadline), sleep_until(at(chooser.deadline))));
    const auto result = [](const auto& value) -> std::optional<std::size_t> {
      if constexpr (std::is_same_v<decltype(value), const std::monostate&>) {
        return std::nullopt;
      } else {
        return value;
      }
    };
    endings_[chooser.id] = ending(chosen.index(), std::visit(result, chosen));
  }

  [[nodiscard]] TimePoint at(std::size_t seconds) const {
    return began_ + std::chrono::seconds(seconds);
  }

  struct Begun {
    explicit Begun(std::size_t number) : id(number) {}

    std::size_t id;
    Stoppable task;
  };

  std::array<Channel<std::size_t>, 2> channels_;
  Model model_;
  TimePoint began_;
  std::vector<std::string> endings_;
  std::vector<std::unique_ptr<Begun>> begun_;
};

RC_GTEST_PROP(SelectModel, ExactlyOneBranchTakesEffect, ()) {
  const auto capacity = rc::gen::resize(rc::kNominalSize, rc::gen::inRange<std::size_t>(0, 3));
  Game game({*capacity, *capacity});
  const auto turns = *rc::gen::container<std::vector<Turn>>(any_turn());
  sim::Simulation world(*rc::gen::arbitrary<std::uint64_t>());
  sim::Host& host = world.add_host("a");
  host.start([&] { return game.play(turns); });
  world.run();
  if (host.failure() != nullptr) std::rethrow_exception(host.failure());
}

}  // namespace
}  // namespace coracle::select_model
