// This server's way to the replicated state, with the patience and the errors of an etcd member.
#pragma once

#include <functional>
#include <optional>

#include <coracle/raft/service_server.h>
#include <coracle/runtime/flags.h>

#include "apps/examples/etcd/store.h"

namespace etcd {

// Kubernetes relies on progress notifications only from this version on.
inline constexpr const char* kVersion = "3.5.13";
// Larger responses wait for the server's memory budget, and are made on a worker thread.
inline constexpr std::size_t kSmallBytesMax = 64 << 10;

// The flags that main.cc adds to `serve`.
struct Settings {
  std::string client_url;
  coracle::SizeFlag quota{std::uint64_t{2} << 30};
  coracle::SizeFlag request_bytes_max{1536 << 10};
  std::uint64_t operations_max = 128;
  Duration progress_interval = std::chrono::minutes(10);
};

// A call with a stream in each direction, by gRPC or as JSON.
template <class Request, class Response>
struct Streams {
  std::function<Task<std::optional<Request>>()> receive;
  std::function<Task<>(const Response&)> send;
};

class Member {
 public:
  Member(raft::ServerOf<Store>& server, const Settings& flags)
      : node(server.node()), settings(flags), server_(server) {}

  // Tells the cluster of this server's URL, and of each term that it leads.
  [[nodiscard]] Task<> run();

  // Call it after a barrier, and let go of it before the next await: while a snapshot is being
  // restored, the state is empty.
  [[nodiscard]] const Store& store() const {
    return raft::Service<Store>::state_in(server_.machine());
  }
  [[nodiscard]] pb::ResponseHeader header(Revision revision) const;
  [[nodiscard]] std::string url_of(const std::string& address) const;

  // The first step of each call. After a start, it waits until this server has caught up once. It
  // refuses a client that has asked for a server with a leader, if there is none.
  [[nodiscard]] Task<> admit(const net::HttpRequest& client);
  [[nodiscard]] Task<> check_quota(std::size_t more_bytes);
  // Throws when a stream must end: this server stops, or lacks the leader that was asked for.
  [[nodiscard]] Task<> guard_stream(net::HttpRequest& client);

  // A barrier for a linearizable read.
  [[nodiscard]] Task<> catch_up();

  // Has the cluster apply a command. It is a barrier, after which store() shows what it has
  // changed.
  template <class Command>
  auto commit(const Command& command)
      -> decltype(std::declval<raft::ServerOf<Store>&>().call(command)) {
    // These may be applied twice, and change nothing that a read shows.
    constexpr bool kIsHarmless =
        std::is_same_v<Command, Renew> || std::is_same_v<Command, TimeLeft>;
    decltype(std::declval<Store&>().apply(command, std::declval<raft::Step&>())) reply{};
    const auto attempt = [&]() -> Task<> { reply = co_await server_.call(command); };
    co_await persist(attempt, /*may_repeat=*/kIsHarmless);
    if (!kIsHarmless) co_await see_own_commands();
    co_await node.local_read_barrier();
    co_return reply;
  }

  raft::Node& node;
  const Settings& settings;

 private:
  Task<> persist(std::function<Task<>()> attempt, bool may_repeat);
  Task<> see_own_commands();
  Task<> announce();

  raft::ServerOf<Store>& server_;
  coracle::Event has_caught_up_;
};

}  // namespace etcd
