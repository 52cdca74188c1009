// A disk and a state machine that the demo can stall, and look into.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/service/page/records.h>
#include <coracle/raft/state_machine.h>
#include <coracle/raft/storage.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

class Stall {
 public:
  Stall() { works_.set(); }

  void set(bool is_stalled) { is_stalled ? works_.reset() : works_.set(); }
  [[nodiscard]] bool is_set() const { return !works_.is_set(); }
  // Waits while it is stalled.
  [[nodiscard]] coracle::Event::Wait passed() { return works_.wait(); }

 private:
  coracle::Event works_;
};

struct Stalls {
  Stall disk;
  Stall apply;
};

// Holds up the writes of the log, the term and the vote.
class StallingStorage final : public Storage {
 public:
  //   Borrows    both for its lifetime.
  StallingStorage(Storage& inner, Stall& stall) : inner_(inner), stall_(stall) {}

  [[nodiscard]] Task<> write(std::span<const Change> changes) override {
    for (const Change& change : changes) {
      if (const auto* appended = std::get_if<AppendedEntry>(&change.what))
        latest_.push_back(*appended);
      if (latest_.size() > kCommandsPictured) latest_.pop_front();
    }
    co_await stall_.passed();
    co_await inner_.write(changes);
  }
  // Returns    the entries that it was given last: a leader does not keep them in memory.
  [[nodiscard]] const std::deque<AppendedEntry>& latest() const { return latest_; }

  [[nodiscard]] std::string name() const override { return inner_.name(); }
  [[nodiscard]] Identity identity() const override { return inner_.identity(); }
  [[nodiscard]] const Recovered& recovered() const override { return inner_.recovered(); }
  [[nodiscard]] const std::vector<std::string>& repairs() const override {
    return inner_.repairs();
  }
  [[nodiscard]] Task<std::vector<Entry>> read(LogIndex first, LogIndex last,
                                              std::size_t bytes_max) override {
    return inner_.read(first, last, bytes_max);
  }
  [[nodiscard]] SnapshotFolder* snapshots() override { return inner_.snapshots(); }
  [[nodiscard]] Space space() const override { return inner_.space(); }
  [[nodiscard]] std::uint64_t used_percent() const override { return inner_.used_percent(); }
  [[nodiscard]] std::uint64_t spare_bytes() const override { return inner_.spare_bytes(); }
  [[nodiscard]] Task<> record_clean_stop() override { return inner_.record_clean_stop(); }
  [[nodiscard]] Task<> reserve() override { return inner_.reserve(); }
  [[nodiscard]] bool needs_reserve() const override { return inner_.needs_reserve(); }
  void set_database_reserve(std::uint64_t bytes) override { inner_.set_database_reserve(bytes); }

 private:
  Storage& inner_;
  Stall& stall_;
  std::deque<AppendedEntry> latest_;
};

// Holds up apply().
class StallingMachine final : public StateMachine {
 public:
  //   Borrows    both for its lifetime.
  StallingMachine(StateMachine& inner, Stall& stall) : inner_(inner), stall_(stall) {}

  Task<std::vector<SharedBytes>> apply(std::span<const raft::Command> commands) override {
    co_await stall_.passed();
    std::vector<SharedBytes> results = co_await inner_.apply(commands);
    if (on_change) on_change();
    co_return results;
  }

  Task<std::unique_ptr<StateImage>> image() override { return inner_.image(); }
  Task<> restore(SnapshotReader& in) override {
    co_await inner_.restore(in);
    if (on_change) on_change();
  }
  [[nodiscard]] bool can_abandon_restore() const override { return inner_.can_abandon_restore(); }
  [[nodiscard]] std::uint64_t newest_behaviour() const override {
    return inner_.newest_behaviour();
  }
  [[nodiscard]] std::string state_machine_name() const override {
    return inner_.state_machine_name();
  }
  [[nodiscard]] DurableStateMachine* as_durable() override { return inner_.as_durable(); }
  [[nodiscard]] StateMachineKind state_machine_kind() const override {
    return inner_.state_machine_kind();
  }
  [[nodiscard]] LayoutRules layout_rules() const override { return inner_.layout_rules(); }

  [[nodiscard]] const StateMachine& inner() const { return inner_; }

  // Is called while nothing else uses the state machine.
  std::function<void()> on_change;

 private:
  StateMachine& inner_;
  Stall& stall_;
};

}  // namespace coracle::raft::service_detail
