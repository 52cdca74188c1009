#include <coracle/net/http_request.h>

#include <algorithm>
#include <cerrno>

#include <coracle/net/http/http_exchange.h>
#include <coracle/net/http_wire/http_fields.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>

namespace coracle::net {
namespace {

std::string decode(std::string_view text, bool is_query) {
  std::optional<std::string> decoded = decode_percent(text, is_query);
  if (!decoded) throw HttpError(400, "a % must be followed by two hexadecimal digits");
  return *std::move(decoded);
}

std::string_view query_of(std::string_view target) {
  return target.substr(std::min(target.find('?'), target.size()));
}

// Removes the first name and its value from the rest of a query.
std::pair<std::string_view, std::string_view> take_parameter(std::string_view& rest) {
  rest.remove_prefix(1);  // the `?` or `&`
  const std::string_view pair = rest.substr(0, rest.find('&'));
  rest.remove_prefix(pair.size());
  const std::size_t equals = std::min(pair.find('='), pair.size());
  return {pair.substr(0, equals), pair.substr(std::min(equals + 1, pair.size()))};
}

}  // namespace

std::string HttpRequest::parameter(std::string_view name) const {
  for (std::size_t i = 0; names_ != nullptr && i < names_->size(); ++i) {
    if ((*names_)[i] == name) return decode(values_.at(i), /*is_query=*/false);
  }
  throw Error(EINVAL, "find the parameter of the route", name);
}

std::optional<std::string> HttpRequest::query(std::string_view name) const {
  for (std::string_view rest = query_of(target_); !rest.empty();) {
    const auto [key, value] = take_parameter(rest);
    if (decode(key, /*is_query=*/true) == name) return decode(value, /*is_query=*/true);
  }
  return std::nullopt;
}

std::vector<std::pair<std::string, std::string>> HttpRequest::query_parameters() const {
  std::vector<std::pair<std::string, std::string>> all;
  for (std::string_view rest = query_of(target_); !rest.empty();) {
    const auto [key, value] = take_parameter(rest);
    if (!key.empty())
      all.emplace_back(decode(key, /*is_query=*/true), decode(value, /*is_query=*/true));
  }
  return all;
}

bool HttpRequest::asks_for_websocket() const {
  return lists_token(headers_, "Upgrade", "websocket");
}

const std::string& HttpRequest::peer_name() const { return exchange_.peer_name(); }

bool HttpRequest::proves_name(std::string_view name) const {
  return exchange_.stream().proves_name(name);
}

std::string HttpRequest::peer_subject() const { return exchange_.stream().peer_subject(); }

std::string_view HttpRequest::version() const { return exchange_.version(); }

HttpHeaders HttpRequest::trailers() const { return exchange_.request_trailers(); }

Event& HttpRequest::stopping() { return exchange_.leave_stopping_to_handler(); }

Task<std::string> HttpRequest::body() {
  exchange_.note_read_of_body();
  return exchange_.read_whole_body();
}

Task<> HttpRequest::reserve_response(std::size_t bytes) {
  return exchange_.reserve_response(bytes);
}

Task<std::size_t> HttpRequest::read(std::span<std::byte> into) {
  CORACLE_CHECK(!into.empty(), "the buffer of a read must not be empty");
  exchange_.note_read_of_body();
  return exchange_.read_body(into);
}

void HttpResponseStream::set_status(int status) {
  CORACLE_CHECK(!exchange_.has_begun_response(), "the status must be set before the first write");
  head_.set_status(status);
}

void HttpResponseStream::set_header(std::string_view name, std::string_view value) {
  CORACLE_CHECK(!exchange_.has_begun_response(), "a header must be set before the first write");
  head_.set_header(name, value);
}

void HttpResponseStream::add_header(std::string_view name, std::string_view value) {
  CORACLE_CHECK(!exchange_.has_begun_response(), "a header must be set before the first write");
  head_.add_header(name, value);
}

void HttpResponseStream::set_cookie(std::string_view name, std::string_view value,
                                    const CookieOptions& options) {
  CORACLE_CHECK(!exchange_.has_begun_response(), "a cookie must be set before the first write");
  head_.set_cookie(name, value, options);
}

void HttpResponseStream::add_trailer(std::string_view name, std::string_view value) {
  exchange_.response_trailers().add(name, value);
}

Task<> HttpResponseStream::upgrade(WebSocketHandler handler, const WebSocketOptions& options) {
  return exchange_.upgrade(head_, std::move(handler), options);
}

Task<> HttpResponseStream::write_file(File& file, std::uint64_t offset, std::uint64_t bytes) {
  return exchange_.write_file(head_, file, offset, bytes);
}

Task<> HttpResponseStream::write(std::string_view part) {
  return exchange_.write_part(head_, part);
}

Task<> HttpResponseStream::send_event(std::string_view data, std::string_view event,
                                      std::string_view id) {
  std::string text;
  for (const auto& [field, value] : {std::pair("event: ", event), std::pair("id: ", id)}) {
    if (value.empty()) continue;
    if (!is_header_value(value))
      throw Error(EINVAL, "send event", "a line break in its name or id");
    text.append(field).append(value).append("\n");
  }
  co_await exchange_.write_event(head_, std::move(text), data);
}

}  // namespace coracle::net
