#include <coracle/raft/log/keyed_command.h>

#include <xxhash.h>

#include <coracle/raft/log/little_endian.h>

namespace coracle::raft {

SharedBytes encode_keyed(const IdempotencyKey& key, std::span<const std::byte> command) {
  ValueWriter out;
  out.number(static_cast<std::uint64_t>(key.lifetime.count()));
  out.number(std::uint64_t{key.fingerprint ? *key.fingerprint
                                           : XXH3_64bits(command.data(), command.size())});
  out.number(std::uint64_t{key.text.size()});
  out.bytes(std::as_bytes(std::span(key.text)));
  out.bytes(command);
  return out.take();
}

std::optional<KeyedCommand> decode_keyed(std::span<const std::byte> data) {
  constexpr std::size_t kNumberBytes = 24;
  ValueReader in(data);
  KeyedCommand keyed;
  keyed.lifetime = Duration(static_cast<std::int64_t>(in.number<std::uint64_t>()));
  keyed.fingerprint = in.number<std::uint64_t>();
  const auto size = in.number<std::uint64_t>();
  if (in.failed() || size > data.size() - kNumberBytes) return std::nullopt;
  keyed.key.assign(reinterpret_cast<const char*>(data.data()) + kNumberBytes, size);
  keyed.command = data.subspan(kNumberBytes + size);
  return keyed;
}

SharedBytes keyed_result(KeyVerdict verdict, std::span<const std::byte> result) {
  ValueWriter out;
  out.number(static_cast<std::uint8_t>(verdict));
  out.bytes(result);
  return out.take();
}

}  // namespace coracle::raft
