// Calls the methods of a MessagePack-RPC server.
//
//   net::RpcClient client = co_await net::RpcClient::connect(address);
//   const int sum = co_await client.call<int>("sum", 1, 2);
//   co_await client.notify("log", "summed");
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <coracle/net/codec.h>
#include <coracle/net/encryption.h>
#include <coracle/net/host_port.h>
#include <coracle/net/message_limits.h>
#include <coracle/net/reserved_method.h>
#include <coracle/net/rpc/rpc_call.h>
#include <coracle/net/rpc_fault.h>
#include <coracle/net/stream.h>
#include <coracle/net/udp.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

struct RpcClientOptions {
  // How long connect() may take, including the lookup of the server's name and the encryption.
  TimeSpan connect_timeout = std::chrono::seconds(10);
  // How long a call may take, from its await to its result. For a shorter timeout on a single call,
  // wrap it in with_timeout() or try_for().
  TimeSpan call_timeout = std::chrono::seconds(10);
  // How many calls may be in flight. Later ones wait; their timeout is already running.
  std::size_t calls_max = 256;
  // Over datagrams: how long to wait before an idempotent call is sent again. The wait doubles each
  // time, up to 10 s. Should be longer than a call takes when nothing is lost.
  TimeSpan repeat_after = std::chrono::milliseconds(200);
  // Limits of each message, in both directions. A datagram holds at most kDatagramBytesMax.
  MessageLimits limits{};
  // Encrypts the connection that connect() makes. Must exist until connect() has returned. nullptr:
  // no encryption.
  const Encryption* encryption = nullptr;
};

// One connection to a server, or a UDP socket connected to it; any number of fibers may call at the
// same time. Belongs to one loop. It has no fiber of its own: one of the waiting fibers reads for
// all. Ask is_open() before you use a client that was idle. A closed client stays closed: connect a
// new one. In a process that was forked later, it is closed, too. It may be moved while calls are
// in progress; destroying it then fails a check. Destroying it later cancels the calls that it has
// given up, if the server is an RpcServer.
class RpcClient {
 public:
  // Takes over a connected stream.
  //   Requires   a current loop.
  explicit RpcClient(Stream stream, const RpcClientOptions& options = {});
  // Takes over a socket: each message is a datagram, and may be lost, duplicated or delayed.
  //
  //   net::RpcClient client(net::UdpSocket::connect(address));
  //   const int sum = co_await client.call_idempotent<int>("sum", 1, 2);
  //
  // Such a client never closes: datagrams that are not valid MessagePack-RPC are dropped (and
  // logged less and less often), and a server that is unreachable now may be back for the next
  // call. If the network reports that the server is unreachable, every call in progress that is not
  // idempotent fails (`call `sum` of 10.0.0.7:7000: Connection refused`), because the report does
  // not say which message it is about; it may even be an earlier notification.
  //   Requires   a current loop; a connected socket.
  explicit RpcClient(UdpSocket socket, const RpcClientOptions& options = {});
  RpcClient(RpcClient&&) noexcept;
  RpcClient& operator=(RpcClient&&) noexcept;
  ~RpcClient();

  // Connects over TCP, to the first of the server's addresses that accepts (tcp.h).
  //   Returns    a client for the new connection.
  //   Throws     Error, as TcpStream::connect() does; TimedOut after `connect_timeout`, which says
  //              whether the name server or the server did not answer.
  //   Canceled   gives up the attempt.
  [[nodiscard]] static Task<RpcClient> connect(HostPort server, RpcClientOptions options = {});

  // Calls a method and waits for its result. The arguments are encoded before this function
  // returns its task, so they need not outlive the call expression.
  //   Returns    the result; with `void`, any result is accepted and ignored.
  //   Throws     RpcError with the code and text of the server's error reply; TimedOut after
  //              `call_timeout`; Error when the connection is closed or ends first (the call may or
  //              may not have been carried out), when the result cannot be read as a Result
  //              ("result of `vote`: expected integer, got string"), or when the request exceeds
  //              `limits`.
  //   Canceled   throws; the server may still carry out the call, and its reply is ignored.
  //   Borrows    this client, until the call has ended.
  //   Requires   Result and Args with a Codec (codec.h). A temporary aggregate that owns memory
  //              must be named first: `Vote vote{...}; co_await client.call<bool>("vote", vote)`.
  template <class Result = void, class... Args>
  [[nodiscard]] Task<Result> call(std::string_view method, Args&&... args) {
    check_arguments<Args...>();
    return begin_and_run<Result>(*core_, false, method, args...);
  }

