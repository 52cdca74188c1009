// A service's types and methods without their C++ types, so that little is compiled with each
// service. Internal to service.h.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <typeinfo>
#include <variant>
#include <vector>

#include <coracle/net/json/shape.h>
#include <coracle/raft/caller.h>
#include <coracle/raft/long_read.h>
#include <coracle/raft/service/typed/lost_fields.h>
#include <coracle/raft/shared_bytes.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {
class StateMachine;
class Step;
class DatabaseState;
template <class Key, class Value, class Less>
class StateTable;
}  // namespace coracle::raft

namespace coracle::raft::service_detail {

using net::json_detail::Shape;

struct Type {
  const std::type_info& id;
  net::json_detail::ShapeOf shape;
  void* (*make)();
  void (*destroy)(void* value);
  void (*pack)(net::Packer& out, const void* value);
  bool (*unpack)(net::Unpacker& in, void* value);
  bool (*is_lost)(const void* value, Loss& loss) = nullptr;
};

template <class T>
struct TypeOf {
  static void* make() { return new T(); }
  static void destroy(void* value) { delete static_cast<T*>(value); }
  static void pack(net::Packer& out, const void* value) {
    net::pack_value(out, *static_cast<const T*>(value));
  }
  static bool is_lost(const void* value, Loss& loss) {
    return service_detail::is_lost(*static_cast<const T*>(value), loss);
  }
  static constexpr Type kType{typeid(T), net::json_detail::shape_of<T>,      make,   destroy,
                              pack,      net::fields_detail::unpack_into<T>, is_lost};
};

template <>
struct TypeOf<void> : TypeOf<std::monostate> {};

// Borrows a value of any type.
struct Value {
  template <class T>
  explicit Value(const T& value) : type(TypeOf<T>::kType), address(std::addressof(value)) {}
  Value(const Type& of, const void* at) : type(of), address(at) {}

  [[nodiscard]] SharedBytes packed() const;

  const Type& type;
  const void* address;
};

// Shows a value that is about to be encoded to the simulator, if that is looking.
void watch_for_loss(Value value);

// Value::packed(), but on a worker thread if the value turns out large.
//   Borrows    the value, which must not change, until it returns.
[[nodiscard]] Task<SharedBytes> pack_aside(Value value);

// No bytes stand for nil.
//   Throws     Error if they are not a value of this type.
void unpack_or_throw(std::span<const std::byte> bytes, const Type& type, void* value);

template <class T>
T unpacked([[maybe_unused]] std::span<const std::byte> bytes) {
  if constexpr (!std::is_void_v<T>) {
    T value{};
    unpack_or_throw(bytes, TypeOf<T>::kType, &value);
    return value;
  }
}

// The part of a query that runs on a thread while commands are applied. It returns the packed
// reply.
using RestOfQuery = std::function<SharedBytes()>;

template <class Reply>
RestOfQuery rest_of_query(LongRead<Reply> read) {
  return [read = std::move(read)] { return Value(read.get()).packed(); };
}
template <class Key, class Mapped, class Less>
RestOfQuery rest_of_query(const StateTable<Key, Mapped, Less>& table) {
  return [table] { return Value(table).packed(); };
}

template <class T>
inline constexpr bool kHasRest = false;
template <class Reply>
inline constexpr bool kHasRest<LongRead<Reply>> = true;
template <class Key, class Mapped, class Less>
inline constexpr bool kHasRest<StateTable<Key, Mapped, Less>> = true;

template <class T>
struct ReplyIn : std::type_identity<T> {};
template <class Reply>
struct ReplyIn<LongRead<Reply>> : std::type_identity<Reply> {};

struct DeclaredRefusal {
  std::string code;
  std::string about;
  int status = 0;
};

struct Method {
  enum class Kind : std::uint8_t { command, timer, query };

  std::string name;
  Kind kind;
  const Type& request;
  const Type& reply;
  std::string about{};
  std::vector<DeclaredRefusal> refusals{};
  std::uint64_t since = 1;
  bool has_own_codec = false;  // a part of the request, which may refuse what it has written

  // Of a state that is a struct: calls apply() or query(). False if the request is malformed.
  bool (*run)(void* state, net::Unpacker& request, raft::Step* step, net::Packer& reply) = nullptr;

  // Of a StateMachine: a request as a command, a result as a packed reply, and a query.
  std::function<SharedBytes(const void* request, const Caller&)> encode{};
  std::function<SharedBytes(const SharedBytes& result)> decode{};
  std::function<Task<SharedBytes>(StateMachine& machine, const void* request, const Caller&)>
      read{};

