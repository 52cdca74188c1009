#include <coracle/raft/service/sim/script_process.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <span>
#include <string_view>
#include <utility>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {
namespace {

Task<> read_all(PipeReader& pipe, std::string& text) {
  std::array<std::byte, 4096> buffer{};
  while (const std::size_t count = co_await pipe.read(buffer)) {
    text.append(reinterpret_cast<const char*>(buffer.data()), count);
  }
}

// Moves all complete lines from `text` to the recording or, if they are not records, to `output`.
void sort_lines(std::string& text, Recording& recording, std::string& output) {
  std::size_t begin = 0;
  for (std::size_t end = text.find('\n'); end != std::string::npos; end = text.find('\n', begin)) {
    const std::string_view line = std::string_view(text).substr(begin, end - begin);
    if (line.starts_with(R"({"is":")")) {
      recording.add(line);
    } else {
      output.append(line).append("\n");
    }
    begin = end + 1;
  }
  text.erase(0, begin);
}

Task<> read_records(PipeReader& pipe, Recording& recording, std::string& output) {
  std::string ahead;
  std::array<std::byte, 65536> buffer{};
  while (const std::size_t count = co_await pipe.read(buffer)) {
    ahead.append(reinterpret_cast<const char*>(buffer.data()), count);
    sort_lines(ahead, recording, output);
  }
  if (!ahead.starts_with("{")) output += ahead;  // else the process died while it wrote a record
}

// A process that dies early does not read everything.
Task<> write_all(PipeWriter& pipe, const std::string& text) {
  try {
    co_await pipe.write(std::as_bytes(std::span(text)));
  } catch (const Error& error) {
    if (error.code() != std::errc::broken_pipe) throw;
  }
  pipe.close();
}

// An interrupted script has no result, so this process counts as interrupted, too. Whoever stops a
// service sends SIGTERM to all its processes, in any order.
Task<> end_if_interrupted(ExitStatus status) {
  if (status.signal != SIGINT && status.signal != SIGTERM) co_return;
  co_await yield();  // throws if the signal has arrived here
  std::raise(status.signal);
  coracle::Event never;
  co_await never.wait();
}

// A failed check names the rule that was broken, and then where it was checked.
std::string_view rule_of(std::string_view failure) {
  constexpr std::string_view kCheck = "check failed: ";
  if (failure.starts_with(kCheck)) failure.remove_prefix(kCheck.size());
  return failure.substr(0, failure.find('\n'));
}

// It also names the simulated host on which that happened, if there is one.
std::string_view host_of(std::string_view failure) {
  constexpr std::string_view kHost = ", on host ";
  const std::size_t found = failure.find(kHost);
  if (found == std::string_view::npos) return {};
  failure.remove_prefix(found + kHost.size());
  return failure.substr(0, failure.find(','));
}

}  // namespace

Task<PlayedScript> play_script(std::string script, std::vector<std::string> arguments,
                               Recording* recording) {
  arguments.insert(arguments.begin(), {spelled("scenario"), "-"});
  if (recording != nullptr) arguments.emplace_back("--records");
  ProcessOptions options(this_program(), arguments);
  options.input = options.output = options.error = ChildStream::pipe;
  options.own_group = true;  // Ctrl-C is for this process, which then ends the script
  Process process = Process::spawn(options);
  PlayedScript played;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("script", write_all, std::ref(process.input()), std::cref(script));
    group.spawn("errors", read_all, std::ref(process.error()), std::ref(played.errors));
    if (recording == nullptr) {
      group.spawn("output", read_all, std::ref(process.output()), std::ref(played.output));
    } else {
      group.spawn("output", read_records, std::ref(process.output()), std::ref(*recording),
                  std::ref(played.output));
    }
    co_return;
  });
  played.status = co_await process.wait();
  co_await end_if_interrupted(played.status);
  if (recording != nullptr && !recording->ended()) {
    const std::string failure = failure_of(played);
    recording->died(rule_of(failure), host_of(failure), failure);
  }
  co_return played;
}

// The process prints a trace if requested, then `passed script`, or `FAILED script` and the reason.
// A check that fails reports it on standard error.
std::string failure_of(const PlayedScript& played) {
  if (played.status.success()) return {};
  const std::string advice = named(
      "  To debug it, save the script with --print, and run `coracle scenario FILE` in a "
      "debugger.\n");
  if (const std::string report = crash_report_in(played.errors); !report.empty())
    return report + advice;
  const std::size_t result = played.output.rfind("FAILED script\n");
  // A service may print there, too.
  const bool has_reported = result != std::string::npos && played.status.signal == 0;
  if (!has_reported && !played.errors.empty()) return played.errors;
  if (played.status.signal != 0)
    return "the process died of signal " + std::to_string(played.status.signal) + "\n" + advice;
  if (result == std::string::npos) return "the process died";
  const std::string why = played.output.substr(played.output.find('\n', result) + 1);
  return why.empty() ? "the process died" : why;
}

}  // namespace coracle::raft::service_detail
