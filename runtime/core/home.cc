#include <coracle/runtime/core/home.h>

#include <mutex>
#include <string>
#include <unordered_map>

#include <coracle/runtime/check.h>

namespace coracle::runtime_detail {
namespace {

// Identifies a thread: the address of something that each thread has.
using Thread = Loop* const*;

Thread own_thread() { return &current_loop_of_thread; }

// The loops that exist, and their threads.
struct Loops {
  std::mutex mutex;
  std::unordered_map<const Loop*, Thread> threads;
};

// Never destroyed, because a loop may end after the static objects.
Loops& loops() {
  static auto* all = new Loops();
  return *all;
}

bool is_on_another_thread(const Loop* loop) {
  const std::lock_guard lock(loops().mutex);
  const auto found = loops().threads.find(loop);
  return found != loops().threads.end() && found->second != own_thread();
}

}  // namespace

void Home::loop_begins(const Loop& loop) {
  const std::lock_guard lock(loops().mutex);
  loops().threads[&loop] = own_thread();
}

void Home::loop_ends(const Loop& loop) {
  const std::lock_guard lock(loops().mutex);
  loops().threads.erase(&loop);
}

void Home::look_closer(std::string_view kind, std::string_view name) const {
  if (loop_ != nullptr && is_on_another_thread(loop_)) {
    fail_check("an object is used only on the thread of its loop",
               std::string(kind) + (name.empty() ? "" : " ") + std::string(name) +
                   " must be used only on the thread of its loop: let that loop do it, through "
                   "a Portal or LoopRef::post(), or send it a value through a Oneshot");
  }
  if (const Loop* current = Loop::current_or_null()) loop_ = current;
}

}  // namespace coracle::runtime_detail
