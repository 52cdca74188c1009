// The values of headers: lists, and parameters. (RFC 9110, sections 5.6.1 and 5.6.6)
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/http_message.h>

namespace coracle::net {

// Return     the elements that are not empty: of one list, or of all headers with this name.
[[nodiscard]] std::vector<std::string_view> elements_of(std::string_view list);
[[nodiscard]] std::vector<std::string_view> elements_of(HttpHeaders headers, std::string_view name);

// Returns    whether one of those is `token`, in any letter case.
[[nodiscard]] bool lists_token(HttpHeaders headers, std::string_view name, std::string_view token);

// `form-data; name="a"; flag`
struct HttpField {
  std::string value{};  // in lower case, as the names of parameters are
  std::vector<std::pair<std::string, std::optional<std::string>>> parameters{};

  [[nodiscard]] std::optional<std::string> find(std::string_view name) const;
};

// Returns    nothing if it is malformed.
[[nodiscard]] std::optional<HttpField> parse_field(std::string_view text);

// Returns    the Content-Type without its parameters, in lower case.
[[nodiscard]] std::string media_type_of(HttpHeaders headers);

}  // namespace coracle::net
