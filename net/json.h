// Converts between JSON and every type that has a MessagePack codec (codec.h). Part of
// Coracle::http.
//
//   C++                                      JSON
//   structs with CORACLE_FIELDS (fields.h)   object
//   std::map with strings, integers, dates   object; with other keys, an array of pairs
//   std::variant                             object with one field, named by the tag
//   std::optional                            null, or the value
//   integers of 64 bits                      number; a string of digits is accepted, too
//   QuotedInteger (quoted_integer.h)         string; a number is accepted, too
//   BinaryString (binary_string.h)           string; {"base64": "..."} if it is not UTF-8
//   bytes                                    string in base64
//   enums with CORACLE_ENUM                  string
//   other enums                              number
//   durations                                number, in the type's own unit; also accepts "10s"
//   std::chrono::sys_time                    string, as in RFC 3339: "2027-01-31T08:30:00.250Z"
//   std::chrono::sys_days                    string: "2027-01-31"
//   pairs, tuples, structs with fields()     array
#pragma once

#include <cstddef>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/fields.h>
#include <coracle/net/json/shape.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::net {

// The text is not JSON, or does not fit the type: `field "token": expected integer, got string`.
class JsonError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Returns    the value as one line of JSON. In a std::string, bytes that are not UTF-8 become
//            U+FFFD. Numbers that are not finite become null. A year outside 0000 to 9999 has a
//            sign and at least six digits, and parse_json() refuses it.
template <class T>
[[nodiscard]] std::string print_json(const T& value);

// What to do with a field that the struct does not have. In a request it is probably a typo, and in
// a response it may come from a newer server.
enum class UnknownFields : std::uint8_t { refuse, skip };

// Reads JSON in UTF-8, with or without a byte order mark. A date may have any offset, also as
// `+0100` or `+01`, and may lack its seconds. It must fit its type exactly.
//   Throws     JsonError; also if it is nested deeper than 100 levels, or if its lists and maps
//              would take more than 16 MiB plus 32 times its size.
template <class T>
[[nodiscard]] T parse_json(std::string_view text, UnknownFields unknown = UnknownFields::refuse);

// ---- Mechanism ----

namespace json_detail {

// Convert between JSON and MessagePack. Texts that differ only in spaces and in the order of fields
// give the same bytes. What does not have the expected shape is converted as it is.
//   Throw      JsonError.
[[nodiscard]] std::vector<std::byte> to_packed(std::string_view text, const Shape& shape);
[[nodiscard]] std::string to_text(std::span<const std::byte> packed, const Shape& shape);

// Returns    an Unpacker for bytes from a client.
[[nodiscard]] Unpacker wary_unpacker(std::span<const std::byte> packed, UnknownFields unknown);

}  // namespace json_detail

template <class T>
std::string print_json(const T& value) {
  std::vector<std::byte> packed;
  Packer out(packed);
  pack_value(out, value);
  return json_detail::to_text(packed, json_detail::shape_of<T>());
}

template <class T>
T parse_json(std::string_view text, UnknownFields unknown) {
  const std::vector<std::byte> packed = json_detail::to_packed(text, json_detail::shape_of<T>());
  Unpacker in = json_detail::wary_unpacker(packed, unknown);
  T value{};
  if (!unpack_value(in, value)) throw JsonError(in.error());
  return value;
}

}  // namespace coracle::net
