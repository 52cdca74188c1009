#include <coracle/raft/service/server/call_guard.h>

#include <spdlog/fmt/fmt.h>
#include <sysexits.h>

#include <cstdlib>

#include <coracle/runtime/basics/format_into.h>

namespace coracle::raft::service_detail {
namespace {

using namespace std::chrono_literals;

constexpr auto kForceAfter = 10s;
constexpr auto kGracefulStop = 6s;  // to drain the API, and to hand over

// Needs neither a loop nor memory.
template <class... Values>
void log_directly(std::string_view level, fmt::format_string<const Values&...> format,
                  const Values&... values) {
  std::array<char, 768> line{};
  LastWords::log(level, format_into(line, format, values...));
}

}  // namespace

void CallGuard::report_crash(std::string_view ending) const {
  const char* const query = MachineCall::LongRead::of_this_thread();
  if (query == nullptr && call_.function().empty()) return;
  MachineCall::Room room;
  log_directly("error",
               "node={} event=state_machine_crashed call={}{} what=\"the process {}\" "
               "advice=\"docs/operate/bugs.md says how to check that this call is the cause\"",
               server_, query != nullptr ? "long_read query=" : "",
               query != nullptr ? query : call_.describe(room), ending);
}

// While the loop runs, the node's Watchdog reports a hang, and the server may still hand over.
void CallGuard::look(bool was_told_to_stop) {
  step_.observe(call_.steps());
  loop_.observe(call_.looks);
  stop_.observe(was_told_to_stop ? 1 : 0);
  look_at_long_reads(was_told_to_stop);
  if (call_.function().empty()) return;
  const bool is_blocked = loop_.time >= 2s;
  MachineCall::Room room;
  if (was_told_to_stop && step_.time >= kForceAfter &&
      (is_blocked || stop_.time >= kGracefulStop)) {
    log_directly("error", "node={} event=exits_by_force call={} for={}s", server_,
                 call_.describe(room), step_.time.count());
    std::_Exit(EX_SOFTWARE);
  }
  if (step_.time == 0s) next_warning_ = patience_with(call_.function());
  if (!is_blocked || step_.time < next_warning_) return;
  next_warning_ = step_.time + 1min;
  log_directly(
      "warning",
      "node={} event=state_machine_hangs call={} for={}s advice=\"the process does nothing "
      "else: see docs/operate/bugs.md\"",
      server_, call_.describe(room), step_.time.count());
}

// Nothing can interrupt one, and the server cannot end before it.
void CallGuard::look_at_long_reads(bool was_told_to_stop) {
  constexpr auto kSlow = 8s;
  const auto [number, query] = call_.oldest_long_read();
  long_read_.observe(number);
  if (number == 0) return;
  if (was_told_to_stop && long_read_.time >= kForceAfter && stop_.time >= kGracefulStop) {
    log_directly("error", "node={} event=exits_by_force call=long_read query={} for={}s", server_,
                 query, long_read_.time.count());
    std::_Exit(EX_SOFTWARE);
  }
  if (long_read_.time % 1min != kSlow) return;
  log_directly("warning",
               "node={} event=long_read_is_slow query={} for={}s advice=\"commands go on, but it "
               "keeps a thread and an old state\"",
               server_, query, long_read_.time.count());
}

}  // namespace coracle::raft::service_detail
