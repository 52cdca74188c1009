#include <coracle/net/http/http_reader.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include <coracle/net/http/http_repair.h>
#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {
namespace {

constexpr std::size_t kFirstCapacity = std::size_t{4} << 10;
constexpr std::size_t kLargestCapacity = std::size_t{64} << 10;  // unless a head needs more

constexpr std::string_view kHttp11 = " HTTP/1.1";
constexpr std::string_view kHttp10 = " HTTP/1.0";

}  // namespace

HttpReader::HttpReader(HttpSide side, std::size_t head_bytes_max)
    : side_(side), head_bytes_max_(head_bytes_max), parser_(side) {}

bool HttpReader::refuse(int status, std::string_view reason) {
  status_ = status;
  reason_ = reason;
  return false;
}

// Doubles the buffer only when it is full, so that most connections need the smallest one.
std::span<std::byte> HttpReader::room() {
  const bool was_full = end_ == capacity_;
  const std::size_t unread = end_ - begin_;
  if (was_full && (unread == capacity_ || capacity_ < kLargestCapacity)) {
    capacity_ = std::max(kFirstCapacity, 2 * capacity_);
    auto larger = std::make_unique_for_overwrite<char[]>(capacity_);
    if (unread > 0) std::memcpy(larger.get(), buffer_.get() + begin_, unread);
    buffer_ = std::move(larger);
  } else if (unread == 0 || was_full) {
    std::memmove(buffer_.get(), buffer_.get() + begin_, unread);
  } else {
    return std::as_writable_bytes(std::span(buffer_.get() + end_, capacity_ - end_));
  }
  begin_ = 0;
  end_ = unread;
  return std::as_writable_bytes(std::span(buffer_.get() + end_, capacity_ - end_));
}

std::string HttpReader::take_rest() {
  std::string rest(buffer_.get() + begin_ + head_bytes_, buffer_.get() + end_);
  if (head_bytes_ == 0) {
    buffer_.reset();
    capacity_ = begin_ = end_ = body_begin_ = body_end_ = 0;
  }
  parser_.release();
  return rest;
}

bool HttpReader::finish() {
  return status_ == 0 && !has_begun() && body_begin_ == body_end_ && parser_.finish();
}

HttpReader::Progress HttpReader::read_head(HttpHead& head, bool has_no_body) {
  begin_ += std::exchange(head_bytes_, 0);
  if (status_ != 0) return Progress::refused;
  if (begin_ == end_ && capacity_ > kFirstCapacity) {  // an idle connection needs no large buffer
    buffer_.reset();
    capacity_ = begin_ = end_ = 0;
  }
  const Progress found = find_end();
  return found == Progress::complete ? parse_head(head, has_no_body) : found;
}

// Looks for the empty line after the headers, and checks how the lines before it end. Where servers
// and proxies disagree on the end of a line, they can be made to disagree on the end of a request:
// so there only CR LF counts, and a header is one line. (RFC 9112, sections 2.2 and 5.2)
HttpReader::Progress HttpReader::find_end() {
  for (;;) {
    const std::string_view line(buffer_.get() + begin_ + line_, end_ - begin_ - line_);
    if (line.empty()) return Progress::partial;
    const std::size_t end =
        std::min(accepts_line_feeds_ ? line.find_first_of("\r\n") : line.find('\r'), line.size());
    if (!check_line(line, end)) return Progress::refused;
    const std::size_t next = end + (line.substr(end).starts_with('\n') ? 1 : 2);
    if (next > line.size()) return Progress::partial;
    const bool is_first = line_ == 0;
    line_ += next;
    if (end > 0) continue;
    if (!is_first) break;
    begin_ += std::exchange(line_, 0);  // empty lines before a message are skipped
  }
  head_bytes_ = std::exchange(line_, 0);
  return Progress::complete;
}

// Checks a line that may not have arrived completely. `end`: where its CR is, or will be at the
// earliest. What is wrong first counts, so that the result does not depend on how much has arrived.
bool HttpReader::check_line(std::string_view line, std::size_t end) {
  const bool is_first = line_ == 0;
  if (is_first && end > 0 && !is_letter(line[0])) return refuse(400, "this is not HTTP");
  if (side_ == HttpSide::server && !is_first && (line[0] == ' ' || line[0] == '\t')) {
    return refuse(400, "a header must not continue on the next line");
  }
  const std::size_t longest = head_bytes_max_ - std::min(head_bytes_max_, line_ + 1);
  if (line.substr(0, std::min(end, longest)).find('\n') != line.npos) {
    return refuse(400, "a line must end with CR LF");
  }
  if (end >= longest) {
    if (is_first && side_ == HttpSide::server) return refuse(414, "the request line is too long");
    return refuse(431, "the headers are too long");
  }
  if (end + 1 < line.size() && line[end] == '\r' && line[end + 1] != '\n') {
    return refuse(400, "a line must end with CR LF");
  }
  return true;
}

