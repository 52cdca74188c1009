// Only the decoder knows which fields are required, and what a missing field becomes: an outer
// struct may give an inner one other defaults. So this drops the fields, and asks it.
#include <coracle/raft/service/typed/trailing_defaults.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/service/typed/definition.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

struct UnknownTail {
  const Shape* of = nullptr;
  std::uint32_t fields = 0;
};

// `step`: as the codecs pass it to Unpacker::fail_in().
const Shape& part_called(const Shape& shape, std::string_view step) {
  using Kind = Shape::Kind;
  if (shape.kind == Kind::list) return shape.part(0);
  if (shape.kind == Kind::map) return shape.part(step.starts_with("key") ? 0 : 1);
  if (shape.kind == Kind::variant) return shape.part(step);
  const auto name_of = [&shape](std::size_t at) {
    return "field " +
           (shape.kind == Kind::record ? quote(shape.names[at]) : std::to_string(at + 1));
  };
  std::size_t at = 0;
  while (at < shape.parts.size() && name_of(at) != step) ++at;
  return shape.part(at);
}

UnknownTail unknown_tail_in(std::string_view refusal, const Shape& request) {
  constexpr std::string_view kBetweenSteps = ": ";
  const std::size_t end = refusal.find(" more than the known fields");
  if (end == std::string_view::npos) return {};
  refusal = refusal.substr(0, end);
  UnknownTail tail{&request.without_optional()};
  for (std::size_t size = 0; (size = refusal.find(kBetweenSteps)) != std::string_view::npos;) {
    tail.of = &part_called(*tail.of, refusal.substr(0, size)).without_optional();
    refusal.remove_prefix(size + kBetweenSteps.size());
  }
  std::from_chars(refusal.data(), refusal.data() + refusal.size(), tail.fields);
  return tail;
}

// Copies the next value.
void copy_without(UnknownTail tail, net::Unpacker& in, const Shape& outer, net::Packer& out) {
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
      copy_without(tail, in, shape.part(at % 2), out);
  } else if (shape.kind == Kind::variant && in.array(count) && in.string(tag)) {
    out.array(count);
    out.string(tag);
    copy_without(tail, in, shape.part(tag), out);
  } else if (in.array(count)) {
    const std::uint32_t dropped = &shape == tail.of ? std::min(count, tail.fields) : 0;
    out.array(count - dropped);
    for (std::size_t at = 0; at < count - dropped; ++at)
      copy_without(tail, in, shape.part(shape.kind == Kind::list ? 0 : at), out);
    in.skip(dropped);
  }
}

// Returns    the value as its type encodes it; nothing if it cannot be decoded.
std::optional<SharedBytes> encoded_again(std::span<const std::byte> bytes, const Type& type) {
  const Object value = make_object(type);
  net::Unpacker in(bytes);
  if (!type.unpack(in, value.get())) return std::nullopt;
  return Value(type, value.get()).packed();
}

}  // namespace

SharedBytes without_unknown_defaults(const SharedBytes& request, const Type& type,
                                     std::string_view refusal) {
  const UnknownTail tail = unknown_tail_in(refusal, type.shape());
  if (tail.fields == 0) return request;
  std::vector<std::byte> shorter;
  net::Packer out(shorter);
  net::Unpacker in(request);
  copy_without(tail, in, type.shape(), out);
  const std::optional<SharedBytes> value = encoded_again(shorter, type);
  return value && value == encoded_again(request, type) ? SharedBytes(shorter) : request;
}

}  // namespace coracle::raft::service_detail
