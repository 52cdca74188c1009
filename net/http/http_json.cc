#include <coracle/net/http_json.h>

#include <coracle/net/http/http_exchange.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::net {

using runtime_detail::WorkerPool;

namespace {

// More than this is converted on a worker thread.
constexpr std::size_t kJsonOnLoopBytesMax = std::size_t{64} << 10;

struct JsonErrorBody {
  std::string_view error;
  std::string_view message;
};
CORACLE_FIELDS(JsonErrorBody, error, message)

std::string as_code(std::string_view words) {
  std::string code;
  for (const char letter : words) {
    code += letter == ' ' ? '_' : to_lower(letter);
  }
  return code;
}

void check_is_json(const HttpRequest& request) {
  const std::string type = as_code(request.header("Content-Type").value_or(""));
  // A browser asks the server before it sends any of these types.
  const bool is_json = type.starts_with("application/json") ||
                       (type.starts_with("application/") &&
                        type.substr(0, type.find(';')).find("+json") != type.npos);
  if (request.header("Origin") && !is_json) {
    throw HttpError(415, "a web page must send Content-Type: application/json");
  }
  if (as_code(request.header("Content-Encoding").value_or("identity")) != "identity") {
    throw HttpError(415, "send the body without a Content-Encoding");
  }
}

// In a URL, a + that is not escaped stands for a space.
std::string with_plus_in_offset(std::string date) {
  constexpr std::size_t kOffsetLength = std::string_view("+01:00").size();
  constexpr std::size_t kTimeLength = std::string_view("2027-01-31T08:30:00").size();
  if (date.size() >= kTimeLength + kOffsetLength && date[date.size() - kOffsetLength] == ' ')
    date[date.size() - kOffsetLength] = '+';
  return date;
}

void pack_parameter(Packer& out, const std::string& text, const json_detail::Shape& shape) {
  using Kind = json_detail::Shape::Kind;
  const Kind kind = shape.without_optional().kind;
  if (kind == Kind::string) return out.string(text);
  if (shape.without_optional().is_date() && !text.starts_with('"') && text != "null")
    return out.packed(json_detail::to_packed(print_json(with_plus_in_offset(text)), shape));
  const std::string json = kind == Kind::bytes     ? print_json(text)
                           : kind == Kind::boolean ? as_code(text)
                                                   : text;
  try {
    out.packed(json_detail::to_packed(json, shape));
  } catch (const JsonError&) {
    if (shape.without_optional().is_duration() && !text.starts_with('"'))
      return out.packed(json_detail::to_packed(print_json(text), shape));
    if (kind == Kind::bytes || text.starts_with('{') || text.starts_with('[')) throw;
    out.string(text);  // the codec says what it has expected
  }
}

}  // namespace

HttpResponse json_error(int status, std::string_view code, std::string_view message) {
  return json_response(JsonErrorBody{code, message}, status);
}

void errors_as_json(const HttpRequest& /*request*/, HttpResponse& response) {
  if (response.status() < 400 || response.header("Content-Type") || response.body().empty()) return;
  std::string& body = response.body();
  if (body.ends_with('\n')) body.pop_back();
  body = json_error(response.status(), as_code(http_reason(response.status())), body).body();
  response.set_header("Content-Type", "application/json");
}

Task<std::vector<std::byte>> json_detail::pack_body(HttpRequest& request, const Shape& shape) {
  check_is_json(request);
  // What is left of it would count as an object without fields.
  if (HttpExchange::of(request).is_body_taken())
    throw std::logic_error("the body has been read before: it cannot be read as JSON, too");
  std::string text = co_await request.body();
  if (text.find_first_not_of(" \t\r\n") == std::string::npos) text = "{}";
  try {
    if (text.size() <= kJsonOnLoopBytesMax) co_return to_packed(text, shape);
    co_return co_await run_aside(WorkerPool::messages, [&] { return to_packed(text, shape); });
  } catch (const JsonError& error) {
    throw HttpError(400, error.what());
  }
}

std::vector<std::byte> json_detail::pack_query(const HttpRequest& request, const Shape& shape) {
  const auto parameters = request.query_parameters();
  std::vector<std::byte> packed;
  Packer out(packed);
  out.map(parameters.size());
  for (const auto& [name, text] : parameters) {
    out.string(name);
    try {
      pack_parameter(out, text, shape.part(name));
    } catch (const JsonError& error) {
      throw HttpError(400, "field " + quote(name, 64) + ": " + error.what());
    }
  }
  return packed;
}

Task<std::string> json_detail::to_text_aside(std::span<const std::byte> packed,
                                             const Shape& shape) {
  if (packed.size() <= kJsonOnLoopBytesMax) co_return to_text(packed, shape);
  co_return co_await run_aside(WorkerPool::messages, [&] { return to_text(packed, shape); });
}

Task<HttpResponse> json_detail::respond(HttpRequest& request, std::span<const std::byte> packed,
                                        const Shape& shape) {
  const auto make = [&] { return HttpResponse::json(to_text(packed, shape) + "\n"); };
  if (packed.size() <= kJsonOnLoopBytesMax) co_return make();
  HttpExchange& exchange = HttpExchange::of(request);
  if (!exchange.count_response(packed.size())) co_return exchange.describe_dropped_response();
  co_return co_await run_aside(WorkerPool::messages, make);
}

}  // namespace coracle::net
