// One server of a service (service.h): how it is set up, and what a program can add to it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/encryption.h>
#include <coracle/net/host_port.h>
#include <coracle/net/http_json.h>
#include <coracle/net/http_server.h>
#include <coracle/net/metrics.h>
#include <coracle/net/rpc_server.h>
#include <coracle/raft/auto_join.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/node.h>
#include <coracle/raft/service.h>
#include <coracle/raft/service_client.h>
#include <coracle/runtime/semaphore.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {
class AccessControl;
}

namespace coracle::raft {

// The flags of `serve`, for Program::serve().
struct ServerSetup {
  ServerId id = 0;
  // All servers, including this one, at the addresses that others connect to.
  std::map<ServerId, net::HostPort> members{};
  // The address to listen on; nullopt: the first address that this server's own name resolves to.
  std::optional<net::Address> listen{};
  std::optional<net::Address> http{};      // for the web UI, metrics and health checks
  std::optional<net::Address> api{};       // for commands, queries and events over HTTP
  std::vector<std::string> api_hosts{};    // names that a proxy on this machine may send as Host
  std::optional<Duration> key_lifetime{};  // instead of Program::keep_idempotency_keys()
  std::string data{};                      // the data directory
  Options options{};
  // Encrypts RPC and the API; must live as long as the server. nullptr: it listens only on loopback
  // addresses, and only if the service has no rules for callers, unless `insecure` is set.
  const net::Encryption* encryption = nullptr;
  const net::Encryption* http_encryption = nullptr;
  bool insecure = false;
  // Lets whoever reaches this server cut and slow down its links to others, and stall its disk and
  // its state machine, and see its latest commands and its state, as the demo does.
  bool breakable = false;
  std::uint64_t connections_max = 0;  // at each of its ports; 0: no limit
  // Each of the memory budgets of the API and of RPC (docs/reference/limits.md).
  std::uint64_t memory_budget = net::HttpServerOptions().held_bytes_max;
  // Whose pages may use the API, such as `https://app.example`.
  std::vector<std::string> api_origins{};
  // Further addresses of `listen`, `http` and `api`, such as `[::]:7101` beside `0.0.0.0:7101`.
  // Those of `http` and `api` count only if that field is set. The addresses of a port share its
  // limits.
  std::vector<net::Address> extra_listen{};
  std::vector<net::Address> extra_http{};
  std::vector<net::Address> extra_api{};
  // With a new directory, it asks the other `members` to add it (auto_join.h). Sets Options::joins.
  std::optional<JoinAs> auto_join{};
};

// Program::on_start() gets it. It lives, with all its parts, until the server and its tasks have
// ended.
class ServiceServer {
 public:
  ServiceServer(const ServiceServer&) = delete;
  ServiceServer& operator=(const ServiceServer&) = delete;

  // Returns    the flags of `serve`, after Program::configure(). `api` has the port that the system
  //            has chosen, if the flag left that open.
  [[nodiscard]] const ServerSetup& setup() const { return setup_; }
  [[nodiscard]] Node& node() { return node_; }
  [[nodiscard]] StateMachine& machine() { return machine_; }
  [[nodiscard]] ClientService& clients() { return clients_; }
  [[nodiscard]] net::RpcServer& rpc() { return rpc_; }
  // Returns    the routes of `--api`. Refused and the errors of Node become responses there.
  [[nodiscard]] net::HttpServer& api() { return api_; }
  // Returns    the options of WebSockets at `/events`. Their texts must outlive the server.
  [[nodiscard]] net::WebSocketOptions& websocket_options() { return websocket_options_; }
  [[nodiscard]] net::Metrics& metrics() { return metrics_; }
  // Returns    a group whose tasks are canceled when the server stops. One that fails ends the
  //            server.
  [[nodiscard]] TaskGroup& tasks() { return *tasks_; }

  // Returns    on whose behalf the running task works: in a handler of rpc() or api(), the client;
  //            in a connection of your own net::serve(), an unknown caller; elsewhere, the service.
  //            A task inherits it from the task that has spawned it.
  [[nodiscard]] static Caller caller();
  // Replaces that caller, as TaskLocal::set() does: for middleware that identifies clients itself,
  // or for a handler that acts as Caller::service().
  static void set_caller(Caller caller);
  // Opens a route of api(), such as `POST /login`, to clients without a token, and exempts it from
  // Program::authorize(). A token that a client does send must be valid.
  void allow_anonymous(std::string_view route);

  // Node::watch() for caller().
  //   Throws     also Refused, unless Program::permit_watch() agrees.
  [[nodiscard]] Task<WatchBatch> watch(WatchPosition after, std::string prefix = {},
                                       Duration wait_max = std::chrono::seconds(1));

  // Carries out a command or query of this service for caller(). It asks Program::permit(), but not
  // authorize(). Under overload, the command of a handler is refused, and that of any other task
  // waits. With a key, a command is applied once. Each owner of tokens has separate keys; any other
  // caller gets IdempotencyKeyReused for a key that another has used at cluster version 5 or later.
  // Program::keep_idempotency_keys() can lengthen the key's default lifetime.
  //   Throws     Refused; what Node::try_propose_once() and Node::read_state() throw.
  //              std::logic_error if the request was not added, or Reply is neither the type of its
  //              reply nor void.
  //   Canceled   throws; a command may be applied.
  template <class Reply = void, class Request>
  [[nodiscard]] Task<Reply> call(Request&& request, std::optional<IdempotencyKey> key = {}) {
    const service_detail::Method& method = service_detail::method_for<Reply, Request>(service_);
    return finish<Reply>(method, begin(method, &request, std::move(key)));
  }

