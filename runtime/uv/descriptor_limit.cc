#include <coracle/runtime/uv/descriptor_limit.h>

#include <mutex>
#include <optional>

namespace coracle::runtime_detail::uv {
namespace {

std::mutex limit_mutex;                   // several threads may start loops at once
std::optional<rlim_t> soft_limit_before;  // set if it was raised

rlimit present_limit() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return limit;
}

}  // namespace

void raise_descriptor_limit() {
  const std::scoped_lock lock(limit_mutex);
  const rlimit before = present_limit();
  if (before.rlim_cur == before.rlim_max) return;
  const rlimit raised{.rlim_cur = before.rlim_max, .rlim_max = before.rlim_max};
  if (::setrlimit(RLIMIT_NOFILE, &raised) == 0) soft_limit_before = before.rlim_cur;
}

rlimit descriptor_limit_of_children() {
  const std::scoped_lock lock(limit_mutex);
  rlimit limit = present_limit();
  if (limit.rlim_cur == limit.rlim_max) limit.rlim_cur = soft_limit_before.value_or(limit.rlim_cur);
  return limit;
}

}  // namespace coracle::runtime_detail::uv
