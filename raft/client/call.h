// An operation of a Client, with its arguments and its result. Internal to client.h.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include <coracle/net/rpc_client.h>
#include <coracle/raft/session.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::raft {

class Client;
struct KnownServer;

namespace client_detail {

// How long a server holds back the answer to a call that waits for news.
inline constexpr Duration kLongestPoll = std::chrono::seconds(10);

// One operation, which may be sent several times.
class Call {
 public:
  Call() = default;
  Call(const Call&) = default;
  Call& operator=(const Call&) = delete;
  virtual ~Call() = default;

  // Have `client` carry it out: without a session, or in one.
  [[nodiscard]] Task<> read_with(Client& client, std::string operation);
  [[nodiscard]] Task<> write_with(Client& client, std::string operation);

  // Sends it once, and keeps its result.
  [[nodiscard]] virtual Task<> send(net::RpcClient& server, const SessionCommand& once) = 0;
  [[nodiscard]] virtual bool is_read() const { return false; }
  [[nodiscard]] virtual bool is_local_read() const { return false; }
  [[nodiscard]] virtual bool is_typed() const { return false; }
  // Returns    whether any server that has the method can answer, also while others lack it.
  [[nodiscard]] virtual bool may_be_newer() const { return false; }
  // Returns    whether the server waits for other servers, and answers by itself if they fail.
  [[nodiscard]] virtual bool is_forwarded() const { return false; }
  // Returns    how long a healthy server may hold back its answer.
  [[nodiscard]] virtual Duration wait_max() const { return {}; }

  KnownServer* asked = nullptr;  // during send()
};

enum class CallKind : std::uint8_t {
  read,
  write,         // sends the SessionCommand, too
  service,       // a method of ClientService
  service_read,  // one that any server can answer
};

// The SessionCommand of a typed write. A client may leave out the last field.
struct CommandAttempt {
  SessionId session = 0;
  std::uint64_t sequence = 0;
  std::uint64_t lowest_unanswered = 0;
  bool is_retry = false;  // so the client must know whether a refusal comes from the session

  static constexpr std::size_t kRequiredFields = 3;
  static auto fields(auto& self) {
    return std::tie(self.session, self.sequence, self.lowest_unanswered, self.is_retry);
  }
};

template <class Result, CallKind kind, class... Args>
class CallOf final : public Call {
 public:
  explicit CallOf(std::string method, Args... args)
      : method_(std::move(method)), args_(std::move(args)...) {}

  Task<> send(net::RpcClient& server, const SessionCommand& once) override {
    if constexpr (std::is_void_v<Result>) {
      co_await call(server, once);
      result_.emplace();
    } else {
      result_.emplace(co_await call(server, once));
    }
  }

  [[nodiscard]] bool is_read() const override {
    return kind == CallKind::read || kind == CallKind::service_read;
  }

  Result take() {
    if constexpr (!std::is_void_v<Result>) return *std::move(result_);
  }

  // Carries out `call`, and returns its result.
  //   Borrows    `client` until it returns.
  static Task<Result> run(Client& client, CallOf call, std::string operation);

 private:
  static constexpr bool kWrites = kind == CallKind::write;

  Task<Result> call(net::RpcClient& server, const SessionCommand& once) {
    return std::apply(
        [&](const Args&... args) {
          if constexpr (kind == CallKind::write) {
            return server.call<Result>(method_, args..., once);
          } else if constexpr (kind == CallKind::service || kind == CallKind::service_read) {
            return server.call_reserved<Result>(method_, args...);
          } else {
            return server.call<Result>(method_, args...);
          }
        },
        args_);
  }

  std::string method_;
  std::tuple<Args...> args_;
  std::optional<std::conditional_t<std::is_void_v<Result>, std::monostate, Result>> result_;
};

}  // namespace client_detail

}  // namespace coracle::raft
