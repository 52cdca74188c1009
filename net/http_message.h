// What servers and clients of HTTP have in common: headers, responses, errors.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <coracle/runtime/error.h>

namespace coracle::net {

struct HttpHeader {
  std::string_view name;
  std::string_view value;
};

// The headers of one message, in order. A view: valid as long as the message.
//
//   for (const net::HttpHeader& header : request.headers()) ...
class HttpHeaders {
 public:
  class Iterator;

  HttpHeaders() = default;
  // Internal. `lines`: valid header lines, `Name: value\r\n` each.
  explicit HttpHeaders(std::string_view lines) : lines_(lines) {}

  // Looks for a header. Upper and lower case are the same in names.
  //   Returns    the value of the first header of that name; nullopt if there is none.
  [[nodiscard]] std::optional<std::string_view> find(std::string_view name) const;

  // Returns    the first cookie of that name in the Cookie headers, percent-decoded; or nullopt.
  [[nodiscard]] std::optional<std::string> find_cookie(std::string_view name) const;

  [[nodiscard]] Iterator begin() const;
  [[nodiscard]] Iterator end() const;

 private:
  std::string_view lines_;
};

class HttpHeaders::Iterator {
 public:
  Iterator() = default;
  explicit Iterator(std::string_view lines) : rest_(lines) { next(); }

  const HttpHeader& operator*() const { return header_; }
  Iterator& operator++() {
    next();
    return *this;
  }
  friend bool operator==(const Iterator& left, const Iterator& right) {
    return left.header_.name.data() == right.header_.name.data();
  }

 private:
  void next();

  std::string_view rest_;
  HttpHeader header_;
};

// The headers of a message that is being made.
class HttpHeaderList {
 public:
  // Sets a header, and replaces any other of this name.
  //   Throws     Error if the name is not a valid one, or the value contains a line break or
  //              another control character. So a value from a user cannot add headers.
  void set(std::string_view name, std::string_view value);
  // Adds one more header of this name, such as a second Set-Cookie.
  //   Throws     as set().
  void add(std::string_view name, std::string_view value);

  [[nodiscard]] HttpHeaders view() const { return HttpHeaders(lines_); }

 private:
  friend class HttpDownload;

  std::string lines_;
};

inline HttpHeaders::Iterator HttpHeaders::begin() const { return Iterator(lines_); }
inline HttpHeaders::Iterator HttpHeaders::end() const { return {}; }

// With which requests that come from other sites a browser sends a cookie.
enum class SameSite : std::uint8_t {
  strict,  // with none
  lax,     // when the user follows a link
  none,    // with all; the cookie must be secure
};

struct CookieOptions {
  // Browsers send it for this path, and for those below.
  std::string_view path = "/";
  // They also send it to the subdomains of this domain. Empty: only to this host.
  std::string_view domain{};
  // How long they keep it; 0 deletes it. By default, until the browser is closed.
  std::optional<std::chrono::seconds> max_age{};
  // Whether they send it only with HTTPS.
  bool is_secure = false;
  // Whether they hide it from scripts.
  bool is_http_only = true;
  // Whether they send it with requests from other sites.
  SameSite same_site = SameSite::lax;
};

// A complete response: what a handler returns, and what a client receives.
//
//   return net::HttpResponse(201, "created\n").set_header("Location", "/things/7");
class HttpResponse {
 public:
  // 200, with a text.
  // NOLINTBEGIN(google-explicit-constructor): so that a handler can return its text
  HttpResponse(std::string body = {}) : body_(std::move(body)) {}
  HttpResponse(const char* body) : body_(body) {}
  // NOLINTEND(google-explicit-constructor)

  //   Throws     Error if the status is not 200 to 599.
  explicit HttpResponse(int status, std::string body = {}) : body_(std::move(body)) {
    set_status(status);
  }

  // 200, with `Content-Type: application/json`.
  [[nodiscard]] static HttpResponse json(std::string body);

  //   Returns    this response.
  //   Throws     Error if the status is not 200 to 599.
  HttpResponse& set_status(int status);
  // See HttpHeaderList. The server itself sets Date, Content-Length, Transfer-Encoding and
  // Connection, and ignores yours, except for the length in an empty answer to HEAD. Without a
  // Content-Type, a body is `text/plain; charset=utf-8`.
  //   Returns    this response.
  //   Throws     Error if the header is not valid.
  HttpResponse& set_header(std::string_view name, std::string_view value) {
    headers_.set(name, value);
    return *this;
  }
  HttpResponse& add_header(std::string_view name, std::string_view value) {
    headers_.add(name, value);
    return *this;
  }

  // Adds a Set-Cookie header. The value may have any bytes: it is percent-encoded where needed.
  //   Returns    this response.
  //   Throws     Error if browsers would drop the cookie, for example beyond 4,096 bytes.
  HttpResponse& set_cookie(std::string_view name, std::string_view value,
                           const CookieOptions& options = {});

  [[nodiscard]] int status() const { return status_; }
  [[nodiscard]] const std::string& body() const { return body_; }
  [[nodiscard]] std::string& body() { return body_; }
  [[nodiscard]] HttpHeaders headers() const { return headers_.view(); }
  // Returns    the value of the first header of that name; nullopt if there is none.
  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const {
    return headers().find(name);
  }

  // Returns    the URL that a client has followed redirects to; empty if there were none.
  [[nodiscard]] const std::string& redirected_to() const { return redirected_to_; }
  // Returns    the headers that a client has received after the body.
  [[nodiscard]] HttpHeaders trailers() const { return trailers_.view(); }

 private:
  friend class HttpConnection;
  friend class HttpDownload;

  int status_ = 200;
  HttpHeaderList headers_;
  std::string body_;
  std::string redirected_to_;
  HttpHeaderList trailers_;
};

// The request is answered with an error status. A handler throws it instead of returning a
// response: `throw net::HttpError(404, "there is no user \"ann\"")`. The text is for the client.
class HttpError : public Error {
 public:
  //   Requires   a status from 400 to 599.
  HttpError(int status, std::string text);

  [[nodiscard]] int status() const { return status_; }
  [[nodiscard]] const std::string& text() const { return text_; }
  // Returns    "404 Not Found: there is no user \"ann\"".
  [[nodiscard]] const char* what() const noexcept override { return what_.c_str(); }

 private:
  int status_;
  std::string text_;
  std::string what_;
};

// Returns    the usual name of a status code: "Not Found"; "Unknown" for one that has none.
[[nodiscard]] std::string_view http_reason(int status);

}  // namespace coracle::net
