// What a server of the demo shows of its data. No other server has one.
#pragma once

#include <coracle/raft/service/observer/server_observer.h>
#include <coracle/raft/service/page/entry_texts.h>
#include <coracle/raft/service/text/data_texts.h>

namespace coracle::raft::service_detail {

class DataWindow {
 public:
  //   Borrows    everything for its lifetime.
  DataWindow(const Definition& service, const StallingStorage& storage, StallingMachine& machine)
      : service_(service),
        storage_(storage),
        machine_(machine),
        texts_([this](std::span<const std::byte> command) {
          return text_of_command(service_, command);
        }) {
    machine.on_change = [this] {
      if (holds_ != kTooLargeToShow) holds_ = summary_of(service_, machine_.inner());
    };
    if (machine.as_durable() == nullptr) machine.on_change();
  }

  void add_to(Observation& seen, const Log& log) {
    for (const AppendedEntry& each : storage_.latest()) texts_.add(each.index, each.entry);
    seen.commands = texts_.of(log);
    seen.holds = holds_;
  }

 private:
  const Definition& service_;
  const StallingStorage& storage_;
  const StallingMachine& machine_;
  EntryTexts texts_;
  std::string holds_;
};

}  // namespace coracle::raft::service_detail
