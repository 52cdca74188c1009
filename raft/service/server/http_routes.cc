// Commands, queries and events as HTTP routes with JSON.
#include <xxhash.h>

#include <functional>
#include <optional>
#include <utility>

#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/server/status_pages.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/quote.h>

namespace coracle::service_detail {
namespace {

using net::HttpError;
using net::HttpRequest;
using net::HttpResponse;

// Keys belong to their client, so nobody gets the reply to somebody else's command. The fingerprint
// is that of the body, because the command's bytes change when its struct gets another field.
std::optional<raft::IdempotencyKey> key_of(Duration lifetime, const HttpRequest& request,
                                           std::span<const std::byte> body) {
  constexpr std::size_t kKeyBytesMax = 255;
  std::optional<std::string_view> text = request.header("Idempotency-Key");
  if (!text) return std::nullopt;
  if (text->size() >= 2 && text->starts_with('"') && text->ends_with('"'))
    text = text->substr(1, text->size() - 2);
  if (text->empty() || text->size() > kKeyBytesMax)
    throw HttpError(400, "an Idempotency-Key must have 1 to 255 bytes");
  raft::IdempotencyKey key(request.peer_subject().append("\n").append(*text), lifetime);
  key.fingerprint = XXH3_64bits_withSeed(
      body.data(), body.size(), XXH3_64bits(request.route().data(), request.route().size()));
  return key;
}

// Parameters in the URL would be ignored, and the fields would silently get their defaults.
Task<std::vector<std::byte>> packed_request(const Method& method, HttpRequest& request) {
  if (request.method() != "POST") {
    if (request.header("Content-Length").value_or("0") != "0" ||
        request.header("Transfer-Encoding")) {
      throw HttpError(400, "GET takes its fields from the URL: use POST to send a body");
    }
    co_return pack_query(request, method.request.shape());
  }
  if (!request.query_parameters().empty())
    throw HttpError(400, "POST takes its fields from a JSON body, not from the URL");
  co_return co_await pack_body(request, method.request.shape());
}

Task<HttpResponse> respond_with(const Method& method, raft::SharedBytes reply) {
  std::string text = co_await to_text_aside(or_nil(reply), method.reply.shape());
  HttpResponse response = HttpResponse::json(std::move(text) + "\n");
  response.set_header("Cache-Control", "no-store");
  co_return response;
}

Task<HttpResponse> command_by_http(Duration key_lifetime, raft::ServiceServer& server,
                                   const Method& method, HttpRequest& request) {
  std::vector<std::byte> body = co_await packed_request(method, request);
  Task<raft::SharedBytes> applying = server.begin(method, checked_request(body, method).get(),
                                                  key_of(key_lifetime, request, body));
  body = std::vector<std::byte>();
  raft::SharedBytes result = co_await std::move(applying);
  co_return co_await respond_with(method, reply_for(method, std::move(result)));
}

Task<HttpResponse> query_by_http(const Definition& service, raft::ServiceServer& server,
                                 const Method& method, HttpRequest& request) {
  const std::vector<std::byte> body = co_await packed_request(method, request);
  raft::SharedBytes reply;
  const raft::WatchPosition position = co_await server.node().read_state([&]() -> Task<> {
    const Object asked = checked_request(body, method);
    reply = co_await service.answer(method, server.machine(), asked.get());
  });
  HttpResponse response = co_await respond_with(method, std::move(reply));
  response.set_header("Watch-Position", position.to_string());
  co_return response;
}

// A browser that connects again repeats the URL, so the header wins.
raft::WatchPosition position_asked_in(const HttpRequest& request) {
  for (const auto& [name, value] : request.query_parameters()) {
    if (name != "after" && name != "prefix")
      throw HttpError(400, "unknown parameter " + quote(name, 64) + " (there are: after, prefix)");
  }
  std::string text(request.header("Last-Event-ID").value_or(""));
  if (text.empty()) text = request.query("after").value_or("");
  const std::optional<raft::WatchPosition> position = raft::WatchPosition::parse(text);
  if (!position)
    throw HttpError(400, quote(text, 64) + " is not the id of an event, or a Watch-Position");
  return *position;
}

// Calls `send(id, fields)` for each event, and without fields when only the position has moved.
//   Throws     WatchExpired; NotLeader.
Task<> follow_events(const Shape& shape, raft::Node& node, raft::WatchPosition position,
                     const std::string& prefix,
                     const std::function<Task<>(std::string id, std::string fields)>& send) {
  for (bool has_begun = false;; has_begun = true) {
    const Duration wait = std::chrono::seconds(has_begun ? 1 : 0);
    const raft::WatchBatch batch = co_await node.watch(position, prefix, wait);
    for (const raft::WatchEvent& event : batch.events) {
      const std::string value = co_await to_text_aside(or_nil(event.data), shape);
      co_await send(event.position.to_string(),
                    R"("key":)" + net::print_json(event.key) + R"(,"value":)" + value);
    }
    const bool has_moved = std::exchange(position, batch.position) != batch.position;
    if (batch.events.empty() && (has_moved || !has_begun)) co_await send(position.to_string(), "");
  }
}

Task<> stream_events(const Shape& shape, raft::Node& node, HttpRequest& request,
                     net::HttpResponseStream& stream) {
  const std::string prefix = request.query("prefix").value_or("");
  bool has_begun = false;
  const std::function send = [&](std::string id, std::string fields) -> Task<> {
    has_begun = true;
    const std::string_view name = fields.empty() ? "position" : "";
    fields = "{" + fields + "}";
    co_await stream.send_event(fields, name, id);
  };
  try {
    co_await follow_events(shape, node, position_asked_in(request), prefix, send);
  } catch (const raft::WatchExpired&) {
    if (!has_begun) throw;            // else the client connects again, and hears why
  } catch (const raft::NotLeader&) {  // NOLINT(bugprone-empty-catch): below
  }
  // After any status but 200, a browser would not try again.
  if (!has_begun) co_await stream.send_event("{}", "unavailable");
}

Task<> ignore_messages(net::WebSocket& socket) {
  while (co_await socket.receive()) continue;
}

// A page cannot see the status of a handshake, but the code of a close frame.
Task<> send_events_as_messages(const Shape& shape, raft::ServiceServer& server,
                               HttpRequest& request, net::HttpResponseStream& stream) {
  constexpr int kTryAgainLater = 1013;
  constexpr int kGone = 4410;
  const raft::WatchPosition position = position_asked_in(request);
  const std::string prefix = request.query("prefix").value_or("");
  const auto handler = [&](net::WebSocket& socket) -> Task<> {
    const std::function send = [&](std::string id, std::string fields) -> Task<> {
      fields = R"({"id":)" + net::print_json(id) + (fields.empty() ? "" : ",") + fields + "}";
      co_await socket.send(fields);
    };
    try {
      co_await when_any(follow_events(shape, server.node(), position, prefix, send),
                        ignore_messages(socket));
    } catch (const raft::WatchExpired&) {
      socket.close(kGone, raft::kWatchExpired);
    } catch (const raft::NotLeader&) {
      socket.close(kTryAgainLater, "no_leader");
    }
  };
  co_await stream.accept_websocket(handler, server.websocket_options());
}

std::optional<HttpResponse> response_for(const HttpRequest& /*request*/, const Error& error) {
  const auto later = [&](std::string_view code) {
    return net::json_error(503, code, error.what()).set_header("Retry-After", "1");
  };
  if (dynamic_cast<const raft::NotLeader*>(&error) != nullptr) return later("no_leader");
  if (dynamic_cast<const raft::OutcomeUnknown*>(&error) != nullptr) {
    return net::json_error(504, raft::kOutcomeUnknown,
                           "the command may have been applied, or may still be: only with an "
                           "Idempotency-Key is it safe to repeat");
  }
  if (dynamic_cast<const raft::WatchExpired*>(&error) != nullptr)
    return net::json_error(410, raft::kWatchExpired, "cannot watch " + error.subject());
  if (dynamic_cast<const raft::IdempotencyKeyReused*>(&error) != nullptr) {
    return net::json_error(422, "idempotency_key_reused",
                           "this Idempotency-Key was used with another command or body");
  }
  if (error.operation() != "propose") return std::nullopt;
  if (error.code() == std::errc::argument_list_too_long)
    return net::json_error(413, "content_too_large", "the command is too large " + error.subject());
  if (error.code() == std::errc::message_size)
    return net::json_error(500, "reply_too_large", error.what());
  if (error.code() == std::errc::no_space_on_device)
    return net::json_error(507, raft::kDiskFull, error.what());
  if (error.code() == std::errc::resource_unavailable_try_again) return later("try_again");
  return std::nullopt;
}

}  // namespace

void add_http_routes(const Definition& service, Duration key_lifetime,
                     raft::ServiceServer& server) {
  net::HttpServer& api = server.api();
  for (const Method& method : service.methods) {
    const std::string path = "/" + method.name;
    if (method.kind == Method::Kind::command) {
      api.post(path, [&, key_lifetime](HttpRequest& request) {
        return command_by_http(key_lifetime, server, method, request);
      });
    } else if (method.kind == Method::Kind::query) {
      const auto query = [&](HttpRequest& request) {
        return query_by_http(service, server, method, request);
      };
      api.get(path, query);
      api.post(path, query);
    }
  }
  if (service.event != nullptr) {
    api.get("/events", [&](HttpRequest& request, net::HttpResponseStream& stream) {
      if (request.asks_for_websocket())
        return send_events_as_messages(service.event->shape(), server, request, stream);
      return stream_events(service.event->shape(), server.node(), request, stream);
    });
  }
  api.get("/openapi.json",
          [text = open_api_of(service, server.machine().newest_behaviour(), key_lifetime)](
              HttpRequest& /*request*/) { return HttpResponse::json(text); });
  add_health_checks(api, server.node());
}

void add_http_errors(net::HttpServer& api) {
  api.on_exception<raft::Refused>([](const HttpRequest& /*request*/, const raft::Refused& refused) {
    return net::json_error(refused.status(), refused.code(), refused.message());
  });
  api.on_exception<Error>(response_for);
}

}  // namespace coracle::service_detail