  // Of a struct's query with a reply: calls query(). The reply may refer to both arguments.
  std::shared_ptr<const void> (*ask)(void* state, void* request, const Caller&) = nullptr;

  // Of any query that returns a LongRead or a StateTable, in place of the functions above.
  std::function<RestOfQuery(StateMachine& machine, void* request, const Caller&)> begin_query{};

  std::function<bool(const Caller&, const void* request)> permits{};
  bool is_internal = false;

  // Of a migration, whose version is `since`: one call of its function, which advances the cursor.
  // True if that was the last call.
  std::function<bool(void* state, void* cursor, raft::Step& step)> migrate{};
  const Type* cursor = nullptr;
  std::uint32_t calls_per_part = 0;

  [[nodiscard]] bool is_for_clients() const { return kind != Kind::timer && !is_internal; }
};

struct Definition;

// Returns    the struct in the state machine of a service whose state is one.
[[nodiscard]] const void* struct_in(const StateMachine& machine);

template <class State, class Request>
concept HasApply = requires(State& state, Request request, raft::Step& step) {
  state.apply(std::move(request), step);
};

// The braces keep a template with any second parameter from counting.
template <class State, class Request>
concept HasQueryWithCaller = requires(const State& state, Request request, const Caller& caller) {
  state.query(std::move(request), {caller});
};

template <class State, class Request>
concept HasQuery =
    HasQueryWithCaller<State, Request> ||
    requires(const State& state, Request request) { state.query(std::move(request)); };

template <class State, class Request>
decltype(auto) call_query(const State& state, Request& request,
                          [[maybe_unused]] const Caller& caller) {
  if constexpr (HasQueryWithCaller<State, Request>) {
    return state.query(std::move(request), caller);
  } else {
    return state.query(std::move(request));
  }
}

// Calls `function`, with the caller as its last argument if it needs that.
template <class Function, class... Argument>
decltype(auto) offer_caller([[maybe_unused]] const Caller& caller, const Function& function,
                            Argument&... argument) {
  if constexpr (std::is_invocable_v<const Function&, Argument&...>) {
    return function(argument...);
  } else {
    return function(argument..., caller);
  }
}

[[nodiscard]] const Caller& caller_in(const raft::Step& step);

template <class State, class Request>
decltype(auto) dispatch(State& state, Request& request, raft::Step* step) {
  if constexpr (HasApply<State, Request>) {
    return state.apply(std::move(request), *step);
  } else {
    return service_detail::call_query(state, request, caller_in(*step));
  }
}

template <class State, class Request>
using ReturnedBy = std::remove_cvref_t<decltype(service_detail::dispatch(
    std::declval<State&>(), std::declval<Request&>(), nullptr))>;

template <class State, class Request>
using ReplyOf = typename ReplyIn<ReturnedBy<State, Request>>::type;

template <class Reply>
void pack_reply(net::Packer& out, const Reply& reply) {
  watch_for_loss(Value(reply));
  net::pack_value(out, reply);
}

template <class State, class Request>
bool run_method(void* state, net::Unpacker& in, raft::Step* step,
                [[maybe_unused]] net::Packer& out) {
  Request request{};
  if (!net::unpack_value(in, request)) return false;
  if constexpr (std::is_void_v<ReplyOf<State, Request>>) {
    service_detail::dispatch(*static_cast<State*>(state), request, step);
  } else {
    service_detail::pack_reply(
        out, service_detail::dispatch(*static_cast<State*>(state), request, step));
  }
  return true;
}

template <class State, class Request>
std::shared_ptr<const void> ask_query(void* state, void* request, const Caller& caller) {
  using Reply = ReplyOf<State, Request>;
  const auto ask = [&]() -> decltype(auto) {
    return service_detail::call_query(*static_cast<State*>(state), *static_cast<Request*>(request),
                                      caller);
  };
  if constexpr (std::is_lvalue_reference_v<decltype(ask())>) {
    return {std::shared_ptr<const void>(), std::addressof(ask())};
  } else {
    return {static_cast<void*>(new Reply(ask())), TypeOf<Reply>::destroy};
  }
}

template <class T>
struct ValueOfTask : std::type_identity<T> {};
template <class T>
struct ValueOfTask<Task<T>> : std::type_identity<T> {};

template <class T>
concept IsCoroutine = requires { typename T::promise_type; };

}  // namespace coracle::raft::service_detail
