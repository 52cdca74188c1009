// What the state machine is doing right now, so that a crash or a hang can name it.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string_view>

#include <coracle/raft/migrations.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// One thread at a time changes it. Any thread may read it, also in a signal handler.
// Borrows all texts for its lifetime.
class MachineCall {
 public:
  // A function such as "apply" or "query" begins, and ends.
  void begin(const char* function) {
    function_.store(function, kRelaxed);
    narrow(0, 0);
  }
  void end() { begin(nullptr); }
  // It works on these entries now, and on the command or query with this name.
  void narrow(LogIndex first, LogIndex last, const char* name = nullptr) {
    first_.store(first, kRelaxed);
    last_.store(last, kRelaxed);
    set_name(name);
  }
  void set_name(const char* name) {
    name_.store(name, kRelaxed);
    steps_.store(steps_.load(kRelaxed) + 1, kRelaxed);
  }

  // Returns    an empty text between calls.
  [[nodiscard]] std::string_view function() const;
  // Returns    a number that each of the functions above changes.
  [[nodiscard]] std::uint64_t steps() const { return steps_.load(kRelaxed); }
  [[nodiscard]] bool has_name() const { return name_.load(kRelaxed) != nullptr; }
  // Returns    `apply entry=7 command=split`, in `room`. Allocates nothing.
  using Room = std::array<char, 256>;
  [[nodiscard]] std::string_view describe(Room& room) const;

  // While it lives, this thread works on a long read, beside the calls above.
  class LongRead {
   public:
    // `call` may be null.
    LongRead(MachineCall* call, const char* query);
    LongRead(const LongRead&) = delete;
    LongRead& operator=(const LongRead&) = delete;
    ~LongRead();

    // Returns    the name of its query; nullptr if this thread has none.
    [[nodiscard]] static const char* of_this_thread();

   private:
    MachineCall* const call_;
    std::uint64_t number_ = 0;
  };
  // Returns    its number and query; 0 if none runs. Not for a signal handler.
  [[nodiscard]] std::pair<std::uint64_t, const char*> oldest_long_read() const;

  // How often the Watchdog has looked at it: this stands still while the loop is blocked.
  std::atomic<std::uint64_t> looks = 0;
  // How often each command or query of a service has thrown. Only for the loop.
  std::map<std::string_view, std::uint64_t> exceptions;
  // As of the last call, if the service can have migrations. Only for the loop.
  std::optional<MigrationStatus> migration;

 private:
  static constexpr std::memory_order kRelaxed = std::memory_order_relaxed;

  std::atomic<const char*> function_ = nullptr;
  std::atomic<const char*> name_ = nullptr;
  std::atomic<LogIndex> first_ = 0;
  std::atomic<LogIndex> last_ = 0;
  std::atomic<std::uint64_t> steps_ = 0;

  mutable std::mutex long_reads_lock_;
  std::map<std::uint64_t, const char*> long_reads_;
  std::uint64_t long_reads_begun_ = 0;
};

// Returns    after how long a call of this function is reported.
[[nodiscard]] constexpr std::chrono::seconds patience_with(std::string_view function) {
  return std::chrono::seconds(function == "restore" ? 60 : 5);
}

}  // namespace coracle::raft
