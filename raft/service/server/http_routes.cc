// Commands and queries as HTTP routes with JSON.
#include <xxhash.h>

#include <optional>
#include <utility>

#include <coracle/net/http/http_exchange.h>
#include <coracle/raft/client/refusals.h>
#include <coracle/raft/read_flags.h>
#include <coracle/raft/report/proposal_failure.h>
#include <coracle/raft/service/server/access_control.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/server/read_options.h>
#include <coracle/raft/service/server/status_pages.h>
#include <coracle/runtime/task_local.h>

namespace coracle::raft::service_detail {
namespace {

using net::HttpError;
using net::HttpRequest;
using net::HttpResponse;

// The values of the header `Outcome` (docs/reference/service-api.md). Without `final`, a value
// speaks only of this attempt.
constexpr std::string_view kOutcomeHeader = "Outcome";
constexpr std::string_view kApplied = "applied;final";
constexpr std::string_view kNeverApplied = "not-applied;final";
constexpr std::string_view kNeverKnown = "unknown;final";
constexpr std::string_view kNotThisTime = "not-applied";
constexpr std::string_view kUnknown = "unknown";

// The outcome of this request, from the moment when its command may be proposed. So it also holds
// for a response that replaces that of the route, such as one of the service's own on_exception().
const TaskLocal<std::string_view> kOutcomeSoFar;

std::string_view outcome_after(const Error& error) {
  using enum ProposalFailure;
  switch (classify(error)) {
    case not_leader:
    case overloaded:
    case disk_full:
    case key_refused:
    case command_too_large: return kNotThisTime;
    case key_reused:
    case skipped: return kNeverApplied;
    case result_too_large:
    case result_dropped: return kApplied;
    case outcome_unknown:
    case session_expired:
    case none: break;
  }
  return kUnknown;
}

Task<SharedBytes> result_of(Task<SharedBytes> applying) try {
  kOutcomeSoFar.set(kUnknown);
  co_return co_await std::move(applying);
} catch (const Refused&) {  // before the upgrade
  kOutcomeSoFar.set(kNotThisTime);
  throw;
} catch (const Error& error) {
  kOutcomeSoFar.set(outcome_after(error));
  throw;
}

SharedBytes final_reply_for(const Method& method, SharedBytes result) try {
  return reply_for(method, std::move(result));
} catch (const Refused& refused) {
  kOutcomeSoFar.set(refused.code() == kThrew ? kNeverKnown : kNeverApplied);
  throw;
}

void add_outcome(const Definition& service, const HttpRequest& request, HttpResponse& response) {
  if (response.header(kOutcomeHeader) || request.route().empty()) return;
  if (const std::string_view* const outcome = kOutcomeSoFar.get()) {
    response.set_header(kOutcomeHeader, *outcome);
  } else if (response.status() >= 400 && request.method() == "POST") {
    const Method* const method = service.find(request.route().substr(1));
    if (method != nullptr && method->kind != Method::Kind::timer)
      response.set_header(kOutcomeHeader, kNotThisTime);
  }
}

// The other half of the lifetime is for this attempt's way into the log.
void refuse_late_retry(const HttpRequest& request, Duration key_lifetime) {
  const std::optional<Duration> age = duration_in_header(request, "Idempotency-Key-Age");
  if (!age || *age < key_lifetime / 2 || !request.header("Idempotency-Key")) return;
  kOutcomeSoFar.set(kNeverKnown);
  throw Refused("key_too_old", "this retry is too late: the servers may have forgotten its key",
                410);
}

// Keys belong to their client, so nobody gets the reply to somebody else's command. The fingerprint
// is that of the body, because the command's bytes change when its struct gets another field.
std::optional<IdempotencyKey> key_of(Duration lifetime, const HttpRequest& request,
                                     std::span<const std::byte> body) {
  constexpr std::size_t kKeyBytesMax = 255;
  std::optional<std::string_view> text = request.header("Idempotency-Key");
  if (!text) return std::nullopt;
  if (text->size() >= 2 && text->starts_with('"') && text->ends_with('"'))
    text = text->substr(1, text->size() - 2);
  if (text->empty() || text->size() > kKeyBytesMax)
    throw HttpError(400, "an Idempotency-Key must have 1 to 255 bytes");
  const Caller caller = AccessControl::owner_of_keys();
  IdempotencyKey key(std::string(*text), lifetime);
  if (caller.kind() != Caller::Kind::token)  // else ServiceServer::begin() adds the owner
    key.text.insert(0, caller.subject().value_or(request.peer_subject()) + "\n");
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

Task<HttpResponse> respond_with(HttpRequest& request, const Method& method, SharedBytes reply) {
  HttpResponse response = co_await respond(request, or_nil(reply), method.reply.shape());
  response.set_header("Cache-Control", "no-store");
  co_return response;
}

Task<HttpResponse> command_by_http(Duration key_lifetime, ServiceServer& server,
                                   const Method& method, HttpRequest& request) {
  if (request.header("Read-Only") == "true")
    throw HttpError(400, method.name + " is a command, but was called as a query");
  refuse_late_retry(request, key_lifetime);
  std::vector<std::byte> body = co_await packed_request(method, request);
  Task<SharedBytes> applying =
      server.begin(method, checked_request(body, method).get(), key_of(key_lifetime, request, body),
                   /*is_key_of_api=*/true);
  body = std::vector<std::byte>();
  SharedBytes result = co_await result_of(std::move(applying));
  const WatchPosition position = server.node().position_of_own_commands();
  HttpResponse response =
      co_await respond_with(request, method, final_reply_for(method, std::move(result)));
  response.set_header(kOutcomeHeader, kApplied);
  response.set_header("Write-Position", position.to_string());
  co_return response;
}

Task<HttpResponse> query_by_http(const Definition& service, ServiceServer& server,
                                 const Method& method, HttpRequest& request) try {
  const std::vector<std::byte> body = co_await packed_request(method, request);
  const std::optional<ReadBounds> local = bounds_in_headers(request);
  net::HttpExchange& exchange = net::HttpExchange::of(request);
  Answered answered = co_await answer_within(&exchange.memory().sending, service, server, method,
                                             body, nullptr, local);
  exchange.set_room_of_response(std::move(answered.room));
  HttpResponse response = co_await respond_with(request, method, std::move(answered.reply));
  response.set_header("Watch-Position", answered.position.to_string());
  if (local) response.set_header("Read-Age", print_age(answered.age));
  co_return response;
} catch (const Refused&) {
  kOutcomeSoFar.set(kNeverApplied);
  throw;
}

std::optional<HttpResponse> response_for(const HttpRequest& /*request*/, const Error& error) {
  const auto later = [&](std::string_view code) {
    return net::json_error(503, code, error.what()).set_header("Retry-After", "1");
  };
  using enum ProposalFailure;
  switch (classify(error)) {
    case not_leader: return later("no_leader");
    case overloaded:
    case key_refused: return later("try_again");
    case disk_full: return net::json_error(507, kDiskFull, error.what());
    case command_too_large:
      return net::json_error(413, "content_too_large",
                             "the command is too large " + error.subject());
    case key_reused:
      return net::json_error(422, "idempotency_key_reused",
                             "this Idempotency-Key was used with another command or body");
    case skipped:
      return net::json_error(422, "skipped", "an operator has left this command out, by a restore");
    case outcome_unknown:
      return net::json_error(504, kOutcomeUnknown,
                             "the command may have been applied, or may still be: only with an "
                             "Idempotency-Key is it safe to repeat");
    case result_too_large: return net::json_error(500, "reply_too_large", error.what());
    case result_dropped:
      return net::json_error(410, "reply_dropped",
                             "the command was applied, but its reply is no longer kept");
    case session_expired:  // the HTTP API has no sessions
    case none: break;
  }
  if (dynamic_cast<const LocalReadRefused*>(&error) != nullptr) {
    return net::json_error(503, kLocalReadRefused, client_detail::reason_in(error))
        .set_header("Retry-After", "1");
  }
  if (dynamic_cast<const ForeignPosition*>(&error) != nullptr)
    return net::json_error(410, kForeignPosition, client_detail::reason_in(error));
  if (dynamic_cast<const WatchExpired*>(&error) != nullptr)
    return net::json_error(410, kWatchExpired, "cannot watch " + error.subject());
  return std::nullopt;
}

}  // namespace

void add_http_routes(const Definition& service, Duration key_lifetime, ServiceServer& server) {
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
  if (service.event != nullptr) add_event_streams(service.event->shape(), server);
  api.get("/openapi.json", [&service, &server, key_lifetime,
                            text = std::make_shared<std::string>()](HttpRequest& /*request*/) {
    if (text->empty())
      *text = open_api_of(service, server.machine().newest_behaviour(), key_lifetime);
    return HttpResponse::json(*text);
  });
  add_health_checks(api, server.node());
  api.on_response([&service](const HttpRequest& request, HttpResponse& response) {
    add_outcome(service, request, response);
  });
}

void add_http_errors(net::HttpServer& api) {
  api.on_exception<Refused>([](const HttpRequest& /*request*/, const Refused& refused) {
    return net::json_error(refused.status(), refused.code(), refused.message());
  });
  api.on_exception<Error>(response_for);
}

}  // namespace coracle::raft::service_detail
