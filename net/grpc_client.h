// Calls gRPC services. coracle_add_grpc() makes a class `NameClient` for each service of a .proto
// file. Link Coracle::grpc; the guide is docs/guide/grpc.md.
//
//   net::GrpcChannel channel("10.0.0.1:50051,10.0.0.2:50051");
//   const Reply reply = co_await GreeterClient(channel).SayHello(request);
//
// Calls throw GrpcError, whatever has failed. Canceling one cancels its handler. The server is told
// the deadline of the task that begins a call (current_deadline()), which applies to the whole
// call.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>

#include <coracle/net/core/connector.h>
#include <coracle/net/grpc_status.h>
#include <coracle/net/host_port.h>
#include <coracle/net/http2.h>
#include <coracle/runtime/backoff.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task_group.h>

namespace coracle::net {

class Http2ClientSession;

struct GrpcChannelOptions {
  // Encrypts the connections, and must outlive the channel. nullptr: no encryption.
  const Encryption* encryption = nullptr;
  // The longest reply, after decompression: RESOURCE_EXHAUSTED beyond that.
  std::size_t message_bytes_max = std::size_t{4} << 20;
  // Whether calls go to all addresses in turn, also to all those of one name. Otherwise they stay
  // with one until it fails.
  bool round_robin = false;
  // How long one address may take to answer.
  TimeSpan connect_timeout = std::chrono::seconds(5);
  // How long an address is left alone after it has failed.
  Backoff backoff{std::chrono::milliseconds(100), std::chrono::seconds(5)};
  // The host that calls name, for proxies that route by it. It is copied. Empty: the address.
  std::string_view authority{};
  // Keepalive, and the maximum age of connections.
  Http2Options http2{};
};

// The optional last argument of a call, which borrows it until the call has ended.
struct GrpcCall {
  GrpcMetadata metadata{};
  TimeSpan timeout = Duration::max();  // of the whole call; then it fails with DEADLINE_EXCEEDED
  bool waits_for_ready = false;        // if no server can be reached, instead of UNAVAILABLE
  bool compresses = false;             // its requests, with gzip

  // From the server: with its first reply, and with its status.
  GrpcMetadata headers{};
  GrpcMetadata trailers{};
};

// Mechanism: a GrpcStream without its types.
class GrpcAnyStream {
 public:
  virtual ~GrpcAnyStream() = default;
  [[nodiscard]] virtual Task<bool> send(const google::protobuf::MessageLite& request) = 0;
  virtual void close_send() = 0;
  virtual void cancel() = 0;
  [[nodiscard]] virtual Task<> await_headers() = 0;
  [[nodiscard]] virtual Task<bool> receive(google::protobuf::MessageLite& reply) = 0;
  [[nodiscard]] virtual Task<> finish(google::protobuf::MessageLite& reply) = 0;
};

// A call with a stream in either direction, or in both. Destroying it before its end cancels it.
// One task may receive while others send.
template <class Request, class Reply>
class GrpcStream {
 public:
  explicit GrpcStream(std::unique_ptr<GrpcAnyStream> any) : any_(std::move(any)) {}

  // Queues a message, which leaves when the loop runs next; later calls may overtake it. Waits
  // while the server does not read.
  //   Returns    false after close_send(), and if the server has already ended the call with `ok`.
  //   Canceled   throws; the message is sent whole, or not at all.
  [[nodiscard]] Task<bool> send(const Request& request) { return any_->send(request); }
  // Tells the server that there are no more requests.
  void close_send() { any_->close_send(); }
  // Ends the call with CANCELLED, unless it has ended.
  void cancel() { any_->cancel(); }

  // Waits until GrpcCall::headers have arrived, or the call has ended.
  [[nodiscard]] Task<> await_headers() { return any_->await_headers(); }

  //   Returns    nullopt if the call has ended with `ok`.
  //   Throws     any other status, after the replies before it.
  //   Canceled   loses nothing, and does not cancel the call.
  [[nodiscard]] Task<std::optional<Reply>> receive() {
    std::optional<Reply> reply(std::in_place);
    const bool has_one = co_await any_->receive(*reply);
    if (!has_one) reply.reset();
    co_return reply;
  }

