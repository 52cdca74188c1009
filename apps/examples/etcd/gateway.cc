// The API as JSON over HTTP, as Patroni and curl use it.
#include <google/protobuf/util/json_util.h>

#include <coracle/net/json.h>
#include <coracle/runtime/run_blocking.h>

#include "apps/examples/etcd/api.h"

namespace etcd {
namespace {

namespace json = google::protobuf::util;

// clang-format off
struct CallError { std::string error; int code = 0; std::string message; };
CORACLE_FIELDS(CallError, error, code, message)
struct StreamError { int grpc_code = 0, http_code = 0; std::string message, http_status; };
CORACLE_FIELDS(StreamError, grpc_code, http_code, message, http_status)
// clang-format on

// Any page may post a form or a text to any server. For JSON, a browser asks the server first.
Task<std::string> body_of(net::HttpRequest& client) {
  if (client.header("Origin") &&
      !client.header("Content-Type").value_or("").starts_with("application/json"))
    throw net::HttpError(415, "a web page must send application/json");
  std::string body = co_await client.body();
  if (body.starts_with("\xEF\xBB\xBF")) body.erase(0, 3);
  co_return body;
}

// Takes the first object from a text that may have several.
template <class Request>
std::optional<Request> take_request(std::string_view& text) {
  if (text.find_first_not_of(" \t\r\n") == text.npos) return std::nullopt;
  std::size_t end = 0;
  bool is_quoted = false;
  for (int depth = 0; end < text.size(); ++end) {
    if (text[end] == '"') is_quoted = !is_quoted;
    if (!is_quoted && text[end] == '{') ++depth;
    if (!is_quoted && text[end] == '}' && --depth == 0) break;
    if (text[end] == '\\') ++end;
  }
  const std::string object(text.substr(0, end + 1));
  text.remove_prefix(object.size());
  Request request;
  json::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  const auto status = json::JsonStringToMessage(object, &request, options);
  if (!status.ok()) throw raft::Refused(to_string(Code::invalid_argument), status.ToString(), 400);
  return request;
}

Task<std::string> to_json(const google::protobuf::Message& message) {
  const auto print = [&] {
    json::JsonPrintOptions options;
    options.preserve_proto_field_names = true;
    std::string text;
    const auto status = json::MessageToJsonString(message, &text, options);
    if (!status.ok()) throw std::runtime_error(status.ToString());
    return text;
  };
  if (message.ByteSizeLong() <= kSmallBytesMax) co_return print();
  co_return co_await coracle::run_blocking(print);
}

template <class Request, class Response>
auto handler_for(Api& api, Task<Response> (Api::*method)(Api::Client&, const Request&)) {
  return [&api, method](net::HttpRequest& client) -> Task<net::HttpResponse> {
    const std::string body = co_await body_of(client);
    std::string_view text = body;
    const Request request = take_request<Request>(text).value_or(Request());
    co_await api.member.admit(client);
    const Response response = co_await (api.*method)(client, request);
    co_return net::HttpResponse::json(co_await to_json(response));
  };
}

// The body has all requests, and each line of the answer has one response.
template <class Request, class Response>
auto handler_for(Api& api, Task<> (Api::*method)(Api::Client&, const Streams<Request, Response>&)) {
  return [&api, method](net::HttpRequest& client, net::HttpResponseStream& out) -> Task<> {
    const std::string body = co_await body_of(client);
    std::string_view rest = body;
    bool has_begun = false;
    const Streams<Request, Response> streams{
        .receive = [&]() -> Task<std::optional<Request>> { co_return take_request<Request>(rest); },
        .send = [&](const Response& response) -> Task<> {
          const std::string line = R"({"result":)" + co_await to_json(response) + "}\n";
          has_begun = true;
          co_await out.write(line);
        }};
    out.set_header("Content-Type", "application/json");
    std::string last_line;
    try {
      co_await api.member.admit(client);
      co_return co_await (api.*method)(client, streams);
    } catch (const raft::Refused& refused) {
      if (!has_begun) out.set_status(refused.status());
      const StreamError error{static_cast<int>(code_of(refused)), refused.status(),
                              refused.message(), std::string(net::http_reason(refused.status()))};
      last_line = R"({"error":)" + net::print_json(error) + "}\n";
    }
    co_await out.write(last_line);
  };
}

Task<net::HttpResponse> health(Api& api, net::HttpRequest& client) {
  try {
    if (client.query("serializable") != "true") co_await api.member.node.read_barrier();
    co_return net::HttpResponse::json(R"({"health":"true","reason":""})");
  } catch (const raft::NotLeader&) {
    co_return net::HttpResponse::json(R"({"health":"false","reason":"RAFT NO LEADER"})")
        .set_status(503);
  }
}

}  // namespace

void add_gateway(Api& api, net::HttpServer& server) {
  const auto add = [&](const std::string& path, auto method) {
    for (const char* version : {"/v3/", "/v3beta/"})
      server.post(version + path, handler_for(api, method));
  };
  add("kv/range", &Api::range);
  add("kv/put", &Api::put);
  add("kv/deleterange", &Api::delete_range);
  add("kv/txn", &Api::txn);
  add("kv/compaction", &Api::compact);
  add("watch", &Api::watch);
  add("lease/grant", &Api::grant);
  add("lease/keepalive", &Api::keep_alive);
  for (const std::string lease : {"lease/", "kv/lease/"}) {
    add(lease + "revoke", &Api::revoke);
    add(lease + "timetolive", &Api::time_to_live);
    add(lease + "leases", &Api::leases);
  }
  add("cluster/member/list", &Api::members);
  add("maintenance/status", &Api::status);
  add("maintenance/hash", &Api::hash);
  add("maintenance/hashkv", &Api::hash_kv);
  add("maintenance/transfer-leadership", &Api::move_leader);
  add("maintenance/alarm", &Api::alarm);
  add("maintenance/defragment", &Api::defragment);
  add("auth/authenticate", &Api::authenticate);
  server.post("/v3/{other...}",
              [](net::HttpRequest&) -> net::HttpResponse { fail(kUnimplemented); });

  server.get("/health", [&api](net::HttpRequest& client) { return health(api, client); });
  server.get("/livez", [](net::HttpRequest&) { return "ok\n"; });
  server.get("/version", [](net::HttpRequest&) {
    return net::HttpResponse::json(std::string(R"({"etcdserver":")") + kVersion +
                                   R"(","etcdcluster":"3.5.0"})");
  });
  server.on_exception<raft::Refused>(
      [](const net::HttpRequest& client,
         const raft::Refused& refused) -> std::optional<net::HttpResponse> {
        if (!client.route().starts_with("/v3")) return std::nullopt;
        const CallError error{refused.message(), static_cast<int>(code_of(refused)),
                              refused.message()};
        return net::HttpResponse::json(net::print_json(error)).set_status(refused.status());
      });
}

}  // namespace etcd
