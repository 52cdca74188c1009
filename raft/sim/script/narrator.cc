#include <coracle/raft/sim/script/narrator.h>

#include <array>
#include <cstdint>
#include <cstdio>

namespace coracle::raft::sim {

void Narrator::settle() {
  last_.clear();
  if (repeated_ == 0) return;
  const std::string times = repeated_ == 1 ? "once" : std::to_string(repeated_) + " times";
  repeated_ = 0;
  tell_("             (The same " + times + " more.)");
}

void Narrator::say(const Note& note) {
  if (note.text == last_ && last_at_ == note.when) {
    ++repeated_;
    return;
  }
  settle();
  last_ = note.text;
  last_at_ = note.when;
  const std::int64_t tenths = note.when.time_since_epoch().count() / 100'000;
  std::array<char, 32> time{};
  std::snprintf(time.data(), time.size(), "%6lld.%lld ms  ", static_cast<long long>(tenths / 10),
                static_cast<long long>(tenths % 10));
  tell_(time.data() + note.text);
}

}  // namespace coracle::raft::sim
