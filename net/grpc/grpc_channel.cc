// Which connection a call gets.
#include <cerrno>

#include <coracle/net/grpc/client_call.h>
#include <coracle/net/grpc/messages.h>
#include <coracle/net/http_wire/http_fields.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/net/resolve.h>
#include <coracle/net/tcp.h>
#include <coracle/net/unix.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

// Addresses that a lookup has just found need none of their own.
constexpr Duration kLookupPause = std::chrono::seconds(1);

// As in "gRPC Name Resolution".
//   Returns    `HOST:PORT` or `unix:PATH`, unless it is malformed.
std::string without_scheme(std::string_view target) {
  if (HostPort::parse(target)) return std::string(target);
  if (target.starts_with("unix-abstract:"))
    return "unix:@" + std::string(target.substr(target.find(':') + 1));
  for (const std::string_view scheme : {"dns:", "ipv4:", "ipv6:", "passthrough:"}) {
    if (!equals_ignoring_case(target.substr(0, scheme.size()), scheme)) continue;
    target.remove_prefix(scheme.size());
    target.remove_prefix(target.starts_with("///") ? 3 : target.starts_with('/') ? 1 : 0);
    const std::string host(target);
    for (const std::string& name : {host, host + ":443", "[" + host + "]:443"}) {
      if (HostPort::parse(name)) return name;
    }
    break;
  }
  return std::string(target);
}

}  // namespace

GrpcChannel::GrpcChannel(std::string_view addresses, const GrpcChannelOptions& options)
    : options_(options), authority_(options.authority) {
  // In `ipv4:a,b`, the scheme is that of all.
  const bool is_list = addresses.starts_with("ipv4:") || addresses.starts_with("ipv6:");
  for (const std::string_view each : elements_of(addresses)) {
    const bool inherits = is_list && !each.starts_with("ipv");
    const Server& added = servers_.emplace_back(
        *this, std::string(addresses.substr(0, inherits ? 5 : 0)).append(each));
    if ((added.address && added.name.find('/') == added.name.npos) ||
        added.name.starts_with("unix:"))
      continue;
    const std::string shown =
        addresses.find('@') == addresses.npos ? quote(each) : "of a channel";  // no password
    throw Error(EINVAL, "use the address", shown + " (it must be HOST:PORT or unix:PATH)");
  }
  if (servers_.empty()) throw Error(EINVAL, "make", "a channel without an address");
}

GrpcChannel::Server::Server(GrpcChannel& of, std::string_view given)
    : channel(of), name(without_scheme(given)), address(HostPort::parse(name)) {}

std::string GrpcChannel::frame_of(const google::protobuf::MessageLite* request) {
  return request == nullptr ? std::string() : grpc_frame(*request);
}

Task<std::unique_ptr<GrpcAnyStream>> GrpcChannel::begin(const char* path, std::string request,
                                                        GrpcCall* details) {
  auto call = std::make_unique<GrpcClientCall>(*this, path, details);
  co_await call->begin(std::move(request));
  co_return std::move(call);
}

Task<GrpcChannel::Server*> GrpcChannel::choose_server(TimePoint deadline, bool waits) {
  Server* server = &servers_.front();
  try {
    while (server == nullptr || session_of(*server) == nullptr) {
      const runtime_detail::WaitingFor step("a connection");
      Task<Server*> search = connector_.runs() ? await_background(waits) : find_server(waits);
      server = co_await with_deadline(deadline, std::move(search));
    }
  } catch (const TimedOut&) {
    const char* const hint = !connector_.runs() ? " (see connect_in_background())" : "";
    throw GrpcError(GrpcCode::deadline_exceeded,
                    "no server was reached in time" + (trouble_.empty() ? hint : ": " + trouble_));
  }
  if (options_.round_robin) move_to_end(*server);
  while (!options_.round_robin && &servers_.front() != server) move_to_end(servers_.front());
  co_return server;
}

Task<> GrpcChannel::connect_in_background() {
  const ScopeGuard at_end([this] {
    for (Server& each : servers_) each.has_task = false;
    if (!Loop::current().tearing_down()) attempt_ended_.notify_all();
  });
  const std::function<void()> begin_all = [this] { spawn_connections(); };
  co_await connector_.run(begin_all);
}

void GrpcChannel::spawn_connections() {
  for (Server& each : servers_) {
    if (session_of(each) != nullptr || now() < each.rests_until ||
        std::exchange(each.has_task, true))
      continue;
    connector_.start(each.name, [this, &each]() -> Task<> {
      co_await connect(each);
      each.has_task = false;
      attempt_ended_.notify_all();
    });
  }
}

// Returns    nullptr if that task has ended.
Task<GrpcChannel::Server*> GrpcChannel::await_background(bool waits) {
  const TimePoint patience = deadline_after(now(), options_.connect_timeout);
  // A connection has room for only a few of the calls, so it wakes only the first.
  Mutex& line = waits ? patient_calls_ : impatient_calls_;
  const Mutex::Guard turn = co_await line.lock();
  while (connector_.runs()) {
    spawn_connections();
    TimePoint next = kNever;
    bool has_hope = waits;
    for (Server& each : servers_) {
      if (session_of(each) != nullptr) co_return &each;
      if (!each.has_task) next = std::min(next, each.rests_until);
      has_hope |= each.has_task && (each.pause == Duration::zero() || now() < patience);
    }
    if (!has_hope) throw GrpcError(GrpcCode::unavailable, trouble_);
    co_await attempt_ended_.wait_until(next);
  }
  co_return nullptr;
}

