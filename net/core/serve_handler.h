// Hides the type of a connection handler, so that the accept loop is no template. Internal to
// serve.h.
#pragma once

#include <functional>
#include <type_traits>
#include <utility>

#include <coracle/net/listener.h>
#include <coracle/net/stream.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

struct ServeOptions;

namespace serve_detail {

class Handler {
 public:
  virtual Task<> handle(Stream stream, Event& stopping) = 0;

 protected:
  ~Handler() = default;
};

template <class Connection, class Function>
class HandlerOf final : public Handler {
 public:
  explicit HandlerOf(Function function) : function_(std::move(function)) {}
  Task<> handle(Stream stream, Event& stopping) override {
    if constexpr (std::is_invocable_v<Function&, Connection, Event&>) {
      return std::invoke(function_, Connection(std::move(stream)), stopping);
    } else {
      return std::invoke(function_, Connection(std::move(stream)));
    }
  }

 private:
  Function function_;
};

[[nodiscard]] Task<> serve_with(Listener& listener, Handler& handler, ServeOptions options);

// Keeps the handler: a coroutine lambda must live as long as its coroutines.
template <class Connection, class Function, class Options = ServeOptions>
struct Keep {
  static Task<> and_serve(Listener& listener, Function function, Options options) {
    HandlerOf<Connection, Function> handler(std::move(function));
    co_await serve_with(listener, handler, options);
  }
};

}  // namespace serve_detail

}  // namespace coracle::net