  // For a call with one reply: calls close_send(), and waits for that reply and the status.
  //   Canceled   loses nothing, and does not cancel the call.
  [[nodiscard]] Task<Reply> finish() {
    Reply reply;
    co_await any_->finish(reply);
    co_return reply;
  }

 private:
  std::unique_ptr<GrpcAnyStream> any_;
};

// Connections to the servers of a service, which are made when a call needs one. A call is repeated
// only if the server has said that it has not processed it. Belongs to one
// loop, and must outlive its calls.
class GrpcChannel {
 public:
  // `addresses`: `HOST:PORT` or `unix:PATH`, or several with commas between them. Also the targets
  // of other libraries: `dns:///HOST:PORT`, `ipv4:`, `ipv6:`, `passthrough:///` and
  // `unix-abstract:`.
  //   Throws     Error if they are malformed.
  explicit GrpcChannel(std::string_view addresses, const GrpcChannelOptions& options = {});

  // While this runs, it makes the connections instead of the calls: to all addresses at once, and
  // whatever deadlines the calls have. They take a connection that is ready.
  //   Returns    never.
  //   Requires   that it does not run yet.
  [[nodiscard]] Task<> connect_in_background();

  // Is sent with each call that begins, unless that has the same key.
  GrpcMetadata metadata;

  // Mechanism, for generated clients. The request is not borrowed.
  template <class Reply>
  [[nodiscard]] Task<Reply> call(const char* path, const google::protobuf::MessageLite& request,
                                 GrpcCall* details) {
    return call_with<Reply>(path, frame_of(&request), details);
  }
  template <class Request, class Reply>
  [[nodiscard]] Task<GrpcStream<Request, Reply>> open(const char* path,
                                                      const google::protobuf::MessageLite* request,
                                                      GrpcCall* details) {
    return open_with<Request, Reply>(path, frame_of(request), details);
  }

 private:
  friend class GrpcClientCall;

  struct Server {
    Server(GrpcChannel& of, std::string_view given);
    GrpcChannel& channel;
    std::string name;
    std::optional<HostPort> address;  // none for a Unix socket
    std::vector<std::shared_ptr<Http2ClientSession>> sessions;
    Mutex connecting;
    bool has_task = false;
    Duration pause{};
    TimePoint rests_until{};  // never ends while its name lacks an address for it
    // With `round_robin`, a name has a Server for each of its addresses.
    std::optional<Address> own_address;
    TimePoint next_lookup{};
  };

  template <class Reply>
  Task<Reply> call_with(const char* path, std::string request, GrpcCall* details) {
    Reply reply;
    const std::unique_ptr<GrpcAnyStream> any = co_await begin(path, std::move(request), details);
    co_await any->finish(reply);
    co_return reply;
  }
  template <class Request, class Reply>
  Task<GrpcStream<Request, Reply>> open_with(const char* path, std::string request,
                                             GrpcCall* details) {
    std::unique_ptr<GrpcAnyStream> any = co_await begin(path, std::move(request), details);
    co_return GrpcStream<Request, Reply>(std::move(any));
  }

  [[nodiscard]] static std::string frame_of(const google::protobuf::MessageLite* request);
  [[nodiscard]] Task<std::unique_ptr<GrpcAnyStream>> begin(const char* path, std::string request,
                                                           GrpcCall* details);
  [[nodiscard]] Task<Server*> choose_server(TimePoint deadline, bool waits);
  [[nodiscard]] Task<Server*> await_background(bool waits);
  void spawn_connections();
  [[nodiscard]] Task<Server*> find_server(bool waits);
  [[nodiscard]] Task<> connect(Server& server);
  [[nodiscard]] Task<Stream> dial(Server& server);
  void share_out(Server& asker, std::vector<Address> addresses);
  [[nodiscard]] static std::shared_ptr<Http2ClientSession> session_of(Server& server);
  void ping_less_often_than(Duration refused);
  void move_to_end(const Server& server);

  const GrpcChannelOptions options_;
  std::list<Server> servers_;  // in the order in which they are tried
  std::string trouble_;
  const std::string authority_;
  Http2Options http2_ = options_.http2;  // for new connections
  Connector connector_;
  Condition attempt_ended_;
  Mutex patient_calls_;    // calls queue for that condition: those that outlast failed attempts,
  Mutex impatient_calls_;  // and the others
};

}  // namespace coracle::net
