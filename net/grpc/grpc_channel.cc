// Which connection a call gets.
#include <cerrno>

#include <coracle/net/grpc/client_call.h>
#include <coracle/net/grpc/messages.h>
#include <coracle/net/http/http_fields.h>
#include <coracle/net/tcp.h>
#include <coracle/net/unix.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

GrpcChannel::GrpcChannel(std::string_view addresses, const GrpcChannelOptions& options)
    : options_(options) {
  for (const std::string_view each : elements_of(addresses)) servers_.emplace_back(each);
  if (servers_.empty()) throw Error(EINVAL, "make", "a channel without an address");
}

GrpcChannel::Server::Server(std::string_view given)
    : name(given.substr(given.starts_with("dns:///") ? 7 : 0)), address(HostPort::parse(name)) {
  if (!address && !name.starts_with("unix:"))
    throw Error(EINVAL, "use the address", quote(given) + " (it must be HOST:PORT or unix:PATH)");
}

std::string GrpcChannel::frame_of(const google::protobuf::MessageLite* request) {
  return request == nullptr ? std::string() : grpc_frame(*request);
}

Task<> GrpcChannel::exchange(const char* path, std::string request, GrpcCall* details,
                             google::protobuf::MessageLite& reply) {
  constexpr int kAttempts = 4;
  const TimePoint began = now();
  for (int attempt = 1;; ++attempt) {
    const std::unique_ptr<GrpcAnyStream> call = co_await begin(path, request, details, began);
    try {
      co_return co_await call->finish(reply);
    } catch (const GrpcError&) {
      if (attempt == kAttempts || !static_cast<GrpcClientCall&>(*call).was_refused()) throw;
    }
  }
}

Task<std::unique_ptr<GrpcAnyStream>> GrpcChannel::begin(const char* path, std::string request,
                                                        GrpcCall* details, TimePoint began) {
  const GrpcCall usual;
  const GrpcCall& chosen = details == nullptr ? usual : *details;
  const TimePoint deadline = deadline_after(began, chosen.timeout);
  if (chosen.compresses && !request.empty()) co_await compress_aside(request);
  Server* server = &servers_.front();
  try {
    while (session_of(*server) == nullptr)
      server = co_await with_deadline(deadline, find_server(chosen.waits_for_ready));
  } catch (const TimedOut&) {
    throw GrpcError(GrpcCode::deadline_exceeded,
                    "no server was reached in time" + (trouble_.empty() ? "" : ": " + trouble_));
  }
  if (options_.round_robin) move_to_end(*server);
  auto call = std::make_unique<GrpcClientCall>(session_of(*server), details, deadline,
                                               options_.message_bytes_max);
  call->begin(options_.encryption != nullptr,
              server->address ? std::string_view(server->name) : "localhost", path,
              std::move(request));
  co_return std::move(call);
}

// Returns    nullptr if none has room: then there will be one more, so that long calls block no
// others.
std::shared_ptr<Http2ClientSession> GrpcChannel::session_of(Server& server) {
  std::erase_if(server.sessions, [](const auto& each) { return !each->is_open(); });
  const auto found = std::ranges::find_if(server.sessions, &Http2ClientSession::has_room);
  return found == server.sessions.end() ? nullptr : *found;
}

void GrpcChannel::move_to_end(const Server& server) {
  servers_.splice(servers_.end(), servers_,
                  std::ranges::find(servers_, &server, [](const Server& each) { return &each; }));
}

Task<GrpcChannel::Server*> GrpcChannel::find_server(bool waits) {
  for (;;) {
    std::vector<Server*> order;
    for (Server& each : servers_) order.push_back(&each);
    // One call is enough to try an address that has failed before.
    std::ranges::stable_partition(order, [](const Server* each) {
      return each->pause == Duration::zero() || !each->connecting.locked();
    });
    TimePoint next = kNever;
    for (Server* server : order) {
      if (session_of(*server) == nullptr) co_await connect(*server);
      if (session_of(*server) != nullptr) co_return server;
      next = std::min(next, server->rests_until);
    }
    if (!waits) throw GrpcError(GrpcCode::unavailable, trouble_);
    co_await sleep_until(next);
  }
}

// A call may have less time than an address that does not answer takes. The next call then begins
// with another one.
Task<> GrpcChannel::connect(Server& server) {
  constexpr std::size_t kMetadataBytesMax = std::size_t{64} << 10;
  const auto rest = [&] {
    server.pause = options_.backoff.after(server.pause);
    server.rests_until = deadline_after(now(), rng().between(server.pause / 5 * 4, server.pause));
    move_to_end(server);
  };
  const auto has_connection = [](const Server& each) { return !each.sessions.empty(); };
  const Mutex::Guard turn = co_await server.connecting.lock();
  if (session_of(server) != nullptr || now() < server.rests_until) co_return;
  try {
    co_await with_timeout(options_.connect_timeout, [&]() -> Task<> {
      const std::string host = server.address ? server.address->host() : "localhost";
      Stream stream;
      if (server.address) {
        stream = co_await TcpStream::connect(host, server.address->port());
      } else {
        const std::string path = server.name.substr(server.name.starts_with("unix://") ? 7 : 5);
        stream = co_await UnixStream::connect(path);
      }
      stream.leave_to_parent_after_fork();
      if (options_.encryption != nullptr)
        stream = co_await options_.encryption->with_http2().connect(std::move(stream), host);
      auto session =
          co_await Http2ClientSession::open(std::move(stream), options_.http2, kMetadataBytesMax);
      if (!session->is_open()) throw Error(ECONNREFUSED, "call", "a server that is stopping");
      server.sessions.push_back(std::move(session));
    });
    server.pause = Duration::zero();
  } catch (const Error& error) {
    trouble_ = server.name + ": " + error.what();
    rest();
  } catch (const Canceled&) {
    server.sessions.empty() && std::ranges::any_of(servers_, has_connection) ? rest()
                                                                             : move_to_end(server);
    throw;
  }
}

}  // namespace coracle::net
