#include <coracle/net/http_wire/http_fields.h>

#include <algorithm>

#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {
namespace {

std::string in_lower_case(std::string_view text) {
  std::string lower(text);
  std::ranges::transform(lower, lower.begin(), to_lower);
  return lower;
}

std::string_view take_until(std::string_view& text, std::string_view ends) {
  const std::string_view word = text.substr(0, text.find_first_of(ends));
  text.remove_prefix(word.size());
  return trim_blanks(word);
}

// Browsers do not escape the backslashes of a file's name, not even a last one.
std::optional<std::string> take_quoted(std::string_view& text) {
  std::string value;
  for (std::size_t at = 1; at < text.size(); ++at) {
    const std::string_view rest = text.substr(at);
    if (rest.starts_with('"')) {
      text = trim_blanks(rest.substr(1));
      return value;
    }
    if (rest.size() > 2 && (rest.starts_with("\\\"") || rest.starts_with("\\\\"))) ++at;
    value += text[at];
  }
  return std::nullopt;
}

}  // namespace

std::vector<std::string_view> elements_of(std::string_view list) {
  std::vector<std::string_view> elements;
  while (!list.empty()) {
    if (const std::string_view element = take_element(list); !element.empty())
      elements.push_back(element);
  }
  return elements;
}

std::vector<std::string_view> elements_of(HttpHeaders headers, std::string_view name) {
  std::vector<std::string_view> elements;
  for (const HttpHeader& header : headers) {
    if (equals_ignoring_case(header.name, name))
      std::ranges::copy(elements_of(header.value), std::back_inserter(elements));
  }
  return elements;
}

bool lists_token(HttpHeaders headers, std::string_view name, std::string_view token) {
  return std::ranges::any_of(elements_of(headers, name), [token](std::string_view each) {
    return equals_ignoring_case(each, token);
  });
}

std::optional<std::string> HttpField::find(std::string_view name) const {
  for (const auto& [each, text] : parameters) {
    if (each == name) return text;
  }
  return std::nullopt;
}

std::optional<HttpField> parse_field(std::string_view text) {
  HttpField field{.value = in_lower_case(take_until(text, ";"))};
  while (text.starts_with(';')) {
    text.remove_prefix(1);
    const std::string_view name = take_until(text, ";=");
    if (name.empty()) continue;
    if (!is_token(name)) return std::nullopt;
    std::optional<std::string>& value =
        field.parameters.emplace_back(in_lower_case(name), std::nullopt).second;
    if (!text.starts_with('=')) continue;
    text = trim_blanks(text.substr(1));
    value = text.starts_with('"') ? take_quoted(text) : std::string(take_until(text, ";"));
  }
  if (!text.empty()) return std::nullopt;
  return field;
}

std::string media_type_of(HttpHeaders headers) {
  std::string_view type = headers.find("Content-Type").value_or("");
  return in_lower_case(take_until(type, ";"));
}

}  // namespace coracle::net
