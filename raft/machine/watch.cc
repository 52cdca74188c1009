#include <coracle/raft/watch.h>

#include <cerrno>
#include <charconv>
#include <tuple>

#include <coracle/raft/log/bytes_codec.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft {

std::string WatchPosition::to_string() const {
  return std::to_string(cluster) + '-' + std::to_string(index) + '-' + std::to_string(offset);
}

std::optional<WatchPosition> WatchPosition::parse(std::string_view text) {
  WatchPosition position;
  if (text.empty()) return position;
  const char* next = text.data();
  const char* const end = next + text.size();
  for (std::uint64_t* number : {&position.cluster, &position.index, &position.offset}) {
    if (number != &position.cluster) {
      if (next == end || *next != '-') return std::nullopt;
      ++next;
    }
    const std::from_chars_result read = std::from_chars(next, end, *number);
    if (read.ec != std::errc()) return std::nullopt;
    next = read.ptr;
  }
  return next == end ? std::optional(position) : std::nullopt;
}

WatchExpired::WatchExpired(std::string_view subject) : Error(ERANGE, "watch", subject) {}

}  // namespace coracle::raft

namespace coracle::net {

void Codec<raft::WatchPosition>::pack(Packer& out, const raft::WatchPosition& value) {
  out.string(value.to_string());
}

bool Codec<raft::WatchPosition>::unpack(Unpacker& in, raft::WatchPosition& value) {
  std::string_view text;
  if (!in.string(text)) return false;
  const std::optional<raft::WatchPosition> parsed = raft::WatchPosition::parse(text);
  if (!parsed) return in.fail("expected the position of a watch, got " + quote(text));
  value = *parsed;
  return true;
}

void Codec<raft::WatchEvent>::pack(Packer& out, const raft::WatchEvent& value) {
  pack_fields(out, std::tie(value.key, value.data, value.position));
}

bool Codec<raft::WatchEvent>::unpack(Unpacker& in, raft::WatchEvent& value) {
  return unpack_fields(in, std::tie(value.key, value.data, value.position));
}

}  // namespace coracle::net
