// From JSON to MessagePack. It builds no tree of values, which would take 30 times the text's size.
#include <simdjson.h>
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <new>

#include <coracle/net/json.h>
#include <coracle/net/json/base64.h>
#include <coracle/net/json/syntax_error.h>
#include <coracle/net/json/time_text.h>
#include <coracle/runtime/quote.h>

namespace coracle::net::json_detail {
namespace {

namespace ondemand = simdjson::ondemand;

// Returns    "105" for "-0.010500e7".
std::string significant_digits(std::string_view number) {
  std::string digits(number.substr(0, number.find_first_of("eE")));
  std::erase_if(digits, [](char letter) { return letter < '0' || letter > '9'; });
  digits.erase(digits.find_last_not_of('0') + 1);
  return digits.erase(0, digits.find_first_not_of('0'));
}

double nearest_double(std::string_view number) {
  double value = number.starts_with('-') ? -0.0 : 0.0;  // stays if the number is too close to zero
  std::from_chars(number.data(), number.data() + number.size(), value);
  return value;
}

// simdjson checks only the values that it is asked for, so this asks for every value.
class JsonReader {
 public:
  explicit JsonReader(std::string_view text) : text_(text) {
    path_.reserve(8);  // growing step by step would be much of the cost of a short text
    fields_.reserve(16);
    scratch_.reserve(256);
  }

  // The text is read as the only element of an array, because simdjson has other rules for a scalar
  // at the top. It needs a copy with padding anyway.
  std::vector<std::byte> read(const Shape& shape) && {
    constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
    std::string copy;
    copy.reserve(text_.size() + 2 + simdjson::SIMDJSON_PADDING);
    copy.append("[").append(text_.substr(text_.starts_with(kByteOrderMark) ? 3 : 0)).append("]");
    const std::size_t size = copy.size();
    copy.append(simdjson::SIMDJSON_PADDING, ' ');
    bytes_.reserve(size);

    ondemand::parser parser;
    ondemand::document document = checked(parser.iterate(copy.data(), size, copy.size()));
    for (auto element : checked(document.get_array())) {
      if (!bytes_.empty()) fail_syntax(simdjson::TRAILING_CONTENT);
      value(checked(std::move(element)), shape);
    }
    if (bytes_.empty()) fail_syntax(simdjson::EMPTY);
    if (document.current_location().error() != simdjson::OUT_OF_BOUNDS)
      fail_syntax(simdjson::TRAILING_CONTENT);
    return std::move(bytes_);
  }

 private:
  using Kind = Shape::Kind;

  // One level of the way to the value that is being read.
  struct Step {
    bool is_field;
    std::string_view key{};
    std::size_t index = 0;
  };

  // Offsets in `bytes_`.
  struct Field {
    std::size_t key;
    std::size_t value;
    std::size_t end;
  };

  void value(ondemand::value json, const Shape& expected) {
    const Shape& shape = expected.without_optional();
    switch (checked(json.type())) {
      case ondemand::json_type::object: return object(json, shape);
      case ondemand::json_type::array: return array(json, shape);
      case ondemand::json_type::string: return string(checked(json.get_string()), shape);
      case ondemand::json_type::number: return number(json, shape);
      case ondemand::json_type::boolean:
        out_.boolean(checked(json.get_bool()));
        return check_kind("boolean", shape);
      default:
        if (!checked(json.is_null())) fail_syntax(simdjson::N_ATOM_ERROR);
        if (expected.kind != Kind::optional) check_kind("null", shape);
        return out_.nil();
    }
  }

  // simdjson 3.0 has a wrong value for a fraction with more than 19 digits, and no value for an
  // integer beyond 64 bits. It only checks those.
  void number(ondemand::value json, const Shape& shape) {
    const std::string_view text = json.raw_json_token();
    ondemand::number number;
    if (const simdjson::error_code error = json.get_number().get(number)) {
      if (!checked(json.is_integer())) fail_syntax(error);
      checked(json.get_double());
      real(nearest_double(text), text, shape);
    } else if (text.size() > 19 && !checked(json.is_integer())) {
      real(nearest_double(text), text, shape);
    } else if (number.is_double()) {
      real(number.get_double(), text, shape);
    } else {
      number.is_int64() ? out_.integer(number.get_int64()) : out_.integer(number.get_uint64());
    }
    check_kind("number", shape);
  }

