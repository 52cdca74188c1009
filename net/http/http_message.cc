#include <coracle/net/http_message.h>

#include <algorithm>
#include <cerrno>

#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

// Checks a header, so that what a handler copies from a request cannot add lines to its response.
void check_header(std::string_view name, std::string_view value) {
  if (is_token(name) && is_header_value(value)) return;
  throw Error(EINVAL, "set header", quote(std::string(name).append(": ").append(value)));
}

}  // namespace

void HttpHeaders::Iterator::next() {
  header_ = {};
  const std::size_t colon = rest_.find(':');
  if (colon == rest_.npos) return;
  const std::size_t end = std::min(rest_.find('\r', colon), rest_.size());
  header_.name = rest_.substr(0, colon);
  header_.value = trim_blanks(rest_.substr(colon + 1, end - colon - 1));
  rest_.remove_prefix(std::min(end + 2, rest_.size()));
}

std::optional<std::string_view> HttpHeaders::find(std::string_view name) const {
  for (const HttpHeader& header : *this) {
    if (equals_ignoring_case(header.name, name)) return header.value;
  }
  return std::nullopt;
}

HttpResponse HttpResponse::json(std::string body) {
  HttpResponse response(std::move(body));
  response.headers_.add("Content-Type", "application/json");
  return response;
}

HttpResponse& HttpResponse::set_status(int status) {
  if (status < 200 || status > 599) throw Error(EINVAL, "set status", std::to_string(status));
  status_ = status;
  return *this;
}

void HttpHeaderList::set(std::string_view name, std::string_view value) {
  check_header(name, value);
  if (view().find(name)) {
    std::string others;
    for (const HttpHeader& header : view()) {
      if (equals_ignoring_case(header.name, name)) continue;
      append_header(others, header.name, header.value);
    }
    append_header(others, name, value);
    lines_ = std::move(others);
  } else {
    append_header(lines_, name, value);
  }
}

void HttpHeaderList::add(std::string_view name, std::string_view value) {
  check_header(name, value);
  append_header(lines_, name, value);
}

HttpError::HttpError(int status, std::string text)
    : Error(std::make_error_code(std::errc::protocol_error), "request"),
      status_(status),
      text_(std::move(text)),
      what_(std::to_string(status)) {
  CORACLE_CHECK(status >= 400 && status <= 599, "the status of an HttpError must be 400 to 599");
  what_.append(" ").append(http_reason(status));
  if (!text_.empty()) what_.append(": ").append(text_);
}

std::string_view http_reason(int status) {
  switch (status) {
    case 100: return "Continue";
    case 101: return "Switching Protocols";
    case 200: return "OK";
    case 201: return "Created";
    case 202: return "Accepted";
    case 203: return "Non-Authoritative Information";
    case 204: return "No Content";
    case 205: return "Reset Content";
    case 206: return "Partial Content";
    case 300: return "Multiple Choices";
    case 301: return "Moved Permanently";
    case 302: return "Found";
    case 303: return "See Other";
    case 304: return "Not Modified";
    case 307: return "Temporary Redirect";
    case 308: return "Permanent Redirect";
    case 400: return "Bad Request";
    case 401: return "Unauthorized";
    case 402: return "Payment Required";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 406: return "Not Acceptable";
    case 407: return "Proxy Authentication Required";
    case 408: return "Request Timeout";
    case 409: return "Conflict";
    case 410: return "Gone";
    case 411: return "Length Required";
    case 412: return "Precondition Failed";
    case 413: return "Content Too Large";
    case 414: return "URI Too Long";
    case 415: return "Unsupported Media Type";
    case 416: return "Range Not Satisfiable";
    case 417: return "Expectation Failed";
    case 421: return "Misdirected Request";
    case 422: return "Unprocessable Content";
    case 426: return "Upgrade Required";
    case 428: return "Precondition Required";
    case 429: return "Too Many Requests";
    case 431: return "Request Header Fields Too Large";
    case 451: return "Unavailable For Legal Reasons";
    case 500: return "Internal Server Error";
    case 501: return "Not Implemented";
    case 502: return "Bad Gateway";
    case 503: return "Service Unavailable";
    case 504: return "Gateway Timeout";
    case 505: return "HTTP Version Not Supported";
    case 507: return "Insufficient Storage";
    case 511: return "Network Authentication Required";
    default: return "Unknown";
  }
}

}  // namespace coracle::net
