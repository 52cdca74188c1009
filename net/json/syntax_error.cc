// simdjson does not say where a text has bad UTF-8, a line break in a string, or an open quote. So
// the messages are those of nlohmann/json, which takes no value from the text.
#include <coracle/net/json/syntax_error.h>

#include <spdlog/fmt/fmt.h>

#include <nlohmann/json.hpp>

#include <coracle/runtime/quote.h>

namespace coracle::net::json_detail {
namespace {

struct ErrorListener final : nlohmann::json_sax<nlohmann::json> {
  bool null() override { return true; }
  bool boolean(bool /*value*/) override { return true; }
  bool number_integer(std::int64_t /*value*/) override { return true; }
  bool number_unsigned(std::uint64_t /*value*/) override { return true; }
  bool number_float(double /*value*/, const std::string& /*text*/) override { return true; }
  bool binary(binary_t& /*value*/) override { return true; }
  bool string(std::string& /*text*/) override { return true; }
  bool start_array(std::size_t /*unknown*/) override { return true; }
  bool end_array() override { return true; }
  bool start_object(std::size_t /*unknown*/) override { return true; }
  bool key(std::string& /*name*/) override { return true; }
  bool end_object() override { return true; }

  bool parse_error(std::size_t /*offset*/, const std::string& token,
                   const nlohmann::json::exception& error) override {
    const std::string_view why = error.what();  // begins with the library's [id]
    std::string message = "not JSON: ";
    append_printable(message, why.substr(why.find(']') + 2), 300);
    if (why.find("invalid literal") != why.npos && !token.empty() &&
        static_cast<unsigned char>(token.back()) > '~')
      message += "; outside of strings, there must be no curly quotes or no-break spaces";
    found = {.message = std::move(message),
             .is_lone_surrogate = why.find("invalid string: surrogate") < why.find("last read")};
    return false;
  }

  std::optional<SyntaxError> found;
};

}  // namespace

std::optional<SyntaxError> first_syntax_error(std::string_view text) {
  if (const std::size_t at = text.find('\0'); at != text.npos) {  // the library would end there
    return SyntaxError{.message =
                           fmt::format("not JSON in UTF-8: byte {} is zero, as in UTF-16", at + 1)};
  }
  ErrorListener listener;
  nlohmann::json::sax_parse(text, &listener);
  return listener.found;
}

}  // namespace coracle::net::json_detail