  void real(double number, std::string_view text, const Shape& shape) {
    const bool is_rounded =
        shape.kind == Kind::integer && std::trunc(number) == number && std::abs(number) < 0x1p64 &&
        significant_digits(text) != significant_digits(fmt::format("{:.0f}", number));
    if (is_rounded) fail("expected integer, got a number that would be rounded to one");
    out_.real(number);
  }

  void string(std::string_view text, const Shape& shape) {
    check_kind("string", shape);
    if (shape.is_date()) return out_.integer(ticks_in(text, shape));
    const bool may_be_quoted = shape.is_quoted || shape.highest > std::uint64_t{1} << 53U;
    if (may_be_quoted && pack_integer(text)) return;
    if (shape.is_duration()) return out_.integer(ticks_in(text, shape));
    if (shape.kind != Kind::bytes) return out_.string(text);
    const std::optional<std::string> bytes = decode_base64(text);
    if (!bytes) fail("expected bytes in base64");
    out_.bytes(std::as_bytes(std::span(*bytes)));
  }

  // A map whose keys JSON cannot have is an array of pairs.
  void array(ondemand::value json, const Shape& shape) {
    check_kind("array", shape);
    const std::size_t header = reserve_header();
    const std::size_t count = elements(json, [&](ondemand::value element, std::size_t index) {
      if (shape.kind == Kind::map) return pair(element, shape);
      value(element, shape.part(shape.kind == Kind::list ? 0 : index));
    });
    put_header(header, shape.kind == Kind::map ? &Packer::map : &Packer::array, count);
  }

  void pair(ondemand::value json, const Shape& map) {
    const auto half = [&](ondemand::value element, std::size_t index) {
      value(element, map.part(index));
    };
    if (checked(json.type()) != ondemand::json_type::array || elements(json, half) != 2)
      fail("expected [key, value]");
  }

  // Returns    how many there are.
  std::size_t elements(ondemand::value json, const auto& read_element) {
    check_depth();
    path_.push_back({.is_field = false});
    std::size_t count = 0;
    for (auto element : checked(json.get_array())) {
      read_element(checked(std::move(element)), count);
      path_.back().index = ++count;
    }
    path_.pop_back();
    return count;
  }

  void object(ondemand::value json, const Shape& shape) {
    check_kind("object", shape);
    check_depth();
    const std::size_t header = reserve_header();
    const std::size_t first = fields_.size();
    std::string_view key;
    for (auto each : checked(json.get_object())) {
      ondemand::field member = checked(std::move(each));
      key = checked(member.unescaped_key());
      field(key, member.value(), shape);
    }
    const std::span<Field> fields = std::span(fields_).subspan(first);
    if (shape.may_be_binary) {
      const std::string bytes = binary_in(key, fields);
      bytes_.resize(header);
      out_.string(bytes);
    } else if (shape.kind == Kind::variant) {
      if (fields.size() != 1)
        fail("expected an object with one field, such as " + quote(shape.names[0]));
      put_header(header, &Packer::array, 2);
    } else {
      sort(fields);
      put_header(header, &Packer::map, fields.size());
    }
    fields_.resize(first);
  }

  void field(std::string_view key, ondemand::value json, const Shape& object) {
    path_.push_back({.is_field = true, .key = key});
    const std::size_t key_offset = bytes_.size();
    if (object.kind != Kind::map || object.part(0).kind != Kind::integer) {
      out_.string(key);
    } else if (object.part(0).is_date()) {
      out_.integer(ticks_in(key, object.part(0)));
    } else if (!pack_integer(key)) {
      fail("the key must be an integer");
    }
    const std::size_t value_offset = bytes_.size();
    value(json, object.kind == Kind::map ? object.part(1) : object.part(key));
    fields_.push_back({.key = key_offset, .value = value_offset, .end = bytes_.size()});
    path_.pop_back();
  }

  // So that the order of fields does not change the bytes, which stored idempotency keys hash.
  void sort(std::span<Field> fields) {
    const std::size_t begin = fields.empty() ? 0 : fields.front().key;
    std::ranges::sort(fields, [this](const Field& left, const Field& right) {
      if (bytes_[left.key] != bytes_[right.key]) return bytes_[left.key] < bytes_[right.key];
      return packed_key(left) < packed_key(right);
    });
    if (std::ranges::is_sorted(fields, {}, &Field::key)) return;
    scratch_.assign(bytes_.begin() + static_cast<std::ptrdiff_t>(begin), bytes_.end());
    std::byte* next = bytes_.data() + begin;
    for (const Field& field : fields)
      next = std::copy_n(scratch_.data() + (field.key - begin), field.end - field.key, next);
  }

