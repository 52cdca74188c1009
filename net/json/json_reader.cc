// From JSON to MessagePack.
#include <nlohmann/json.hpp>

#include <coracle/net/json.h>
#include <coracle/net/json/base64.h>
#include <coracle/runtime/basics/plain_text.h>
#include <coracle/runtime/quote.h>

namespace coracle::net::json_detail {
namespace {

using Parsed = nlohmann::json;

// Before the parser takes memory for each level.
void check_nesting(std::string_view text) {
  constexpr int kLevelsMax = 100;
  std::ptrdiff_t levels = 0;
  bool is_in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char letter = text[at];
    if (letter == '\0') throw JsonError("not JSON: it contains a zero byte");
    if (letter == '\\') ++at;
    if (letter == '"') is_in_string = !is_in_string;
    if (is_in_string) continue;
    if (letter == ']' || letter == '}') --levels;
    if (letter == '[' || letter == '{') ++levels;
    if (levels > kLevelsMax) throw JsonError("the JSON is nested deeper than 100 levels");
  }
}

Parsed parse_text(std::string_view saved) {
  const std::string text = to_plain_text(saved);
  check_nesting(text);
  try {
    return Parsed::parse(text);
  } catch (const Parsed::exception& error) {
    const std::string_view why = error.what();  // begins with the library's [id]
    std::string message = "not JSON: ";
    append_printable(message, why.substr(why.find(']') + 2), 300);
    throw JsonError(message);
  }
}

void convert(const Parsed& value, const Shape& expected, Packer& out);

void convert_object(const Parsed& object, const Shape& shape, Packer& out) {
  const bool is_map = shape.kind == Shape::Kind::map;
  shape.kind == Shape::Kind::variant ? out.array(2) : out.map(object.size());
  for (const auto& [name, value] : object.get_ref<const Parsed::object_t&>()) {
    try {
      if (is_map && shape.parts[0]().kind == Shape::Kind::integer) {
        const bool has_only_digits = name.find_first_not_of("-0123456789") == std::string::npos;
        if (!has_only_digits) throw JsonError("the key must be an integer");
        convert(parse_text(name), shape.parts[0](), out);
      } else {
        out.string(name);
      }
      convert(value, is_map ? shape.part(1) : shape.part(name), out);
    } catch (const JsonError& error) {
      throw JsonError("field " + quote(name, 64) + ": " + error.what());
    }
  }
}

void convert_array(const Parsed& array, const Shape& shape, Packer& out) {
  const bool has_pairs = shape.kind == Shape::Kind::map;
  has_pairs ? out.map(array.size()) : out.array(array.size());
  for (std::size_t at = 0; at < array.size(); ++at) {
    try {
      if (!has_pairs) {
        convert(array[at], shape.part(shape.kind == Shape::Kind::list ? 0 : at), out);
        continue;
      }
      if (!array[at].is_array() || array[at].size() != 2) throw JsonError("expected [key, value]");
      for (const std::size_t half : {0U, 1U}) convert(array[at][half], shape.part(half), out);
    } catch (const JsonError& error) {
      throw JsonError("element " + std::to_string(at + 1) + ": " + error.what());
    }
  }
}

void convert(const Parsed& value, const Shape& expected, Packer& out) {
  const Shape& shape = value.is_null() ? expected : expected.without_optional();
  if (shape.kind == Shape::Kind::record && !value.is_object()) {
    throw JsonError(std::string("expected object, got ") + value.type_name());
  }
  if (shape.kind == Shape::Kind::variant && (!value.is_object() || value.size() != 1)) {
    throw JsonError("expected an object with one field, such as " + quote(shape.names[0]));
  }
  if (value.is_object()) return convert_object(value, shape, out);
  if (value.is_array()) return convert_array(value, shape, out);
  if (value.is_boolean()) return out.boolean(value.get<bool>());
  if (value.is_number_unsigned()) return out.integer(value.get<std::uint64_t>());
  if (value.is_number_integer()) return out.integer(value.get<std::int64_t>());
  if (value.is_number()) return out.real(value.get<double>());
  if (value.is_null()) return out.nil();
  const auto& text = value.get_ref<const std::string&>();
  if (shape.kind != Shape::Kind::bytes) return out.string(text);
  const std::optional<std::string> bytes = decode_base64(text);
  if (!bytes) throw JsonError("expected bytes in base64");
  out.bytes(std::as_bytes(std::span(*bytes)));
}

}  // namespace

std::vector<std::byte> to_packed(std::string_view text, const Shape& shape) {
  std::vector<std::byte> packed;
  Packer out(packed);
  convert(parse_text(text), shape, out);
  return packed;
}

Unpacker wary_unpacker(std::span<const std::byte> packed, UnknownFields unknown) {
  Unpacker in(packed);
  in.accept_other_languages();
  in.limit_allocations((std::size_t{16} << 20) + 32 * packed.size());
  if (unknown == UnknownFields::refuse) in.refuse_unknown_fields();
  return in;
}

}  // namespace coracle::net::json_detail
