// A user's own class template: it passes T to everything in Coracle that takes a user's type. GCC
// warns (-Wsubobject-linkage) about a coroutine frame in a header that holds a T from an unnamed
// namespace, and only where the chain of templates begins in a header, as it does for the virtual
// functions here.
#pragma once

#include <coracle/net/http.h>
#include <coracle/net/rpc.h>
#include <coracle/net/serve.h>
#include <coracle/raft/client.h>
#include <coracle/raft/client_codec.h>
#include <coracle/raft/snapshot.h>
#include <coracle/runtime/channel.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/completion.h>
#include <coracle/runtime/oneshot.h>
#include <coracle/runtime/portal.h>
#include <coracle/runtime/retry.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/run_on_threads.h>
#include <coracle/runtime/select.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sim/simulation.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>

#include <cstddef>
#include <optional>
#include <vector>

class Uses {
 public:
  virtual ~Uses() = default;
  virtual coracle::Task<> awaited() = 0;
  virtual coracle::Task<> grouped() = 0;
  virtual coracle::Task<> passed() = 0;
  virtual coracle::Task<> called(coracle::net::RpcClient& client) = 0;
  virtual coracle::Task<> replicated(coracle::raft::Client& client) = 0;
  virtual coracle::Task<> saved(coracle::raft::SnapshotWriter& out,
                                coracle::raft::SnapshotReader& in) = 0;
  virtual coracle::Task<> served(coracle::net::TcpListener& listener) = 0;
  virtual int ran() = 0;
};

template <class T>
class UsesOf final : public Uses {
 public:
  coracle::Task<> awaited() override {
    using std::chrono_literals::operator""s;
    const T by_timeout = co_await coracle::with_timeout(1s, make());
    const T by_deadline = co_await coracle::with_deadline(coracle::now() + 1s, make());
    const std::optional<T> in_time = co_await coracle::try_for(1s, make());
    const T by_function = co_await coracle::with_timeout(1s, [this] { return make(); });
    const T by_shield = co_await coracle::shielded(1s, make());
    const T left;
    const T cleaned_up = co_await coracle::with_cleanup(make(), take(left));
    const T by_retry = co_await coracle::retry(2, 1s, [this] { return make(); });
    const T by_thread = co_await coracle::run_blocking([] { return T{}; });
    sum_ += by_timeout.number + by_deadline.number + in_time->number + by_function.number +
            by_shield.number + cleaned_up.number + by_retry.number + by_thread.number;
  }

  coracle::Task<> grouped() override {
    const auto both = co_await coracle::when_all(make(), make());
    const auto first = co_await coracle::when_any(make(), make());
    std::vector<coracle::Task<T>> tasks;
    tasks.push_back(make());
    const std::vector<T> all = co_await coracle::when_all(std::move(tasks));
    std::vector<coracle::Task<T>> racers;
    racers.push_back(make());
    const auto winner = co_await coracle::when_any(std::move(racers));
    sum_ += std::get<0>(both).number + std::get<0>(first.results)->number + all.front().number +
            winner.results.front()->number;
    co_await coracle::task_group([this](coracle::TaskGroup& group) -> coracle::Task<> {
      group.spawn("member", &UsesOf::take, this, T{});
      group.spawn("function object", typename T::Child{}, T{});
      group.spawn("function", [](T) -> coracle::Task<> { co_return; }, T{});
      co_return;
    });
    const typename T::Body body;
    co_await coracle::task_group(body);
  }

  coracle::Task<> passed() override {
    coracle::Channel<T> channel(1);
    T sent;
    co_await channel.send(std::move(sent));
    const std::optional<T> received = co_await channel.receive();
    coracle::Completion<T> completion;
    completion.complete(T{});
    const T completed = co_await completion.wait();
    coracle::Oneshot<T> oneshot;
    oneshot.sender().complete(T{});
    const T once = co_await oneshot.receive();
    sum_ += received->number + completed.number + once.number;
    auto sending = channel.send(T{});
    co_await coracle::select(sending, coracle::only_if(true, channel.receive()));
    co_await coracle::with_portal([this](coracle::Portal portal) -> coracle::Task<> {
      const T called = co_await portal.call([this] { return make(); });
      sum_ += called.number;
      const T blocked = co_await coracle::run_blocking(
          [&portal] { return portal.call_blocking([] { return T{}; }); });
      sum_ += blocked.number;
    });
    coracle::current_loop_ref().post([kept = T{}] { return kept.number; });
  }

  coracle::Task<> called(coracle::net::RpcClient& client) override {
    const T argument;
    const T result = co_await client.call<T>("method", argument);
    const T repeated = co_await client.call_idempotent<T>("method", argument);
    co_await client.notify("method", argument);
    co_await client.call("method", argument);
    sum_ += result.number + repeated.number;
  }

  coracle::Task<> replicated(coracle::raft::Client& client) override {
    const T argument;
    const T written = co_await client.write<T>("method", argument);
    const T read = co_await client.read<T>("method", argument);
    co_await client.write("method", argument);
    sum_ += written.number + read.number;
  }

  coracle::Task<> saved(coracle::raft::SnapshotWriter& out,
                        coracle::raft::SnapshotReader& in) override {
    const T value;
    co_await out.write(value, value);
    const std::optional<T> one = co_await in.read<T>();
    const auto two = co_await in.read<T, int>();
    const auto image = coracle::raft::image_of(value);
    co_await image->write(out);
    sum_ += one->number + std::get<1>(*two);
  }

  coracle::Task<> served(coracle::net::TcpListener& listener) override {
    coracle::net::RpcServer methods;
    methods.handle("coroutine", [](T value) -> coracle::Task<T> { co_return value; });
    methods.handle("function", [](const T& value) { return value; });
    methods.handle("function object", typename T::Method{});
    coracle::net::HttpServer pages;
    pages.get("/function", [](coracle::net::HttpRequest&) { return T{}.words; });
    pages.get("/coroutine", typename T::Page{});
    pages.get("/parts", typename T::Parts{});
    co_await methods.serve(listener);
    co_await pages.serve(listener);
    const typename T::Handler handler;
    co_await coracle::net::serve(listener, handler);
  }

  int ran() override {
    const std::optional<T> result = coracle::run(make());
    coracle::run_on_threads(1, typename T::Main{});
    coracle::sim::Simulation world(1);
    world.add_host("host").start(typename T::Child{}, T{});
    world.run();
    return sum_ + result->number;
  }

 private:
  coracle::Task<T> make() { co_return T{}; }
  coracle::Task<> take(T value) {
    sum_ += value.number;
    co_return;
  }

  int sum_ = 0;
};