  // The size of a container is known only at its end. Up to 15 elements, its header has one byte.
  std::size_t reserve_header() {
    bytes_.emplace_back();
    return bytes_.size() - 1;
  }
  void put_header(std::size_t offset, void (Packer::*write)(std::size_t), std::size_t count) {
    scratch_.clear();
    (Packer(scratch_).*write)(count);
    bytes_[offset] = scratch_.front();
    if (scratch_.size() == 1) return;
    bytes_.insert(bytes_.begin() + static_cast<std::ptrdiff_t>(offset + 1), scratch_.begin() + 1,
                  scratch_.end());
  }

  // The codecs check the rest.
  void check_kind(std::string_view got, const Shape& shape) const {
    if ((shape.kind == Kind::record || shape.kind == Kind::variant) && got != "object")
      fail("expected object, got " + std::string(got));
    if (shape.is_date() && got != "string")
      fail(expected_date(shape) + ", got " + std::string(got));
  }

  [[nodiscard]] std::int64_t ticks_in(std::string_view text, const Shape& time) const {
    std::string why;
    const std::optional<std::int64_t> ticks =
        time.is_date() ? parse_date(text, time, why) : parse_span(text, time, why);
    if (!ticks) fail(why);
    return *ticks;
  }

  [[nodiscard]] std::string binary_in(std::string_view key, std::span<const Field> fields) const {
    std::string_view text;
    std::optional<std::string> bytes;
    if (fields.size() == 1 && key == "base64" &&
        Unpacker(std::span(bytes_).subspan(fields[0].value)).string(text))
      bytes = decode_base64(text);
    if (!bytes) fail(R"(expected string, or {"base64": "..."})");
    return *std::move(bytes);
  }

  // Returns    false if the text is not an integer.
  bool pack_integer(std::string_view text) {
    const auto pack_as = [&](auto number) {
      const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
      if (error != std::errc() || end != text.data() + text.size()) return false;
      out_.integer(number);
      return true;
    };
    return text.starts_with('-') ? pack_as(std::int64_t{}) : pack_as(std::uint64_t{});
  }

  [[nodiscard]] std::string_view packed_key(const Field& field) const {
    return {reinterpret_cast<const char*>(bytes_.data()) + field.key, field.value - field.key};
  }

  void check_depth() const {
    if (path_.size() >= 100) throw JsonError("the JSON is nested deeper than 100 levels");
  }

  template <class T>
  T checked(simdjson::simdjson_result<T>&& result) const {
    if (result.error() != simdjson::SUCCESS) [[unlikely]]
      fail_syntax(result.error());
    return std::move(result).value_unsafe();
  }

  [[noreturn]] void fail_syntax(simdjson::error_code code) const {
    if (code == simdjson::MEMALLOC) throw std::bad_alloc();
    const std::optional<SyntaxError> error = first_syntax_error(text_);
    if (!error) throw JsonError(simdjson::error_message(code));  // a text of 4 GiB
    if (error->is_lone_surrogate)
      fail("a string has a lone surrogate, as when a text is cut inside an emoji");
    throw JsonError(error->message);
  }

  [[noreturn]] void fail(const std::string& why) const {
    std::string place;
    for (const Step& step : path_) {
      place += (step.is_field ? "field " + quote(step.key, 64)
                              : "element " + std::to_string(step.index + 1)) +
               ": ";
    }
    throw JsonError(place + why);
  }

  const std::string_view text_;
  std::vector<std::byte> bytes_;
  Packer out_{bytes_};
  std::vector<Step> path_;
  std::vector<Field> fields_;  // of all objects that are being read
  std::vector<std::byte> scratch_;
};

}  // namespace

std::vector<std::byte> to_packed(std::string_view text, const Shape& shape) {
  return JsonReader(text).read(shape);
}

Unpacker wary_unpacker(std::span<const std::byte> packed, UnknownFields unknown) {
  Unpacker in(packed);
  in.accept_other_languages();
  in.refuse_odd_numbers();
  in.limit_allocations((std::size_t{16} << 20) + 32 * packed.size());
  if (unknown == UnknownFields::refuse) in.refuse_unknown_fields();
  return in;
}

}  // namespace coracle::net::json_detail
