// Notices that an object of a loop is used on another thread. Internal.
#pragma once

#include <string_view>

#include <coracle/runtime/core/loop.h>

namespace coracle::runtime_detail {

// The loop that an object belongs to: the one that it was created for, or the first one that uses
// it. After that loop has ended, the next one that uses it. Loops on one thread, as in a
// simulation, may share an object.
class Home {
 public:
  Home() = default;
  explicit Home(const Loop* loop) : loop_(loop) {}

  // Fails a check on any thread but that of the loop. `kind` and `name` say which object is being
  // used: "a Mutex", or "the connection" and "127.0.0.1:7000".
  void check(std::string_view kind, std::string_view name = {}) const {
    if (loop_ != Loop::current_or_null()) [[unlikely]]
      look_closer(kind, name);
  }

  // For Loop: it exists from now on, on this thread; it ends now.
  static void loop_begins(const Loop& loop);
  static void loop_ends(const Loop& loop);

 private:
  void look_closer(std::string_view kind, std::string_view name) const;

  mutable const Loop* loop_ = nullptr;
};

}  // namespace coracle::runtime_detail
