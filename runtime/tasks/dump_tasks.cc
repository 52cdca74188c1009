#include <coracle/runtime/dump_tasks.h>

#include <spdlog/fmt/fmt.h>

#include <chrono>
#include <ostream>
#include <vector>

#include <coracle/runtime/core/describe_fiber.h>
#include <coracle/runtime/core/fiber_group.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/task.h>

namespace coracle {

using runtime_detail::FiberGroup;

namespace {

// Appends the fiber and, indented below it, its children in the order in which they were spawned,
// those of outer groups first.
void append_tree(const Fiber& root, Duration waited_min, std::string& text) {
  struct Place {
    const Fiber* fiber;
    int depth;
  };
  std::vector<Place> stack{{&root, 0}};
  while (!stack.empty()) {
    const Place place = stack.back();
    stack.pop_back();
    const std::string lines = describe_fiber(*place.fiber, waited_min);
    for (std::size_t at = 0; at < lines.size();) {
      const std::size_t end = lines.find('\n', at) + 1;
      text.append(static_cast<std::size_t>(place.depth) * 2, ' ').append(lines, at, end - at);
      at = end;
    }
    for (const FiberGroup* group = place.fiber->opened_group(); group != nullptr;
         group = group->outer()) {
      for (const Fiber* child = group->last_child(); child != nullptr;
           child = FiberGroup::previous_sibling(*child)) {
        stack.push_back({child, place.depth + 1});
      }
    }
  }
}

}  // namespace

void dump_tasks(std::ostream& stream) { dump_tasks(stream, std::chrono::seconds(1)); }

void dump_tasks(std::ostream& stream, Duration waited_min) {
  const Loop& loop = Loop::current();
  std::string text;
  if (const Fiber* main = loop.main_fiber()) append_tree(*main, waited_min, text);
  stream << text;
  stream.flush();
}

}  // namespace coracle
