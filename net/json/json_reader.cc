// From JSON to MessagePack. It builds no tree of values, which would take 30 times the text's size.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>

#include <coracle/net/json.h>
#include <coracle/net/json/base64.h>
#include <coracle/net/json/time_text.h>
#include <coracle/runtime/quote.h>

namespace coracle::net::json_detail {
namespace {

// Returns    "105" for "-0.010500e7".
std::string significant_digits(std::string_view number) {
  std::string digits(number.substr(0, number.find_first_of("eE")));
  std::erase_if(digits, [](char letter) { return letter < '0' || letter > '9'; });
  digits.erase(digits.find_last_not_of('0') + 1);
  return digits.erase(0, digits.find_first_not_of('0'));
}

class JsonReader final : public nlohmann::json_sax<nlohmann::json> {
 public:
  explicit JsonReader(const Shape& shape) {
    open_.push_back({.shape = &shape, .form = Form::root});
  }

  std::vector<std::byte> take() { return std::move(open_.front().bytes); }

  bool null() override {
    if (expected().kind != Kind::optional) check_kind("null");
    return add(std::monostate());
  }
  bool boolean(bool value) override { return check_kind("boolean") && add(value); }
  bool number_integer(std::int64_t value) override { return check_kind("number") && add(value); }
  bool number_unsigned(std::uint64_t value) override { return check_kind("number") && add(value); }
  bool number_float(double value, const std::string& text) override {
    const bool is_rounded =
        expected().without_optional().kind == Kind::integer && std::trunc(value) == value &&
        std::abs(value) < 0x1p64 &&
        significant_digits(text) != significant_digits(fmt::format("{:.0f}", value));
    if (is_rounded) fail("expected integer, got a number that would be rounded to one");
    return check_kind("number") && add(value);
  }
  bool binary(binary_t& /*value*/) override { return false; }  // JSON has none

  bool string(std::string& text) override {
    check_kind("string");
    const Shape& shape = expected().without_optional();
    if (shape.is_date()) return add(ticks_in(text, shape));
    const bool may_be_quoted = shape.is_quoted || shape.highest > std::uint64_t{1} << 53U;
    if (may_be_quoted && pack_integer(text)) return count();
    if (shape.is_duration()) return add(ticks_in(text, shape));
    if (shape.kind != Kind::bytes) return add(text);
    const std::optional<std::string> bytes = decode_base64(text);
    if (!bytes) fail("expected bytes in base64");
    return add(std::as_bytes(std::span(*bytes)));
  }

  bool start_array(std::size_t /*unknown*/) override {
    if (open_.back().form == Form::pairs) return open(*open_.back().shape, Form::pair);
    check_kind("array");
    const Shape& shape = expected().without_optional();
    return open(shape, shape.kind == Kind::map ? Form::pairs : Form::array);
  }

  bool end_array() override {
    const Container array = close();
    if (array.form == Form::pair && array.count != 2) fail("expected [key, value]");
    Packer out(open_.back().bytes);
    if (array.form == Form::pairs) out.map(array.count);
    if (array.form == Form::array) out.array(array.count);
    append(array.bytes);
    return count();
  }

  bool start_object(std::size_t /*unknown*/) override {
    return check_kind("object") && open(expected().without_optional(), Form::object);
  }

  bool key(std::string& name) override {
    Container& object = open_.back();
    object.key = name;
    object.starts.push_back(object.bytes.size());
    Packer out(object.bytes);
    if (object.shape->kind != Kind::map || object.shape->parts[0]().kind != Kind::integer) {
      out.string(name);
    } else if (object.shape->parts[0]().is_date()) {
      out.integer(ticks_in(name, object.shape->parts[0]()));
    } else if (!pack_integer(name)) {
      fail("the key must be an integer");
    }
    return true;
  }

  // Fields are sorted, so that their order does not change the bytes.
  bool end_object() override {
    Container object = close();
    if (object.shape->may_be_binary) return add(binary_in(object));
    const bool is_variant = object.shape->kind == Kind::variant;
    if (is_variant && object.count != 1)
      fail("expected an object with one field, such as " + quote(object.shape->names[0]));
    const auto values_at = [&](std::size_t start, std::uint64_t values) {
      Unpacker in(std::span(object.bytes).subspan(start));
      in.skip(values);
      return std::string_view(reinterpret_cast<const char*>(object.bytes.data()) + start,
                              in.offset());
    };
    std::ranges::sort(object.starts, {}, [&](std::size_t start) { return values_at(start, 1); });
    Packer out(open_.back().bytes);
    is_variant ? out.array(2) : out.map(object.count);
    for (const std::size_t start : object.starts) {
      const std::string_view field = values_at(start, 2);
      append(std::as_bytes(std::span(field)));
    }
    return count();
  }

