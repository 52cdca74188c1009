// Only the decoder knows which fields are required, and what a missing field becomes: an outer
// struct may give an inner one other defaults. So this drops one field after the other, and asks
// it.
#include <coracle/raft/service/trailing_defaults.h>

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include <coracle/raft/service/definition.h>

namespace coracle::service_detail {
namespace {

// How many fields each struct keeps.
using KeptFields = std::map<const Shape*, std::size_t>;

// Copies the next value. Adds the structs that it meets to `kept`, with all their fields.
void copy_kept(net::Unpacker& in, const Shape& outer, KeptFields& kept, net::Packer& out) {
  using Kind = Shape::Kind;
  const Shape& shape = outer.without_optional();
  net::ValueHeader head;
  std::uint32_t count = 0;
  std::string_view tag;
  if (shape.parts.empty() || net::read_head(in.rest(), head) != net::HeadStatus::whole ||
      head.children() == 0) {
    std::span<const std::byte> whole;
    if (in.packed(whole)) out.packed(whole);
  } else if (shape.kind == Kind::map && in.map(count)) {
    out.map(count);
    for (std::size_t at = 0; at < 2 * std::size_t{count}; ++at)
      copy_kept(in, shape.part(at % 2), kept, out);
  } else if (shape.kind == Kind::variant && in.array(count) && in.string(tag)) {
    out.array(count);
    out.string(tag);
    copy_kept(in, shape.part(tag), kept, out);
  } else if (in.array(count)) {
    const bool is_list = shape.kind == Kind::list;
    const std::size_t copied =
        is_list ? count : std::min<std::size_t>(count, kept.emplace(&shape, count).first->second);
    out.array(copied);
    for (std::size_t at = 0; at < copied; ++at)
      copy_kept(in, shape.part(is_list ? 0 : at), kept, out);
    in.skip(count - copied);
  }
}

// Returns    the value as its type encodes it; nothing if it cannot be decoded.
std::optional<raft::SharedBytes> encoded_again(std::span<const std::byte> bytes, const Type& type) {
  const Object value = make_object(type);
  net::Unpacker in(bytes);
  if (!type.unpack(in, value.get())) return std::nullopt;
  return Value(type, value.get()).packed();
}

}  // namespace

raft::SharedBytes without_trailing_defaults(const raft::SharedBytes& request, const Type& type) {
  const std::optional<raft::SharedBytes> whole = encoded_again(request, type);
  if (!whole) return request;
  KeptFields kept;
  const auto shortened = [&]() -> std::optional<raft::SharedBytes> {
    std::vector<std::byte> bytes;
    net::Packer out(bytes);
    net::Unpacker in(*whole);
    copy_kept(in, type.shape(), kept, out);
    if (encoded_again(bytes, type) != whole) return std::nullopt;
    return raft::SharedBytes(bytes);
  };
  if (!shortened()) return request;  // a Codec of the user's writes something else than its shape
  for (auto& [shape, fields] : kept) {
    while (fields > 0) {
      --fields;
      if (shortened()) continue;
      ++fields;
      break;
    }
  }
  return shortened().value_or(request);
}

}  // namespace coracle::service_detail
