// Calls the commands and queries of a service (service.h) with their structs.
//
//   raft::ServiceClient client(jobs, servers);
//   const Submit submit{.id = "a"};
//   const Job job = co_await client.call(submit);
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coracle/raft/client.h>
#include <coracle/raft/client_codec.h>
#include <coracle/raft/local_read.h>
#include <coracle/raft/service.h>

namespace coracle::raft::service_detail {

struct Deduced;

template <class Reply, class State, class Request>
constexpr bool may_be_reply() {
  if constexpr (std::is_base_of_v<StateMachine, State> || std::is_void_v<Reply> ||
                std::is_same_v<Reply, std::monostate>) {
    return true;
  } else if constexpr (HasApply<State, Request> || HasQuery<State, Request>) {
    return std::is_same_v<std::remove_cv_t<Reply>, ReplyOf<State, Request>>;
  } else {
    return false;
  }
}

template <class Reply, class State, class Request>
struct ChosenReply : std::type_identity<Reply> {
  static_assert(may_be_reply<Reply, State, Request>(),
                "the state has no such reply to this request: write call(request) without a type");
};
template <class State, class Request>
struct ChosenReply<Deduced, State, Request> {
  static_assert(HasApply<State, Request> || HasQuery<State, Request>,
                "name the type of the reply: call<Reply>(request)");
  using type = ReplyOf<State, Request>;
};

//   Throws     std::logic_error without a command or query with these types; nil fits any reply.
[[nodiscard]] const Method& method_with(const Definition& service, const Type& request,
                                        const Type& reply);

template <class Reply, class Request>
const Method& method_for(const Definition& service) {
  static_assert(net::kSafeArgument<Request>,
                "GCC 12 would destroy this temporary aggregate twice inside co_await: name it "
                "first and pass the name");
  return method_with(service, TypeOf<std::remove_cvref_t<Request>>::kType, TypeOf<Reply>::kType);
}

// Returns    the packed reply.
[[nodiscard]] Task<SharedBytes> call_packed(Client& client, const Method& method,
                                            SharedBytes request, WatchPosition* position = nullptr);
[[nodiscard]] Task<SharedBytes> call_packed_locally(Client& client, const Method& method,
                                                    SharedBytes request, ReadBounds bounds,
                                                    Freshness* freshness);

//   Throws     std::logic_error unless the service's events have this type.
void check_event_type(const Definition& service, const Type& event);

// Awaits what a subcommand does with `client`, closes the session, and reports the outcome.
//   Returns    an exit code of `call`.
[[nodiscard]] Task<int> exit_code_of(Client& client, Task<> calling);

}  // namespace coracle::raft::service_detail

namespace coracle::raft {

// A WatchBatch (watch.h) whose events are decoded.
template <class Published>
struct EventsOf {
  struct Event {
    std::string key{};
    Published value{};
    WatchPosition position{};  // to continue after this event
  };

  std::vector<Event> events{};
  WatchPosition position{};  // to continue after this batch
};

// A Client (client.h): it finds the leader, retries, and has each command applied once.
template <class Data>
class ServiceClient : public Client {
 public:
  //   Borrows    `service` for its lifetime.
  ServiceClient(const Service<Data>& service, const std::vector<net::HostPort>& servers,
                const ClientOptions& options = {})
      : Client(servers, options), service_(service.definition()) {}
  ServiceClient(Service<Data>&&, const std::vector<net::HostPort>&,
                const ClientOptions& = {}) = delete;
  ServiceClient(const Service<Data>& service, const ClientSetup& setup)
      : ServiceClient(service.definition(), setup) {}
  ServiceClient(Service<Data>&&, const ClientSetup&) = delete;

  // Calls a command or query. If the state is a StateMachine, name the type of the reply. A query
  // can also set `position`, to watch from the state that it has read. For a command, `position`
  // includes the command, for a later call_local().
  // An older server accepts a request whose newer fields have their defaults. If it lacks the
  // method, the other servers are asked.
  //   Returns    a Task of the reply.
  //   Throws     Refused, without its HTTP status; what Client::write() throws. std::logic_error
  //              if the service has no such request, with such a reply.
  //   Canceled   throws; a command may be applied.
  //   Borrows    this client and `position` until it returns.
  template <class Reply = service_detail::Deduced, class Request>
  [[nodiscard]] auto call(Request&& request, WatchPosition* position = nullptr) {
    using Chosen =
        typename service_detail::ChosenReply<Reply, Data, std::remove_cvref_t<Request>>::type;
    return reply_of<Chosen>(
        service_detail::call_packed(*this, service_detail::method_for<Chosen, Request>(service_),
                                    service_detail::Value(request).packed(), position));
  }

  // Calls a query as a local read (local_read.h). If a server refuses, the next one is asked.
  //   Throws     LocalReadRefused once each listed server has had its turn; ForeignPosition; what
  //              call() throws, with std::logic_error also for a command.
  //   Returns, Canceled   as call().
  //   Borrows    this client and `freshness` until it returns.
  template <class Reply = service_detail::Deduced, class Request>
  [[nodiscard]] auto call_local(Request&& request, const ReadBounds& bounds = {},
                                Freshness* freshness = nullptr) {
    using Chosen =
        typename service_detail::ChosenReply<Reply, Data, std::remove_cvref_t<Request>>::type;
    return reply_of<Chosen>(service_detail::call_packed_locally(
        *this, service_detail::method_for<Chosen, Request>(service_),
        service_detail::Value(request).packed(), bounds, freshness));
  }

  // Client::watch() with the type that Service::events() names: `client.watch<Job>(position)`.
  //   Throws     also std::logic_error for another type; Error for an event that this binary cannot
  //              read, such as a newer alternative of a variant.
  template <class Published>
  [[nodiscard]] Task<EventsOf<Published>> watch(WatchPosition after, std::string prefix = {},
                                                Duration wait_max = std::chrono::seconds(1)) {
    service_detail::check_event_type(service_, service_detail::TypeOf<Published>::kType);
    WatchBatch batch = co_await Client::watch(after, std::move(prefix), wait_max);
    EventsOf<Published> decoded{.position = batch.position};
    for (WatchEvent& event : batch.events) {
      decoded.events.push_back(
          {std::move(event.key), service_detail::unpacked<Published>(event.data), event.position});
    }
    co_return decoded;
  }
  using Client::watch;

 private:
  friend class Service<Data>;

  ServiceClient(const service_detail::Definition& service, const ClientSetup& setup)
      : Client(setup), service_(service) {}

  static Task<int> run_command(const service_detail::Definition& service, const ClientSetup& setup,
                               std::function<Task<>(ServiceClient&)> act) {
    ServiceClient client(service, setup);
    co_return co_await service_detail::exit_code_of(client, act(client));
  }

  template <class Reply>
  static Task<Reply> reply_of(Task<SharedBytes> calling) {
    const SharedBytes reply = co_await std::move(calling);
    co_return service_detail::unpacked<Reply>(reply);
  }

  const service_detail::Definition& service_;
};

}  // namespace coracle::raft
