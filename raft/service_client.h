// Calls the commands and queries of a service (service.h) with their structs.
//
//   raft::ServiceClient client(jobs, servers);
//   const Submit submit{.id = "a"};
//   const Job job = co_await client.call(submit);
#pragma once

#include <type_traits>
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

}  // namespace coracle::raft::service_detail

namespace coracle::raft {

// A Client (client.h): it finds the leader, retries, and has each command applied once. Decode the
// events of watch() with unpack() (client_codec.h).
template <class Data>
class ServiceClient : public Client {
 public:
  //   Borrows    `service` for its lifetime.
  ServiceClient(const Service<Data>& service, const std::vector<net::HostPort>& servers,
                const ClientOptions& options = {})
      : Client(servers, options), service_(service.definition()) {}
  ServiceClient(Service<Data>&&, const std::vector<net::HostPort>&,
                const ClientOptions& = {}) = delete;

  // Calls a command or query. If the state is a StateMachine, name the type of the reply. A query
  // can also set `position`, to watch from the state that it has read. For a command, `position`
  // includes the command, for a later call_local().
  // An older server accepts a request whose newer fields have their defaults.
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

 private:
  template <class Reply>
  static Task<Reply> reply_of(Task<SharedBytes> calling) {
    const SharedBytes reply = co_await std::move(calling);
    co_return service_detail::unpacked<Reply>(reply);
  }

  const service_detail::Definition& service_;
};

}  // namespace coracle::raft