  // The same for an idempotent method, where running it twice has the same effect as once: it may
  // read or set a value, but not add to it. Over datagrams the request is repeated (`repeat_after`)
  // until there is a reply or `call_timeout` is over, while call() sends it only once and times out
  // if a message is lost. Over a stream, which loses nothing, there is no difference.
  //   Returns, Throws, Canceled, Borrows, Requires   as call(). TimedOut includes the last error
  //              that the network reported: "call `sum` of 10.0.0.7:7000 (Connection refused):
  //              Connection timed out".
  template <class Result = void, class... Args>
  [[nodiscard]] Task<Result> call_idempotent(std::string_view method, Args&&... args) {
    check_arguments<Args...>();
    return begin_and_run<Result>(*core_, true, method, args...);
  }

  // Calls a method that a library has added to the server (RpcServer::handle_reserved()), by the
  // name `coracle.METHOD`.
  //   Returns, Throws, Canceled, Borrows, Requires   as call().
  template <class Result = void, class... Args>
  [[nodiscard]] Task<Result> call_reserved(std::string_view method, Args&&... args) {
    check_arguments<Args...>();
    return begin_and_run<Result>(*core_, false, reserved_name(method), args...);
  }

  // Sends a notification: a call without a reply. There is no way to know whether it arrived.
  //   Returns    when the stream has accepted it, or another fiber is about to send it.
  //   Throws     Error when the connection is known to be closed, or the message exceeds `limits`.
  //              If another fiber sends the message and fails, it is lost silently.
  //   Canceled   may throw; the message was accepted whole, or not at all.
  //   Borrows    this client, until the call has ended.
  //   Requires   as call() does.
  template <class... Args>
  [[nodiscard]] Task<> notify(std::string_view method, Args&&... args) {
    check_arguments<Args...>();
    PooledBuffer notification = begin_note(*core_, method, sizeof...(Args));
    Packer out(notification.bytes());
    (pack_value(out, args), ...);
    return send_notification(*core_, std::move(notification));
  }

  // Waits until the connection has ended, and keeps reading meanwhile. Never returns for a client
  // that uses datagrams.
  //   Returns    the reason as text: "the server closed the connection".
  //   Canceled   throws; the connection stays open.
  //   Borrows    this client, until the call has ended.
  [[nodiscard]] Task<std::string> closed();

  // Tells a slow connection from a dead one. From now on, while a call waits, `observer` is called
  // whenever a part of a large reply arrives, and whenever the server reports that a part of a
  // large call has arrived (RpcPeer::report_progress()). It must not use this client.
  void on_progress(std::function<void()> observer);

  // Returns    false once the connection is known to have ended, also while it was idle.
  [[nodiscard]] bool is_open() const;
  // Returns    the server's address, for logs: `10.0.0.7:7000`.
  [[nodiscard]] const std::string& peer_name() const;
  // As Stream::segment_counts().
  [[nodiscard]] SegmentCounts segment_counts() const;

 private:
  template <class Result, class... Args>
  static Task<Result> begin_and_run(RpcClientCore& core, bool idempotent, std::string_view method,
                                    const Args&... args) {
    PooledBuffer request = begin_call(core, method, sizeof...(Args));
    Packer out(request.bytes());
    (pack_value(out, args), ...);
    return RpcCallFor<Result>::run(core, std::move(request), idempotent);
  }

  template <class... Args>
  static constexpr void check_arguments() {
    static_assert((kSafeArgument<Args> && ...),
                  "GCC 12 would destroy this temporary aggregate twice inside co_await: name it "
                  "first and pass the name (it is encoded before the call suspends)");
  }

  std::unique_ptr<RpcClientCore> core_;
};

}  // namespace coracle::net