HttpReader::Progress HttpReader::parse_head(HttpHead& head, bool has_no_body) {
  head = HttpHead();
  std::span<char> bytes(buffer_.get() + begin_, head_bytes_);
  if (side_ == HttpSide::client) {
    kept_head_ = repair_response_head({bytes.data(), bytes.size()});
    bytes = kept_head_;
  }
  std::string_view text(bytes.data(), bytes.size());
  const std::size_t line_bytes = text.find('\r');
  if (side_ == HttpSide::server && !read_request_line(text.substr(0, line_bytes), head)) {
    return Progress::refused;
  }
  parser_.begin(has_no_body);
  const HttpParser::Failure failure =
      side_ == HttpSide::server ? parse_request(bytes, head.method) : parser_.parse(bytes).failure;
  if (failure == HttpParser::Failure::method) {
    static_cast<void>(refuse(501, "this method is not supported"));
    return Progress::refused;
  }
  if (failure != HttpParser::Failure::none) {
    static_cast<void>(refuse(400, parser_.reason()));
    return Progress::refused;
  }
  if (!parser_.is_complete() || parser_.asks_for_upgrade()) {  // the buffer may change, or go
    parser_.limit_framing(head_bytes_max_);
    begin_ += std::exchange(head_bytes_, 0);
    body_begin_ = body_end_ = begin_;
    if (side_ == HttpSide::server) {
      text = kept_head_.assign(text);
      static_cast<void>(read_request_line(text.substr(0, line_bytes), head));
    }
  }
  head.headers = HttpHeaders(text.substr(line_bytes + 2, text.size() - line_bytes - 4));
  head.keeps_alive = parser_.keeps_alive();
  head.status = parser_.status();
  return read_headers(head) ? Progress::complete : Progress::refused;
}

// llhttp has a fixed list of methods. It parses any other one as if it were PUT.
HttpParser::Failure HttpReader::parse_request(std::span<char> bytes, std::string_view method) {
  const HttpParser::Failure failure = parser_.parse(bytes).failure;
  if (failure == HttpParser::Failure::none || methods_ == nullptr ||
      std::ranges::count(*methods_, method) == 0) {
    return failure;
  }
  std::array<char, 3> known = {'P', 'U', 'T'};
  parser_.begin(/*has_no_body=*/false);
  static_cast<void>(parser_.parse(known));
  return parser_.parse(bytes.subspan(method.size())).failure;
}

// `GET /path HTTP/1.1`
bool HttpReader::read_request_line(std::string_view line, HttpHead& head) {
  head.is_http_1_0 = line.ends_with(kHttp10);
  if (!head.is_http_1_0 && !line.ends_with(kHttp11)) {
    constexpr std::string_view kHttp = " HTTP/";
    const std::size_t version = std::min(line.rfind(kHttp), line.size() - 1) + kHttp.size();
    const bool has_version =
        version < line.size() && line.find_first_not_of("0123456789.", version) == line.npos;
    is_other_protocol_ = !has_version || line.starts_with("PRI ");
    return has_version ? refuse(505, "only HTTP/1.1 and HTTP/1.0 are supported")
                       : refuse(400, "the request line must end with HTTP/1.1");
  }
  line.remove_suffix(kHttp11.size());
  const std::size_t space = std::min(line.find(' '), line.size());
  head.method = line.substr(0, space);
  head.target = line.substr(std::min(space + 1, line.size()));
  if (!is_token(head.method) || head.target.empty()) {
    return refuse(400, "the request line must be `METHOD /path HTTP/1.1`");
  }
  if (head.method == "CONNECT") return refuse(501, "this is not a proxy");
  return true;
}

