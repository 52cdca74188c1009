// From MessagePack to JSON.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <nlohmann/json.hpp>

#include <coracle/net/json.h>
#include <coracle/net/json/base64.h>
#include <coracle/net/json/time_text.h>

namespace coracle::net::json_detail {
namespace {

bool is_json_text(std::string_view text) try {
  const auto is_ascii = [](unsigned char byte) { return byte < 0x80; };
  return std::ranges::all_of(text, is_ascii) || !nlohmann::json(text).dump().empty();
} catch (const nlohmann::json::type_error&) {
  return false;
}

class JsonWriter {
 public:
  explicit JsonWriter(std::span<const std::byte> packed) : in_(packed) {}

  std::string write(const Shape& shape) && {
    value(shape);
    return std::move(out_);
  }

 private:
  void value(const Shape& shape) {
    ValueHeader head;
    if (read_head(in_.rest(), head) != HeadStatus::whole) throw JsonError("not MessagePack");
    if (head.type == ValueType::array) return array(shape.without_optional());
    if (head.type == ValueType::map) return map(shape.without_optional());
    if (head.type == ValueType::string) return string(take_string(), shape.without_optional());
    if (head.type == ValueType::bytes) return string(encode_base64(take_string()));
    demand(in_.skip());
    if (head.type == ValueType::integer && shape.without_optional().is_quoted)
      return string(scalar(head));
    if (head.type == ValueType::integer && shape.without_optional().is_date())
      return string(print_date(static_cast<std::int64_t>(head.number), shape.without_optional()));
    out_ += scalar(head);
  }

  static std::string scalar(const ValueHeader& head) {
    if (head.type == ValueType::boolean) return head.number != 0 ? "true" : "false";
    if (head.type == ValueType::integer) {
      return head.negative ? std::to_string(static_cast<std::int64_t>(head.number))
                           : std::to_string(head.number);
    }
    const auto real = std::bit_cast<double>(head.number);
    if (head.type != ValueType::real || !std::isfinite(real)) return "null";
    const bool is_float = head.head_bytes == 1 + sizeof(float);
    return is_float ? fmt::format("{}", static_cast<float>(real)) : fmt::format("{}", real);
  }

  void array(const Shape& shape) {
    std::uint32_t count = 0;
    demand(in_.array(count));
    if (shape.kind == Shape::Kind::record) return record(shape, count);
    if (shape.kind == Shape::Kind::variant && count == 2) {
      const std::string_view tag = take_string();
      out_ += '{';
      field(tag, shape.part(tag));
      out_ += '}';
      return;
    }
    out_ += '[';
    for (std::size_t at = 0; at < count; ++at) {
      if (at > 0) out_ += ',';
      value(shape.part(shape.kind == Shape::Kind::list ? 0 : at));
    }
    out_ += ']';
  }

  // A newer program may have written more fields.
  void record(const Shape& shape, std::size_t count) {
    const std::size_t known = std::min(count, shape.names.size());
    out_ += '{';
    for (std::size_t at = 0; at < known; ++at) {
      if (at > 0) out_ += ',';
      field(shape.names[at], shape.part(at));
    }
    out_ += '}';
    demand(in_.skip(count - known));
  }

  void field(std::string_view name, const Shape& shape) {
    string(name);
    out_ += ':';
    value(shape);
  }

  void map(const Shape& expected) {
    const Shape& shape = expected.kind == Shape::Kind::map ? expected : shape_of<Packed>();
    std::uint32_t count = 0;
    demand(in_.map(count));
    const bool is_object = shape.has_plain_keys() && !has_binary_key(shape, count);
    out_ += is_object ? '{' : '[';
    for (std::size_t at = 0; at < count; ++at) {
      if (at > 0) out_ += ',';
      if (!is_object) out_ += '[';
      is_object ? key(shape.part(0)) : value(shape.parts[0]());
      out_ += is_object ? ':' : ',';
      value(shape.part(1));
      if (!is_object) out_ += ']';
    }
    out_ += is_object ? '}' : ']';
  }

  void key(const Shape& shape) {
    const std::size_t begin = out_.size();
    value(shape);
    if (out_[begin] == '"') return;
    if (out_[begin] == '[' || out_[begin] == '{') throw JsonError("a key is an array or a map");
    out_.insert(begin, 1, '"') += '"';
  }

  void string(std::string_view text, const Shape& shape) {
    if (!shape.may_be_binary || is_json_text(text)) return string(text);
    out_.append(R"({"base64":")").append(encode_base64(text)).append(R"("})");
  }

  // Returns    whether one of the next pairs has a key that is written as an object.
  [[nodiscard]] bool has_binary_key(const Shape& shape, std::size_t count) const {
    if (!shape.part(0).may_be_binary) return false;
    Unpacker pairs(in_.rest());
    for (std::string_view key; count > 0 && pairs.string(key) && pairs.skip(); --count) {
      if (!is_json_text(key)) return true;
    }
    return false;
  }

  void string(std::string_view text) {
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
    if (std::ranges::all_of(text, is_plain)) {
      out_.append(1, '"').append(text).append(1, '"');
    } else {
      out_ += nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    }
  }

  std::string_view take_string() {
    std::string_view text;
    demand(in_.string(text));
    return text;
  }

  void demand(bool was_read) const {
    if (!was_read) throw JsonError(in_.error());
  }

  Unpacker in_;
  std::string out_;
};

}  // namespace

std::string to_text(std::span<const std::byte> packed, const Shape& shape) {
  return JsonWriter(packed).write(shape);
}

}  // namespace coracle::net::json_detail
