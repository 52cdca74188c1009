// What a server of the demo shows of its data. No other server has one.
#pragma once

#include <coracle/raft/service/view/data_texts.h>
#include <coracle/raft/service/view/server_observer.h>

namespace coracle::service_detail {

class DataWindow {
 public:
  //   Borrows    everything for its lifetime.
  DataWindow(const Definition& service, const StallingStorage& storage,
             const StallingMachine& machine)
      : service_(service),
        storage_(storage),
        machine_(machine),
        texts_([this](std::span<const std::byte> command) {
          const bool is_map =
              !service_.describe_command &&
              dynamic_cast<const raft::ReplicatedMap*>(&machine_.inner()) != nullptr;
          return is_map ? text_of_map_command(command) : text_of_command(service_, command);
        }) {}

  void add_to(Observation& seen, const raft::Log& log) {
    for (const raft::AppendedEntry& each : storage_.latest()) texts_.add(each.index, each.entry);
    seen.commands = texts_.of(log);
    if (!machine_.is_changing() && described_ != seen.status.applied_index && now() >= next_) {
      constexpr int kRest = 50;  // a large state is described less often
      const auto began = std::chrono::steady_clock::now();
      holds_ = summary_of(service_, machine_.inner());
      described_ = seen.status.applied_index;
      next_ = deadline_after(now(), kRest * (std::chrono::steady_clock::now() - began));
    }
    seen.holds = holds_;
  }

 private:
  const Definition& service_;
  const StallingStorage& storage_;
  const StallingMachine& machine_;
  EntryTexts texts_;
  std::string holds_;
  raft::LogIndex described_ = 0;
  TimePoint next_{};
};

}  // namespace coracle::service_detail
