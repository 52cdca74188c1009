// What the process uses, as Linux reports it in /proc (proc_pid_stat(5)).
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <limits>
#include <sstream>
#include <string>

#include <coracle/runtime/core/memory_limit.h>
#include <coracle/runtime/uv/uv_back_end.h>

namespace coracle::runtime_detail::uv {

#if defined(__linux__)

namespace {

std::uint64_t count_descriptors() {
  std::error_code failure;
  const std::filesystem::directory_iterator all("/proc/self/fd", failure);
  if (failure) return 0;
  const auto count = std::distance(begin(all), end(all));
  return static_cast<std::uint64_t>(count - 1);  // without the one that reads the directory
}

}  // namespace

std::optional<ProcessUsage> UvBackEnd::process_usage() {
  constexpr int kAfterState = 18;  // fields between the state and the start time
  std::string line;
  std::getline(std::ifstream("/proc/self/stat"), line);
  const std::size_t name_end = line.rfind(')');  // the name may contain anything
  if (name_end == std::string::npos) return std::nullopt;
  std::istringstream fields(line.substr(name_end + 1));
  std::string skipped;
  fields >> skipped;  // the state
  const auto skip = [&](int count) {
    while (count-- > 0) fields >> skipped;
  };
  std::int64_t start = 0;  // after the machine was booted, like the loop's clock
  std::uint64_t pages = 0;
  ProcessUsage usage;
  skip(kAfterState);
  fields >> start >> usage.virtual_bytes >> pages;
  if (!fields) return std::nullopt;

  const Duration tick = std::chrono::nanoseconds(std::chrono::seconds(1)) / sysconf(_SC_CLK_TCK);
  timespec used{};  // /proc has only ticks of 10 ms, and a young server has used none
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  usage.cpu_time = std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
  // Computed once, because the two clocks drift, and a new time would look like a restart.
  static const WallTime started = wall_time() - (now() - TimePoint(start * tick));
  usage.started = started;
  usage.resident_bytes = pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  usage.open_descriptors = count_descriptors();
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0) usage.descriptors_max = limit.rlim_cur;
  return usage;
}

std::optional<MemoryUse> UvBackEnd::memory_use() {
  std::size_t resident = 0;
  if (uv_resident_set_memory(&resident) != 0) return std::nullopt;
  return MemoryUse{.resident_bytes = resident, .bytes_max = memory_limit()};
}

#else

std::optional<MemoryUse> UvBackEnd::memory_use() { return std::nullopt; }
std::optional<ProcessUsage> UvBackEnd::process_usage() { return std::nullopt; }

#endif

}  // namespace coracle::runtime_detail::uv
