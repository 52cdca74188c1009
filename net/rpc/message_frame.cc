#include <coracle/net/rpc/message_frame.h>

#include <coracle/net/msgpack/value_header.h>

namespace coracle::net {
namespace {

// Recognizes another protocol by its first byte, not after reading a megabyte.
bool begins_well(std::span<const std::byte> bytes, Malformation& malformation) {
  ValueHeader head;
  if (read_head(bytes, head) != HeadStatus::whole) return true;  // left to the scanner
  if (head.type == ValueType::array && (head.number == 3 || head.number == 4)) return true;
  constexpr std::byte kTlsHandshake{22};
  const char* hint = bytes.front() == kTlsHandshake ? " (does the peer use TLS?)" : "";
  if (bytes.front() >= std::byte{'A'} && bytes.front() <= std::byte{'Z'})  // GET, HTTP/1.1
    hint = " (does the peer use HTTP? Then the port is the wrong one)";
  malformation = {0, "a message is an array of 3 or 4 elements, got " + head.describe() + hint};
  return false;
}

}  // namespace

Decoded scan_message(ValueScanner& scanner, std::span<const std::byte> bytes, RpcMessage& message,
                     Malformation& malformation) {
  if (bytes.empty()) return Decoded::incomplete;
  if (!begins_well(bytes, malformation)) return Decoded::malformed;
  switch (scanner.scan(bytes)) {
    case ValueScanner::Status::cut: return Decoded::incomplete;
    case ValueScanner::Status::refused:
      malformation = {scanner.refused_at(), scanner.refusal()};
      return Decoded::malformed;
    case ValueScanner::Status::whole: break;
  }
  Unpacker in(bytes.first(scanner.size()));
  if (unpack_message(in, message)) return Decoded::message;
  malformation = {in.failed_at(), std::string(in.error())};
  return Decoded::malformed;
}

}  // namespace coracle::net
