#include <coracle/raft/transport/nesting.h>

#include <coracle/net/msgpack/value_scanner.h>
#include <coracle/net/unpacker.h>

namespace coracle::raft {

bool is_nested_deeper(std::span<const std::byte> command, std::size_t levels) {
  if (command.size() <= levels) return false;
  net::ValueScanner scanner({.message_bytes_max = command.size(), .nesting_max = levels});
  if (scanner.scan(command) != net::ValueScanner::Status::refused) return false;
  net::Unpacker in(command);
  return in.skip() && in.at_end();
}

}  // namespace coracle::raft
