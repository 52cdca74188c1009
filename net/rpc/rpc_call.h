// One call of an RpcClient while it is in flight. Mechanism of rpc_client.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>
#include <variant>

#include <coracle/net/rpc/buffer_pool.h>
#include <coracle/net/rpc/rpc_message.h>
#include <coracle/net/rpc_fault.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/core/wait_list.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

// A fiber that waits for a message from the connection.
class RpcWaiter : public runtime_detail::WaitLink {
 public:
  static constexpr const char* kObject = "an RpcClient";

  RpcWaiter() = default;
  RpcWaiter(const RpcWaiter&) = delete;
  RpcWaiter& operator=(const RpcWaiter&) = delete;
  ~RpcWaiter() { unlink(); }

  bool done = false;
  Condition woken;  // notified when it is done, or when it is its turn to read
};

class RpcCall : public RpcWaiter {
 public:
  // Decodes the reply, and is done.
  void answer(const RpcMessage& reply, std::size_t decoded_bytes_max);
  [[nodiscard]] bool answered() const { return state_ != State::open; }
  [[nodiscard]] bool has_result() const { return state_ == State::result; }
  // Throws the error of a call without a result; `call` describes the call.
  [[noreturn]] void throw_failure(std::string_view call);
  // The network reports that a message did not reach the server. Fails the call, unless it may be
  // repeated.
  void refuse(std::error_code code);
  // Returns the last such error as text: " (Connection refused)"; empty if there was none.
  [[nodiscard]] std::string last_refusal() const;

  std::uint32_t id = 0;
  bool idempotent = false;  // running it twice has the same effect as once

 protected:
  RpcCall() = default;
  virtual ~RpcCall() = default;
  // Keeps the result, decoded.
  virtual bool take_result(Unpacker& in) = 0;

 private:
  enum class State : std::uint8_t {
    open,
    result,
    fault,    // the server replied with an error: fault_
    misfit,   // the result has the wrong type: misfit_
    thrown,   // a Codec threw: thrown_
    refused,  // the request may not have arrived: refusal_
  };

  State state_ = State::open;
  RpcFault fault_;
  std::string misfit_;
  std::exception_ptr thrown_;
  std::error_code refusal_;
};

class RpcClientCore;

// Sends the request and waits for the result.
//   Throws     the same as RpcClient::call().
//   Borrows    all three arguments until it returns.
[[nodiscard]] Task<> exchange(RpcClientCore& core, RpcCall& call, PooledBuffer& request);

// A call whose result has the type `Result`.
template <class Result>
class RpcCallFor final : public RpcCall {
 public:
  [[nodiscard]] static Task<Result> run(RpcClientCore& core, PooledBuffer request,
                                        bool idempotent) {
    RpcCallFor call;
    call.idempotent = idempotent;
    co_await exchange(core, call, request);
    co_return call.take();
  }

 private:
  [[nodiscard]] Result take() {
    if constexpr (!std::is_void_v<Result>) return std::move(*result_);
  }

  using Kept = std::conditional_t<std::is_void_v<Result>, std::monostate, Result>;

  bool take_result(Unpacker& in) override {
    if constexpr (std::is_void_v<Result>) {
      return in.skip();  // whatever it is
    } else {
      return unpack_value(in, result_.emplace());
    }
  }

  std::optional<Kept> result_;
};

[[nodiscard]] Task<> send_notification(RpcClientCore& core, PooledBuffer notification);
// Return a buffer with the beginning of the message.
[[nodiscard]] PooledBuffer begin_call(RpcClientCore& core, std::string_view method,
                                      std::size_t params);
[[nodiscard]] PooledBuffer begin_note(RpcClientCore& core, std::string_view method,
                                      std::size_t params);

// True unless GCC 12 would destroy the argument twice inside a co_await expression.
template <class Arg>
inline constexpr bool kSafeArgument =
    !kDestroysTwice || std::is_lvalue_reference_v<Arg> ||
    !std::is_aggregate_v<std::remove_reference_t<Arg>> ||
    std::is_trivially_destructible_v<std::remove_reference_t<Arg>>;

}  // namespace coracle::net