// Returns    nullptr if none has room: then there will be one more, so that long calls block no
// others.
std::shared_ptr<Http2ClientSession> GrpcChannel::session_of(Server& server) {
  std::erase_if(server.sessions, [&server](const auto& each) {
    server.channel.ping_less_often_than(each->refused_ping_after());
    return !each->is_open();
  });
  const auto found = std::ranges::find_if(server.sessions, &Http2ClientSession::has_room);
  return found == server.sessions.end() ? nullptr : *found;
}

// gRFC A8. Several connections may have been refused for the same interval.
void GrpcChannel::ping_less_often_than(Duration refused) {
  if (refused < Duration(http2_.ping_after) || refused > Duration::max() / 2) return;
  http2_.ping_after = 2 * refused;
  log_warn("grpc_too_many_pings ping_after={}", print_duration(2 * refused));
}

void GrpcChannel::move_to_end(const Server& server) {
  servers_.splice(servers_.end(), servers_,
                  std::ranges::find(servers_, &server, [](const Server& each) { return &each; }));
}

Task<GrpcChannel::Server*> GrpcChannel::find_server(bool waits) {
  for (bool is_first = true;; is_first = false) {
    std::vector<Server*> order;
    // One call is enough to try an address that has failed before.
    for (const bool comes_last : {false, true}) {
      for (Server& each : servers_) {
        if (comes_last == (each.pause > Duration::zero() && each.connecting.locked()))
          order.push_back(&each);
      }
    }
    TimePoint next = kNever;
    for (Server* server : order) {
      if (session_of(*server) == nullptr) co_await connect(*server);
      if (session_of(*server) != nullptr) co_return server;
      next = std::min(next, server->rests_until);
    }
    const auto is_untried = [](const Server& each) {
      return each.pause == Duration::zero() && each.rests_until != kNever;
    };
    if (options_.round_robin && is_first && std::ranges::any_of(servers_, is_untried)) continue;
    if (!waits) throw GrpcError(GrpcCode::unavailable, trouble_);
    co_await sleep_until(next);
  }
}

// Calls keep pointers to servers, so one whose address is gone stays, and gets the next new one.
void GrpcChannel::share_out(Server& asker, std::vector<Address> addresses) {
  const TimePoint next_lookup = deadline_after(now(), kLookupPause);
  std::vector<Server*> vacant;
  for (Server& each : servers_) {
    if (each.name != asker.name) continue;
    each.next_lookup = next_lookup;
    if (each.own_address && std::erase(addresses, *each.own_address) > 0) continue;
    each.own_address.reset();
    each.sessions.clear();
    each.rests_until = kNever;
    if (&each == &asker || !each.connecting.locked())
      vacant.insert(&each == &asker ? vacant.begin() : vacant.end(), &each);
  }
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    Server& server = i < vacant.size() ? *vacant[i] : servers_.emplace_back(*this, asker.name);
    server.own_address = addresses[i];
    server.next_lookup = next_lookup;
    server.pause = Duration::zero();
    server.rests_until = {};
  }
  if (connector_.runs()) spawn_connections();
}

Task<Stream> GrpcChannel::dial(Server& server) {
  if (!server.address) {
    const std::string path = server.name.substr(server.name.starts_with("unix://") ? 7 : 5);
    co_return co_await UnixStream::connect(path);
  }
  const HostPort& name = *server.address;
  if (!options_.round_robin) co_return co_await TcpStream::connect(name.host(), name.port());
  if (!server.own_address || now() >= server.next_lookup) {
    server.next_lookup = deadline_after(now(), kLookupPause);
    try {
      std::vector<Address> addresses = co_await resolve(name.host(), name.port());
      share_out(server, std::move(addresses));
    } catch (const Error&) {
      if (!server.own_address) throw;  // else that one will do
    }
  }
  if (!server.own_address)
    throw Error(EHOSTUNREACH, "connect to", "an address that the name has lost");
  const Address address = *server.own_address;
  co_return co_await TcpStream::connect(address);
}

// A call may have less time than an address that does not answer takes. The next call then begins
// with another one.
Task<> GrpcChannel::connect(Server& server) {
  constexpr std::size_t kMetadataBytesMax = std::size_t{64} << 10;
  const auto rest = [&] {
    if (server.rests_until == kNever) return;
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
      Stream stream = co_await dial(server);
      stream.leave_to_parent_after_fork();
      if (options_.encryption != nullptr)
        stream = co_await options_.encryption->with_http2().connect(std::move(stream), host);
      auto session =
          co_await Http2ClientSession::open(std::move(stream), http2_, kMetadataBytesMax);
      if (!session->is_open()) throw Error(ECONNREFUSED, "call", "a server that is stopping");
      if (server.rests_until != kNever) server.sessions.push_back(std::move(session));
    });
    server.pause = Duration::zero();
    if (servers_.size() == 1) trouble_.clear();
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
