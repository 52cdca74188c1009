// Serves gRPC. coracle_add_grpc() makes a class `NameBase` for each service of a .proto file. Link
// Coracle::grpc; the guide is docs/guide/grpc.md.
//
//   net::GrpcServer server;
//   server.add(my_service);
//   co_await server.serve(listener, {.drain = 10s});
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coracle/net/grpc_status.h>
#include <coracle/net/http2.h>
#include <coracle/runtime/condition.h>

namespace coracle::net {

// One call. It exists until its handler has ended. The handler is canceled when the client cancels
// or leaves, and at the deadline: see current_deadline().
class GrpcContext {
 public:
  // Returns    the request of HTTP/2, for the peer, its certificate, and stopping(). Do not read
  // its body.
  [[nodiscard]] virtual HttpRequest& request() = 0;
  // Returns    what the client has sent.
  [[nodiscard]] GrpcMetadata metadata() { return GrpcMetadata(request().headers()); }

  // Sends `headers` now, unless that has happened.
  virtual void send_headers() = 0;

  GrpcMetadata headers;   // are sent before the first reply
  GrpcMetadata trailers;  // are sent with the status
  // With gzip, if the client accepts it. Set it before the headers are sent.
  bool compresses = false;

  // Mechanism. `is_due`: the message must come, and without a long pause.
  [[nodiscard]] virtual Task<bool> receive(google::protobuf::MessageLite& message, bool is_due) = 0;
  [[nodiscard]] virtual Task<> send(const google::protobuf::MessageLite& message) = 0;
  [[nodiscard]] virtual Task<> send_aside(const google::protobuf::MessageLite& message) {
    return send(message);
  }
  virtual void set_streams(bool /*streams*/) {}
  // For the only reply. It may call `discard` on any thread, to free the message.
  using Discard = void (*)(google::protobuf::MessageLite& message);
  [[nodiscard]] virtual Task<> send_only(google::protobuf::MessageLite& message,
                                         Discard /*discard*/) {
    return send(message);
  }

 protected:
  ~GrpcContext() = default;
};

// The requests of a call with a stream of them.
template <class Request>
class GrpcReader {
 public:
  explicit GrpcReader(GrpcContext& call) : call_(&call) {}

  //   Returns    nullopt after the last one.
  //   Throws     GrpcError if it is malformed or too long. Let it pass.
  //   Canceled   loses nothing.
  //   Requires   no other receive() in progress.
  [[nodiscard]] Task<std::optional<Request>> receive() const {
    std::optional<Request> request(std::in_place);
    const bool has_one = co_await call_->receive(*request, /*is_due=*/false);
    if (!has_one) request.reset();
    co_return request;
  }

 private:
  GrpcContext* call_;
};

// The replies of a call with a stream of them. Any tasks of the handler may send at once.
template <class Reply>
class GrpcWriter {
 public:
  explicit GrpcWriter(GrpcContext& call) : call_(&call) {}

  // Encodes the reply at once, and waits while the client does not read. If the server lacks
  // memory, a client that leaves a large reply unread for 15 s loses its call.
  //   Throws     GrpcError if the server has no memory for a large reply. Let it pass.
  //   Canceled   throws; the message is sent whole, or not at all.
  [[nodiscard]] Task<> send(const Reply& reply) const { return call_->send(reply); }
  // The same for replies of megabytes: waits for memory, and encodes on a worker thread.
  //   Borrows    `reply` until it returns. No other task may change it meanwhile.
  [[nodiscard]] Task<> send_aside(const Reply& reply) const { return call_->send_aside(reply); }

 private:
  GrpcContext* call_;
};

// The base of generated classes.
class GrpcService {
 public:
  virtual ~GrpcService() = default;

 protected:
  // Mechanism. A handler's parameters say which of the four kinds it is.
  explicit GrpcService(std::string name) : name_(std::move(name)) {}
  GrpcService(const GrpcService&) = default;

  template <class Service, class Result, class... Parameters>
  void add_grpc_method(const char* name, Result (Service::*handler)(GrpcContext&, Parameters...)) {
    methods_[name] = [handler](GrpcService& self, GrpcContext& call) {
      constexpr bool kIsUnary = (std::is_reference_v<Parameters> && ...);
      call.set_streams(!kIsUnary);
      return Kinds<Service>::run(static_cast<Service&>(self), handler, call);
    };
  }

 private:
  friend class GrpcServer;

