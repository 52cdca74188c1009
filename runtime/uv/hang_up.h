// Tells a dying process's peers of its end. The kernel would close its sockets only after it has
// dumped the core, and freed all memory.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace coracle::runtime_detail::uv {

class HangUp {
 public:
  // Leaves out the ports of the `shared` sockets, which outlive this process.
  HangUp(std::vector<std::uint16_t> ports, std::span<const int> shared);
  HangUp(const HangUp&) = delete;
  HangUp& operator=(const HangUp&) = delete;
  ~HangUp();

  // Shuts down the listeners on those ports, and the TCP connections with FD_CLOEXEC. It closes
  // nothing, so all locks stay. For a signal handler; does nothing without /proc.
  void carry_out() const;

 private:
  std::vector<std::uint16_t> ports_;
  int descriptors_;  // their folder, because a dying process may have no descriptor left
};

}  // namespace coracle::runtime_detail::uv
