#include <coracle/net/unpacker.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <optional>
#include <utility>

#include <coracle/net/msgpack/stack_room.h>
#include <coracle/net/msgpack/value_scanner.h>
#include <coracle/runtime/check.h>

namespace coracle::net {
namespace {

std::string number_of(const ValueHeader& integer) {
  return integer.negative ? std::to_string(static_cast<std::int64_t>(integer.number))
                          : std::to_string(integer.number);
}

// Converts a float without a fraction to an integer.
//   Returns    false, and `head` is untouched, if that is not possible.
bool make_integer(ValueHeader& head) {
  constexpr double kEnd = 0x1p64;
  constexpr double kLowest = -0x1p63;
  if (head.type != ValueType::real) return false;
  const auto value = std::bit_cast<double>(head.number);
  if (!(value >= kLowest && value < kEnd) || std::trunc(value) != value) return false;
  head.type = ValueType::integer;
  head.negative = value < 0;
  head.number = head.negative ? static_cast<std::uint64_t>(static_cast<std::int64_t>(value))
                              : static_cast<std::uint64_t>(value);
  return true;
}

std::string out_of_range(const std::string& lowest, const std::string& highest,
                         const ValueHeader& head) {
  return "expected integer from " + lowest + " to " + highest + ", got " + number_of(head);
}

}  // namespace

bool Unpacker::take_nil() {
  constexpr std::array kUndefined = {std::byte{0xd4}, std::byte{0}, std::byte{0}};  // extension 0
  if (failed_ || at_end()) return false;
  if (values_[offset_] == std::byte{0xc0}) {
    ++offset_;
    return true;
  }
  if (!is_lenient_ || rest().size() < kUndefined.size()) return false;
  if (!std::ranges::equal(rest().first(kUndefined.size()), kUndefined)) return false;
  offset_ += kUndefined.size();
  return true;
}

bool Unpacker::take_any_empty() {
  std::uint8_t none = 0;
  return take_nil() || take_byte(0x80, 0x80, none) || take_byte(0x90, 0x90, none);
}

bool Unpacker::take_timestamp(std::span<const std::byte>& payload) {
  constexpr std::byte kTimestamp{0xff};
  ValueHeader head;
  const bool is_one =
      is_lenient_ && !failed_ && !at_end() && read_head(rest(), head) == HeadStatus::whole &&
      head.type == ValueType::extension && rest()[head.head_bytes - 1U] == kTimestamp;
  return is_one && next(head) && take_payload(head, payload);
}

// More elements than bytes are left cannot be there: reading them will fail.
bool Unpacker::allocate(std::size_t elements, std::size_t bytes_each) {
  const std::size_t bytes = std::min(elements, rest().size()) * bytes_each;
  if (bytes > allocated_max_ - allocated_) {
    return fail("decoded, the message would take more than " + std::to_string(allocated_max_) +
                " bytes (MessageLimits::expansion_max)");
  }
  allocated_ += bytes;
  return true;
}

bool Unpacker::check_stack() {
  const auto here = reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
  first_frame_ = std::max(first_frame_, here);
  return has_stack_room(first_frame_, here) || fail("nested too deeply");
}

bool Unpacker::expect(ValueType type) {
  ValueHeader head;
  const std::size_t begin = offset_;
  if (!next(head, type)) return false;
  offset_ = begin;
  return true;
}

bool Unpacker::nil() {
  ValueHeader head;
  return take_nil() || next(head, ValueType::nil);
}

bool Unpacker::any_boolean(bool& value) {
  ValueHeader head;
  if (!next(head, ValueType::boolean)) return false;
  value = head.number != 0;
  return true;
}

bool Unpacker::any_integer(std::int64_t& value, std::int64_t lowest, std::int64_t highest) {
  ValueHeader head;
  if (!next_integer(head)) return false;
  const bool representable = head.negative || std::in_range<std::int64_t>(head.number);
  const auto number = static_cast<std::int64_t>(head.number);
  if (!representable || number < lowest || number > highest) {
    return fail(out_of_range(std::to_string(lowest), std::to_string(highest), head));
  }
  value = number;
  return true;
}

bool Unpacker::any_integer(std::uint64_t& value, std::uint64_t highest) {
  ValueHeader head;
  if (!next_integer(head)) return false;
  if (head.negative || head.number > highest) {
    return fail(out_of_range("0", std::to_string(highest), head));
  }
  value = head.number;
  return true;
}

bool Unpacker::real(double& value) {
  ValueHeader head;
  if (!next(head)) return false;
  if (head.type == ValueType::real) {
    value = std::bit_cast<double>(head.number);
  } else if (head.type == ValueType::integer) {
    value = head.negative ? static_cast<double>(static_cast<std::int64_t>(head.number))
                          : static_cast<double>(head.number);
  } else {
    return fail_type(ValueType::real, head.type);
  }
  return true;
}

bool Unpacker::string(std::string_view& value) {
  std::span<const std::byte> payload;
  std::uint8_t length = 0;  // of a short string, such as the name of a field
  const bool is_read = take_byte(0xa0, 0xbf, length)
                           ? take_payload({.type = ValueType::string, .number = length}, payload)
                           : next_payload(ValueType::string, payload);
  if (!is_read) return false;
  value = {reinterpret_cast<const char*>(payload.data()), payload.size()};
  return true;
}

bool Unpacker::bytes(std::span<const std::byte>& value) {
  return next_payload(ValueType::bytes, value);
}

bool Unpacker::any_array(std::uint32_t& elements) {
  ValueHeader head;
  if (!next(head, ValueType::array) || !check_stack()) return false;
  elements = static_cast<std::uint32_t>(head.number);
  return true;
}

bool Unpacker::map(std::uint32_t& pairs) {
  ValueHeader head;
  if (!next(head, ValueType::map) || !check_stack()) return false;
  pairs = static_cast<std::uint32_t>(head.number);
  return true;
}

bool Unpacker::packed(std::span<const std::byte>& value) {
  const std::size_t begin = offset_;
  if (!skip()) return false;
  value = values_.subspan(begin, offset_ - begin);
  return true;
}

bool Unpacker::skip_unknown_fields(std::uint64_t fields) {
  if (!knows_all_fields_) return skip(fields);
  return fail(std::to_string(fields) + " more than the known fields");
}

// Does not recurse, so any depth of nesting is safe. The count cannot overflow: adding up to 2^33
// values takes at least five bytes of the buffer.
bool Unpacker::skip(std::uint64_t values) {
  for (;;) {
    values = skip_small(values);
    if (values == 0) return !failed_;
    ValueHeader head;
    std::span<const std::byte> payload;
    if (!next(head) || !take_payload(head, payload)) return false;
    values = values - 1 + head.children();
  }
}

// Skips values whose first byte determines their length, up to the first other one.
//   Returns    how many values are left to skip, including the parts of containers.
std::uint64_t Unpacker::skip_small(std::uint64_t values) {
  if (failed_) return values;
  std::size_t offset = offset_;
  while (values > 0 && offset < values_.size()) {
    const auto first = std::to_integer<std::uint8_t>(values_[offset]);
    std::size_t length = kSimpleValueBytes[first];
    if (length == 0) {
      const std::optional<std::uint8_t> parts = parts_of_small_container(first);
      if (!parts) break;
      length = 1;
      values += *parts;
    }
    if (length > values_.size() - offset) break;
    offset += length;
    --values;
  }
  offset_ = offset;
  return values;
}

bool Unpacker::fail(std::string why) {
  if (failed_) return false;
  failed_ = true;
  error_ = std::move(why);
  return false;
}

bool Unpacker::fail_type(ValueType expected, ValueType got) {
  return fail("expected " + std::string(name_of(expected)) + ", got " + std::string(name_of(got)));
}

bool Unpacker::fail_in(std::string_view where) {
  CORACLE_CHECK(failed_, "fail_in() must be called after a failure");
  constexpr std::size_t kErrorBytesMax = 2000;  // else deep nesting would take quadratic time
  if (error_.size() < kErrorBytesMax) error_.insert(0, ": ").insert(0, where);
  return false;
}

bool Unpacker::fail_in(std::string_view kind, std::size_t number) {
  return fail_in(std::string(kind) + " " + std::to_string(number));
}

bool Unpacker::next(ValueHeader& head) {
  if (failed_) return false;
  last_ = offset_;
  if (at_end()) return fail("expected a value, got nothing");
  switch (read_head(values_.subspan(offset_), head)) {
    case HeadStatus::cut: return fail("the last value is cut off");
    case HeadStatus::invalid: return fail("0xc1 cannot begin a value");
    case HeadStatus::whole: break;
  }
  offset_ += head.head_bytes;
  return true;
}

bool Unpacker::next(ValueHeader& head, ValueType expected) {
  if (!next(head)) return false;
  return head.type == expected || fail_type(expected, head.type);
}

bool Unpacker::next_integer(ValueHeader& head) {
  if (!next(head)) return false;
  if (head.type == ValueType::integer || make_integer(head)) return true;
  return fail_type(ValueType::integer, head.type);
}

bool Unpacker::next_payload(ValueType expected, std::span<const std::byte>& payload) {
  ValueHeader head;
  if (!next(head)) return false;
  const bool will_do = head.type == ValueType::string || head.type == ValueType::bytes;
  return will_do ? take_payload(head, payload) : fail_type(expected, head.type);
}

bool Unpacker::take_payload(const ValueHeader& head, std::span<const std::byte>& payload) {
  if (head.payload_bytes() > values_.size() - offset_) return fail("the last value is cut off");
  payload = values_.subspan(offset_, static_cast<std::size_t>(head.payload_bytes()));
  offset_ += payload.size();
  return true;
}

}  // namespace coracle::net