  template <class Service>
  struct Kinds {
    template <class Reply>
    static void discard(google::protobuf::MessageLite& reply) {
      Reply().Swap(&static_cast<Reply&>(reply));
    }
    template <class Request, class Reply>
    static Task<> run(Service& self, Task<Reply> (Service::*handler)(GrpcContext&, const Request&),
                      GrpcContext& call) {
      Request request;
      co_await call.receive(request, /*is_due=*/true);
      Reply reply = co_await (self.*handler)(call, request);
      co_await call.send_only(reply, discard<Reply>);
    }
    template <class Request, class Reply>
    static Task<> run(Service& self,
                      Task<> (Service::*handler)(GrpcContext&, const Request&, GrpcWriter<Reply>),
                      GrpcContext& call) {
      Request request;
      co_await call.receive(request, /*is_due=*/true);
      co_await (self.*handler)(call, request, GrpcWriter<Reply>(call));
    }
    template <class Request, class Reply>
    static Task<> run(Service& self,
                      Task<Reply> (Service::*handler)(GrpcContext&, GrpcReader<Request>),
                      GrpcContext& call) {
      Reply reply = co_await (self.*handler)(call, GrpcReader<Request>(call));
      co_await call.send_only(reply, discard<Reply>);
    }
    template <class Request, class Reply>
    static Task<> run(Service& self,
                      Task<> (Service::*handler)(GrpcContext&, GrpcReader<Request>,
                                                 GrpcWriter<Reply>),
                      GrpcContext& call) {
      return (self.*handler)(call, GrpcReader<Request>(call), GrpcWriter<Reply>(call));
    }
  };

  std::string name_;
  std::map<std::string, std::function<Task<>(GrpcService&, GrpcContext&)>> methods_;
};

struct GrpcServerOptions {
  // The longest request, after decompression: RESOURCE_EXHAUSTED beyond that.
  std::size_t message_bytes_max = std::size_t{4} << 20;
  // Whether clients such as grpcurl may ask for the descriptions of the services.
  bool has_reflection = true;
  // The limits of headers, of memory, and of idle connections.
  HttpServerOptions http{};
  // The number of calls on a connection, its maximum age, and keepalive.
  Http2Options http2{};
};

// Each method is a route of an HttpServer. Belongs to one loop.
class GrpcServer final : public ConnectionServer {
 public:
  explicit GrpcServer(const GrpcServerOptions& options = {});

  // Adds gRPC and HTTP/2 to a server that does not serve yet, such as the API of a replicated
  // service. `options.http` does not apply.
  //   Returns    a GrpcServer that belongs to `server`.
  static GrpcServer& add_to(HttpServer& server, const GrpcServerOptions& options = {});

  //   Borrows    `service` as long as it serves.
  //   Requires   no other service with this name.
  void add(GrpcService& service);
  // The same for one that it keeps.
  void add(std::unique_ptr<GrpcService> service) { add(*kept_.emplace_back(std::move(service))); }

  // Sets what health checks say about a service, by its full name; about the server, with an empty
  // one. All are serving at first, and none once the server stops.
  void set_serving(std::string_view service, bool is_serving);

  // Gives an Exception of any handler this status, with what() as the message. The first that fits
  // decides, and then HttpServer::on_exception(). Other exceptions are logged, and become UNKNOWN.
  template <std::derived_from<std::exception> Exception>
  void on_exception(GrpcCode status) {
    statuses_.emplace_back(
        [](const std::exception& thrown) {
          return dynamic_cast<const Exception*>(&thrown) != nullptr;
        },
        status);
  }

  // Adds a function that sees each call after its handler, also a canceled one: for logs and
  // metrics. A call that is canceled in the last 2 % of its time counts as DEADLINE_EXCEEDED.
  void on_finish(std::function<void(GrpcContext& call, GrpcCode status)> hook) {
    hooks_.push_back(std::move(hook));
  }

  // Returns    the server below, for middleware and further routes. A filter may throw a GrpcError;
  // its error responses become statuses, such as UNAUTHENTICATED for 401.
  [[nodiscard]] HttpServer& http() { return http_; }

  [[nodiscard]] Task<> serve(Stream stream, Event& stopping) override {
    return http_.serve(std::move(stream), stopping);
  }
  using ConnectionServer::serve;

 private:
  using Handler = std::function<Task<>(GrpcContext&)>;
  struct OwnHttp final : HttpServer {  // clang warns about destroying one that is not final
    using HttpServer::HttpServer;
  };
  struct Method {
    Handler handler;
    std::size_t bytes_max;
  };

  GrpcServer(HttpServer* given, const GrpcServerOptions& options);
  [[nodiscard]] bool speaks_http2() const override { return true; }
  // The default is for built-in methods.
  void add_method(const std::string& path, Handler handler, std::size_t bytes_max = 2048);
  [[nodiscard]] Task<> answer(Method& method, HttpRequest& request, HttpResponseStream& response);
  [[nodiscard]] GrpcError status_for(const std::exception& thrown, const HttpRequest& request);
  // built_in_services.cc
  [[nodiscard]] Task<> report_health(GrpcContext& call, bool watches);
  [[nodiscard]] Task<> reflect(GrpcContext& call);

  const std::size_t message_bytes_max_;
  const Http2 http2_;
  std::optional<OwnHttp> own_http_;
  HttpServer& http_;
  std::vector<std::unique_ptr<GrpcService>> kept_;
  std::vector<std::string> services_;
  std::map<std::string, bool, std::less<>> serving_{{"", true}};
  Condition health_changed_;
  std::vector<std::pair<bool (*)(const std::exception&), GrpcCode>> statuses_;
  std::vector<std::function<void(GrpcContext&, GrpcCode)>> hooks_;
};

}  // namespace coracle::net
