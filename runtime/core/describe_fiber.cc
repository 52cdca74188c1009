#include <coracle/runtime/core/describe_fiber.h>

#include <spdlog/fmt/fmt.h>

#include <chrono>
#include <vector>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/quote.h>

namespace coracle {

using runtime_detail::FrameLink;

namespace {

constexpr std::size_t kShownFrames = 50;  // of a long chain, at either end
constexpr std::size_t kLoggedFrames = 8;

std::string state_of(const Fiber& fiber, Duration waited_min) {
  if (fiber.loop().running_fiber() == &fiber) return "running";
  const runtime_detail::Leaf* leaf = fiber.pending();
  if (leaf == nullptr || !leaf->waiting()) return "ready";
  const Duration waited = fiber.loop().back_end().now() - fiber.waits_since();
  if (waited < waited_min) return fmt::format("waits for {}", leaf->waits_for());
  return fmt::format("waits for {}, for {} s", leaf->waits_for(),
                     std::chrono::duration_cast<std::chrono::seconds>(waited).count());
}

}  // namespace

std::string task_label(std::string_view name) {
  constexpr std::size_t kBytesMax = 200;
  std::string quoted = quote(name, kBytesMax);
  const bool is_plain =
      quoted.size() == name.size() + 2 && quoted.compare(1, name.size(), name) == 0;
  return is_plain && name.find('=') == name.npos ? std::string(name) : quoted;
}

std::string await_chain(const Fiber& fiber) {
  std::string text;
  std::size_t shown = 0;
  for (const FrameLink* frame = fiber.innermost(); frame != nullptr && frame->parent != nullptr;
       frame = frame->parent) {
    if (shown++ == kLoggedFrames) return "...>" + text;
    const std::source_location& at = frame->awaiting;
    text = fmt::format("{}:{}{}{}", at.file_name(), at.line(), text.empty() ? "" : ">", text);
  }
  return text;
}

std::string describe_fiber(const Fiber& fiber, Duration waited_min) {
  std::string text =
      fmt::format("{} ({})\n", task_label(fiber.name()), state_of(fiber, waited_min));
  std::vector<const FrameLink*> chain;
  for (const FrameLink* frame = fiber.innermost(); frame != nullptr; frame = frame->parent) {
    // The root frame belongs to the runtime, not to the user: leave it out.
    if (frame->parent != nullptr) chain.push_back(frame);
  }
  const std::size_t frames = chain.size();
  for (std::size_t depth = 0; depth < frames; ++depth) {
    if (frames > 2 * kShownFrames && depth == kShownFrames) {
      text += fmt::format("  ... {} more awaits ...\n", frames - 2 * kShownFrames);
      depth = frames - kShownFrames;
    }
    const std::source_location& at = chain[frames - 1 - depth]->awaiting;
    if (at.line() == 0) continue;  // has not awaited anything yet
    text += fmt::format("  at {}:{}\n", at.file_name(), at.line());
  }
  return text;
}

}  // namespace coracle
