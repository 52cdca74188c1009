#include <coracle/raft/service/sim/recorded_machine.h>

#include <algorithm>
#include <utility>

#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {

RecordedMachine::RecordedMachine(StateMachine& own, ServiceHistory& history,
                                 RunningMachines& running, ServerId server)
    : own_(own),
      durable_(own.as_durable()),
      history_(history),
      running_(running),
      server_(server),
      is_busy_(durable_ != nullptr) {
  running[server] = this;
}

Task<std::vector<SharedBytes>> RecordedMachine::apply(std::span<const raft::Command> commands) {
  is_busy_ = true;
  std::vector<SharedBytes> results;
  while (results.size() < commands.size() && !history_.has_mistake()) {
    const auto rest = commands.subspan(results.size());
    std::size_t count = 1;
    while (count < rest.size() && history_.has(rest[count].index)) ++count;
    co_await apply_part(rest.first(count), results);
  }
  if (durable_ == nullptr) co_await end_change();
  coracle::Event never;
  if (history_.has_mistake()) co_await never.wait();
  co_return results;
}

// Saving the state is what takes most of the time, so the other servers do it only now and then.
Task<> RecordedMachine::apply_part(std::span<const raft::Command> part,
                                   std::vector<SharedBytes>& results) {
  constexpr LogIndex kSaveEvery = 16;
  const LogIndex end = part.back().index;
  must_save_ =
      must_save_ || !history_.has(end) || last_ == 0 || last_ / kSaveEvery != end / kSaveEvery;
  behaviour_ = part.back().behaviour;
  try {
    const std::vector<SharedBytes> own =
        co_await apply_named(own_, part, history_.begins(part.front()));
    for (std::size_t at = 0; at < part.size(); ++at)
      history_.applied(part[at], results.emplace_back(own[at]),
                       std::exchange(last_, part[at].index));
  } catch (const Mistake& mistake) {
    history_.note(mistake.what());
  }
}

Task<> RecordedMachine::end_change() {
  try {
    if (std::exchange(must_save_, false) && history_.is_open()) {
      std::string failure;  // the model reports it
      auto taken = co_await image_or_none(own_, failure);
      std::optional<SavedState> state = co_await Replica::write(std::move(taken), behaviour_);
      if (state) history_.saved(last_, *std::move(state));
    }
  } catch (const Mistake& mistake) {
    history_.note(mistake.what());
  }
  is_busy_ = false;
}

Task<std::unique_ptr<StateImage>> RecordedMachine::image() {
  const CrashReport::Activity activity("image()", CrashReport::kAllCommands);
  co_return co_await own_.image();
}

// It may fail because of the disk. The model finds out whether it fails by itself.
Task<> RecordedMachine::restore(SnapshotReader& in) {
  const CrashReport::Activity activity("restore()", CrashReport::kAllCommands);
  is_busy_ = true;
  must_save_ = false;
  last_ = 0;
  co_await own_.restore(in);
  is_busy_ = durable_ != nullptr;
}

Task<std::vector<SharedBytes>> RecordedMachine::load_progress() {
  std::vector<SharedBytes> records = co_await durable_->load_progress();
  if (!records.empty())
    history_.note("without a directory, the state machine must get a new, empty database");
  is_busy_ = false;
  co_return records;
}

Task<> RecordedMachine::commit(const ApplyProgress& progress) {
  const CrashReport::Activity activity("commit()", CrashReport::kAllCommands);
  is_busy_ = true;
  try {
    co_await durable_->commit(progress);
  } catch (const std::exception& thrown) {
    history_.note("commit() has thrown " + quote(thrown.what()));
    throw;
  }
  co_await end_change();
}

}  // namespace coracle::raft::service_detail