  bool parse_error(std::size_t /*offset*/, const std::string& token,
                   const nlohmann::json::exception& error) override {
    const std::string_view why = error.what();  // begins with the library's [id]
    if (why.find("invalid string: surrogate") < why.find("last read")) {
      const Container& in = open_.back();
      if (in.form == Form::object && in.starts.size() == in.count) open_.pop_back();  // in a key
      fail("a string has a lone surrogate, as when a text is cut inside an emoji");
    }
    std::string message = "not JSON: ";
    append_printable(message, why.substr(why.find(']') + 2), 300);
    if (why.find("invalid literal") != why.npos && !token.empty() &&
        static_cast<unsigned char>(token.back()) > '~')
      message += "; outside of strings, there must be no curly quotes or no-break spaces";
    throw JsonError(message);
  }

 private:
  using Kind = Shape::Kind;
  // A map whose keys JSON cannot have is an array of pairs.
  enum class Form : std::uint8_t { root, array, object, pairs, pair };

  struct Container {
    const Shape* shape;
    Form form;
    std::size_t count = 0;
    std::vector<std::byte> bytes{};
    std::string key{};                  // of the field that is being read
    std::vector<std::size_t> starts{};  // of each field
  };

  [[nodiscard]] const Shape& expected() const {
    const Container& in = open_.back();
    if (in.form == Form::root) return *in.shape;
    if (in.form == Form::pairs) fail("expected [key, value]");
    if (in.form == Form::object)
      return in.shape->kind == Kind::map ? in.shape->part(1) : in.shape->part(in.key);
    return in.shape->part(in.shape->kind == Kind::list ? 0 : in.count);
  }

  // The codecs check the rest.
  bool check_kind(std::string_view got) const {
    const Shape& shape = expected().without_optional();
    if ((shape.kind == Kind::record || shape.kind == Kind::variant) && got != "object")
      fail("expected object, got " + std::string(got));
    if (shape.is_date() && got != "string")
      fail(expected_date(shape) + ", got " + std::string(got));
    return true;
  }

  [[nodiscard]] std::int64_t ticks_in(std::string_view text, const Shape& time) const {
    std::string why;
    const std::optional<std::int64_t> ticks =
        time.is_date() ? parse_date(text, time, why) : parse_span(text, time, why);
    if (!ticks) fail(why);
    return *ticks;
  }

  [[nodiscard]] std::string binary_in(const Container& object) const {
    Unpacker in(object.bytes);
    std::string_view text;
    std::optional<std::string> bytes;
    if (object.count == 1 && object.key == "base64" && in.skip() && in.string(text))
      bytes = decode_base64(text);
    if (!bytes) fail(R"(expected string, or {"base64": "..."})");
    return *std::move(bytes);
  }

  // Returns    false if the text is not an integer.
  bool pack_integer(std::string_view text) {
    const auto pack_as = [&](auto number) {
      const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
      if (error != std::errc() || end != text.data() + text.size()) return false;
      Packer(open_.back().bytes).integer(number);
      return true;
    };
    return text.starts_with('-') ? pack_as(std::int64_t{}) : pack_as(std::uint64_t{});
  }

  template <class T>
  bool add(const T& value) {
    Packer out(open_.back().bytes);
    pack_value(out, value);
    return count();
  }
  void append(std::span<const std::byte> bytes) {
    open_.back().bytes.insert(open_.back().bytes.end(), bytes.begin(), bytes.end());
  }
  bool count() {
    ++open_.back().count;
    return true;
  }

  bool open(const Shape& shape, Form form) {
    if (open_.size() > 100) throw JsonError("the JSON is nested deeper than 100 levels");
    open_.push_back({.shape = &shape, .form = form});
    return true;
  }
  Container close() {
    Container last = std::move(open_.back());
    open_.pop_back();
    return last;
  }

  [[noreturn]] void fail(const std::string& why) const {
    std::string place;
    for (const Container& each : std::span(open_).subspan(1)) {
      place += (each.form == Form::object ? "field " + quote(each.key, 64)
                                          : "element " + std::to_string(each.count + 1)) +
               ": ";
    }
    throw JsonError(place + why);
  }

  std::vector<Container> open_;
};

}  // namespace

std::vector<std::byte> to_packed(std::string_view text, const Shape& shape) {
  if (const std::size_t at = text.find('\0'); at != text.npos)  // the parser would end there
    throw JsonError(fmt::format("not JSON in UTF-8: byte {} is zero, as in UTF-16", at + 1));
  JsonReader reader(shape);
  nlohmann::json::sax_parse(text, &reader);
  return reader.take();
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
