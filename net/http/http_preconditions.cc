// Requests that depend on the version of what they ask for. (RFC 9110, section 13)
#include <chrono>
#include <optional>
#include <string_view>

#include <coracle/net/http/http_compression.h>
#include <coracle/net/http/http_date.h>
#include <coracle/net/http_request.h>
#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {
namespace {

enum class TagComparison : bool { strong, weak };

std::string_view without_weakness(std::string_view tag) {
  return tag.substr(tag.starts_with("W/") ? 2 : 0);
}

// Returns    whether a header of this name lists the tag; nullopt if there is no such header.
std::optional<bool> lists(HttpHeaders headers, std::string_view name, std::string_view tag,
                          TagComparison comparison) {
  std::optional<bool> is_listed;
  for (const HttpHeader& header : headers) {
    if (!equals_ignoring_case(header.name, name)) continue;
    is_listed = false;
    for (std::string_view list = header.value; !list.empty() && !tag.empty();) {
      const std::string_view other = take_element(list);
      const bool is_same = comparison == TagComparison::weak
                               ? without_weakness(other) == without_weakness(tag)
                               : other == tag && !tag.starts_with("W/");
      if (is_same || other == "*") return true;
    }
  }
  return is_listed;
}

// Returns    nullopt unless both times are known.
std::optional<bool> has_changed_since(std::optional<std::string_view> date,
                                      std::optional<WallTime> modified) {
  const auto since = date ? parse_http_date(*date) : std::nullopt;
  if (!since || !modified) return std::nullopt;
  return std::chrono::floor<std::chrono::seconds>(*modified) > *since;
}

}  // namespace

// In the order of section 13.2.2: a tag counts more than a date.
bool HttpRequest::check_preconditions(std::string_view tag,
                                      std::optional<WallTime> modified) const {
  // The compressed form is the same version. But only who accepts it can be told to keep it.
  const bool reads = method_ == "GET" || method_ == "HEAD";
  const auto names = [&](std::string_view name, TagComparison comparison) {
    const std::optional<bool> is_listed = lists(headers_, name, tag, comparison);
    if (is_listed.value_or(true) || tag.empty() || (reads && !accepts_gzip(headers_)))
      return is_listed;
    return lists(headers_, name, tag_with_gzip(tag), comparison);
  };
  const std::optional<bool> matches = names("If-Match", TagComparison::strong);
  if (matches ? !*matches
              : has_changed_since(header("If-Unmodified-Since"), modified).value_or(false)) {
    throw HttpError(412, "it has changed since the version that the request names");
  }
  const std::optional<bool> is_known = names("If-None-Match", TagComparison::weak);
  if (!reads) {
    if (is_known.value_or(false))
      throw HttpError(412, "it exists in a version that the request excludes");
    return true;
  }
  return is_known ? !*is_known
                  : has_changed_since(header("If-Modified-Since"), modified).value_or(true);
}

}  // namespace coracle::net