// llhttp has checked the syntax. This is about headers that are repeated or missing, and that two
// servers could understand differently.
bool HttpReader::read_headers(HttpHead& head) {
  std::optional<std::string_view> host;
  bool has_encoding = false;
  for (const HttpHeader& header : head.headers) {
    switch (header.name.size()) {
      case 0: return refuse(400, "a header must have a name");
      case 4:
        if (side_ == HttpSide::client || !equals_ignoring_case(header.name, "host")) break;
        if (host) return refuse(400, "there must be only one Host header");
        host = header.value;
        break;
      case 6:
        if (side_ == HttpSide::client || !equals_ignoring_case(header.name, "expect")) break;
        if (!equals_ignoring_case(header.value, "100-continue")) {
          return refuse(417, "only `Expect: 100-continue` is supported");
        }
        head.expects_continue = !head.is_http_1_0;
        break;
      case 14: {
        if (!equals_ignoring_case(header.name, "content-length")) break;
        if (head.content_length) return refuse(400, "there must be only one Content-Length header");
        head.content_length = parse_decimal(header.value);
        if (!head.content_length) return refuse(400, "Content-Length must be a number");
        break;
      }
      case 17:
        if (!equals_ignoring_case(header.name, "transfer-encoding")) break;
        if (has_encoding || head.is_http_1_0) {
          return refuse(400, "the Transfer-Encoding is ambiguous");
        }
        has_encoding = true;
        if (!equals_ignoring_case(header.value, "chunked")) {
          return refuse(501, "the only Transfer-Encoding that is supported is `chunked`");
        }
        break;
      default: break;
    }
  }
  if (side_ == HttpSide::client) return true;
  if (!host && !head.is_http_1_0) return refuse(400, "there must be a Host header");
  if (host && !is_host(*host)) return refuse(400, "the Host header is malformed");
  return read_target(head);
}

// Accepts `/path` and, for OPTIONS, `*`. Of `http://host/path`, which only proxies need but every
// server must accept, keeps the path and the host. (RFC 9112, section 3.2)
bool HttpReader::read_target(HttpHead& head) {
  constexpr std::string_view kScheme = "http://";
  constexpr std::string_view kSecureScheme = "https://";
  if (needs_encoding(head.target)) {
    return refuse(400, "the path contains a character that must be percent-encoded");
  }
  if (head.target.starts_with('/')) return true;
  if (head.target == "*" && head.method == "OPTIONS") return true;
  const std::string_view scheme =
      equals_ignoring_case(head.target.substr(0, kScheme.size()), kScheme) ? kScheme
                                                                           : kSecureScheme;
  if (!equals_ignoring_case(head.target.substr(0, scheme.size()), scheme)) {
    return refuse(400, "the path must begin with a slash");
  }
  const std::string_view rest = head.target.substr(scheme.size());
  const std::size_t slash = std::min(rest.find_first_of("/?"), rest.size());
  if (slash == 0 || !is_host(rest.substr(0, slash)))
    return refuse(400, "the host of the URL is malformed");
  replace_host(head, rest.substr(0, slash), rest.substr(slash));
  return true;
}

// The host of the URL counts, so handlers must not see another one. (RFC 9112, section 3.2.2)
void HttpReader::replace_host(HttpHead& head, std::string_view host, std::string_view path) {
  std::string text(head.method);
  text.append(path.starts_with('/') ? "" : "/").append(path);
  const std::size_t line_bytes = text.size();
  text.append("Host: ").append(host).append("\r\n");
  for (const HttpHeader& header : head.headers) {
    if (equals_ignoring_case(header.name, "Host")) continue;
    text.append(header.name).append(": ").append(header.value).append("\r\n");
  }
  const std::string_view kept = kept_head_ = std::move(text);
  head.method = kept.substr(0, head.method.size());
  head.target = kept.substr(head.method.size(), line_bytes - head.method.size());
  head.headers = HttpHeaders(kept.substr(line_bytes));
}

HttpReader::Progress HttpReader::read_body(std::span<std::byte> into, std::size_t& bytes) {
  bytes = 0;
  while (body_begin_ == body_end_) {
    if (status_ != 0) return Progress::refused;
    if (parser_.is_complete()) return Progress::complete;
    if (begin_ == end_) return Progress::partial;
    static_cast<void>(decode_body());  // what came before a mistake is still delivered
  }
  bytes = std::min(into.size(), body_end_ - body_begin_);
  std::memcpy(into.data(), buffer_.get() + body_begin_, bytes);
  body_begin_ += bytes;
  return Progress::complete;
}

bool HttpReader::decode_body() {
  const std::span<char> bytes(buffer_.get() + begin_, end_ - begin_);
  const HttpParser::Parsed parsed =
      accepts_line_feeds_ ? parser_.parse_tolerantly(bytes) : parser_.parse(bytes);
  body_begin_ = begin_;
  body_end_ = begin_ + parsed.body;
  begin_ += parsed.used;
  return parsed.failure == HttpParser::Failure::none || refuse(400, parser_.reason());
}

bool HttpReader::skip_body() {
  do {
    body_begin_ = body_end_;
  } while (!parser_.is_complete() && status_ == 0 && begin_ < end_ && decode_body());
  body_begin_ = body_end_;
  return parser_.is_complete();
}

}  // namespace coracle::net
