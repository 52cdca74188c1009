#include <coracle/raft/machine/machine_call.h>

#include <span>

#include <coracle/runtime/basics/format_into.h>

namespace coracle::raft {
namespace {

thread_local const char* long_read_of_thread = nullptr;

}  // namespace

std::string_view MachineCall::function() const {
  const char* const function = function_.load(kRelaxed);
  return function == nullptr ? "" : function;
}

std::string_view MachineCall::describe(Room& room) const {
  const bool is_query = function() == "query";
  const LogIndex first = first_.load(kRelaxed);
  const LogIndex last = last_.load(kRelaxed);
  std::span<char> rest = room;
  const auto keep = [&rest](std::string_view text) { rest = rest.subspan(text.size()); };
  keep(format_into(rest, "{}", function().substr(0, 32)));
  if (first > 0) keep(format_into(rest, " {}={}", is_query ? "after_entry" : "entry", first));
  if (last > first) keep(format_into(rest, "..{}", last));
  if (const char* const name = name_.load(kRelaxed)) {
    keep(format_into(rest, " {}={}", is_query ? "query" : "command",
                     std::string_view(name).substr(0, 128)));
  }
  return {room.data(), rest.data()};
}

MachineCall::LongRead::LongRead(MachineCall* call, const char* query) : call_(call) {
  if (call == nullptr) return;
  const std::lock_guard lock(call->long_reads_lock_);
  number_ = ++call->long_reads_begun_;
  long_read_of_thread = call->long_reads_[number_] = query;
}

MachineCall::LongRead::~LongRead() {
  if (call_ == nullptr) return;
  const std::lock_guard lock(call_->long_reads_lock_);
  call_->long_reads_.erase(number_);
  long_read_of_thread = nullptr;
}

const char* MachineCall::LongRead::of_this_thread() { return long_read_of_thread; }

std::pair<std::uint64_t, const char*> MachineCall::oldest_long_read() const {
  const std::lock_guard lock(long_reads_lock_);
  if (long_reads_.empty()) return {};
  return *long_reads_.begin();
}

}  // namespace coracle::raft