  // The same for a command that a task of Node::while_leading() has decided on: it is appended in
  // that term, or never.
  //   Throws     Refused; what Leadership::propose() throws; std::logic_error also for a query.
  template <class Reply = void, class Request>
  [[nodiscard]] Task<Reply> call(Request&& request, Leadership leadership) {
    const service_detail::Method& method = service_detail::method_for<Reply, Request>(service_);
    return finish<Reply>(method, begin_in_term(method, &request, leadership));
  }

  // Carries out a query for caller(), as a local read (local_read.h).
  //   Throws     Refused; what Node::read_local_state() throws; std::logic_error also for a
  //              command.
  //   Borrows    `freshness` until it returns.
  template <class Reply = void, class Request>
  [[nodiscard]] Task<Reply> call_local(Request&& request, const ReadBounds& bounds = {},
                                       Freshness* freshness = nullptr) {
    const service_detail::Method& method = service_detail::method_for<Reply, Request>(service_);
    return finish<Reply>(method, begin_local(method, &request, bounds, freshness));
  }

  // ---- Mechanism ----

  ServiceServer(const service_detail::Definition& service, Node& node, StateMachine& machine,
                net::RpcServer& rpc, const net::HttpServerOptions& api = {});
  // Calls the functions of Program::on_start().
  void start(TaskGroup& tasks, ServerSetup setup = {});

  // Carry out a request, which is not borrowed; and turn the result of that into a packed reply.
  // A key of the HTTP API names its client, and has its lifetime and its fingerprint.
  [[nodiscard]] Task<SharedBytes> begin(const service_detail::Method& method, const void* request,
                                        std::optional<IdempotencyKey> key,
                                        bool is_key_of_api = false);
  [[nodiscard]] SharedBytes reply_in(const service_detail::Method& method, SharedBytes result);
  // A long read takes its view only once it has a turn, so waiting ones hold nothing.
  [[nodiscard]] Task<Semaphore::Permit> turn_for_long_read();
  [[nodiscard]] service_detail::AccessControl& access() { return *access_; }

 private:
  template <class Reply>
  Task<Reply> finish(const service_detail::Method& method, Task<SharedBytes> begun) {
    SharedBytes result = co_await std::move(begun);
    co_return service_detail::unpacked<Reply>(reply_in(method, std::move(result)));
  }
  Task<SharedBytes> begin_in_term(const service_detail::Method& method, const void* request,
                                  Leadership leadership);
  Task<SharedBytes> begin_local(const service_detail::Method& method, const void* request,
                                const ReadBounds& bounds, Freshness* freshness);
  Task<SharedBytes> read(const service_detail::Method& method, SharedBytes request, Caller asker,
                         std::optional<ReadBounds> local = {}, Freshness* freshness = nullptr);

  const service_detail::Definition& service_;
  Node& node_;
  StateMachine& machine_;
  net::RpcServer& rpc_;
  ClientService clients_;
  net::HttpServer api_;
  net::WebSocketOptions websocket_options_;
  net::Metrics metrics_;
  std::shared_ptr<service_detail::AccessControl> access_;
  ServerSetup setup_;
  TaskGroup* tasks_ = nullptr;
  Semaphore long_reads_{2};  // the other two threads of their pool are for commands and snapshots
};

// The server of a Service<Data>. If Data is a struct, call() deduces the type of the reply, and a
// wrong type does not compile.
//
//   shop.on_start([](raft::ServerOf<Shop>& server) { ... co_await server.call(count) ... });
template <class Data>
class ServerOf final : public ServiceServer {
 public:
  template <class Reply = service_detail::Deduced, class Request>
  [[nodiscard]] auto call(Request&& request, std::optional<IdempotencyKey> key = {}) {
    return ServiceServer::call<Chosen<Reply, Request>>(std::forward<Request>(request),
                                                       std::move(key));
  }
  template <class Reply = service_detail::Deduced, class Request>
  [[nodiscard]] auto call(Request&& request, Leadership leadership) {
    static_assert(!service_detail::HasQuery<Data, std::remove_cvref_t<Request>> ||
                      service_detail::HasApply<Data, std::remove_cvref_t<Request>>,
                  "call a query without a leadership");
    return ServiceServer::call<Chosen<Reply, Request>>(std::forward<Request>(request), leadership);
  }
  template <class Reply = service_detail::Deduced, class Request>
  [[nodiscard]] auto call_local(Request&& request, const ReadBounds& bounds = {},
                                Freshness* freshness = nullptr) {
    return ServiceServer::call_local<Chosen<Reply, Request>>(std::forward<Request>(request), bounds,
                                                             freshness);
  }

  // Mechanism.
  using ServiceServer::ServiceServer;
  static std::shared_ptr<ServiceServer> make(const service_detail::Definition& service, Node& node,
                                             StateMachine& machine, net::RpcServer& rpc,
                                             const net::HttpServerOptions& api) {
    return std::make_shared<ServerOf>(service, node, machine, rpc, api);
  }

 private:
  template <class Reply, class Request>
  using Chosen =
      typename service_detail::ChosenReply<Reply, Data, std::remove_cvref_t<Request>>::type;
};

}  // namespace coracle::raft
