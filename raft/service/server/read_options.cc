#include <coracle/raft/service/server/read_options.h>

#include <string>
#include <string_view>

#include <coracle/net/http_server.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

// A bound implies a local read, unless the consistency is given. An empty value counts as none.
template <class Find>
std::optional<ReadBounds> bounds_in(Find find, std::string_view consistency_name,
                                    std::string_view age_name, std::string_view position_name) {
  const auto consistency = find(consistency_name).value_or("");
  const auto age = find(age_name).value_or("");
  const auto position = find(position_name).value_or("");
  if (consistency.empty() && age.empty() && position.empty()) return std::nullopt;
  const auto malformed = [](std::string_view name, const char* form, std::string_view text) {
    return net::HttpError(400, std::string(name) + " must be " + form + ", not " + quote(text));
  };
  if (net::equals_ignoring_case(consistency, "linearizable")) return std::nullopt;
  if (!consistency.empty() && !net::equals_ignoring_case(consistency, "local"))
    throw malformed(consistency_name, "local or linearizable", consistency);
  const std::optional<Duration> max_age = parse_duration(age);
  if (!age.empty() && !max_age) throw malformed(age_name, "a duration such as 5s or 250ms", age);
  const std::optional<WatchPosition> min_position = WatchPosition::parse(position);
  if (!min_position) throw malformed(position_name, "the position of an earlier reply", position);
  return ReadBounds{.max_age = max_age, .min_position = *min_position};
}

}  // namespace

std::optional<ReadBounds> bounds_in_headers(const net::HttpRequest& request) {
  return bounds_in([&](std::string_view name) { return request.header(name); }, "Read-Consistency",
                   "Read-Max-Age", "Read-Min-Position");
}

std::optional<Duration> duration_in_header(const net::HttpRequest& request, std::string_view name) {
  const std::optional<std::string_view> text = request.header(name);
  if (!text) return std::nullopt;
  if (const std::optional<Duration> span = parse_duration(*text)) return span;
  throw net::HttpError(400,
                       std::string(name) + " must be a duration such as 1s, not " + quote(*text));
}

std::optional<ReadBounds> bounds_in_url(const net::HttpRequest& request) {
  return bounds_in([&](std::string_view name) { return request.query(name); }, "consistency",
                   "max_age", "min_position");
}

}  // namespace coracle::raft::service_detail
