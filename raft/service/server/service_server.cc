#include <coracle/raft/service_server.h>

#include <coracle/raft/metrics.h>
#include <coracle/raft/service/definition.h>
#include <coracle/raft/service/struct_machine.h>

namespace coracle::raft {
namespace {

// JSON is longer than MessagePack: an escaped letter takes up to six bytes.
net::HttpServerOptions api_options(const Options& options) {
  net::HttpServerOptions limits;
  limits.body_bytes_max =
      std::max(limits.body_bytes_max, 6 * options.replication.command_bytes_max);
  return limits;
}

Task<SharedBytes> propose_if_upgraded(Node& node, std::uint64_t since, SharedBytes command,
                                      IdempotencyKey key) {
  co_await node.read_barrier();  // this server may be behind
  if (since > node.state().release().behaviour) throw service_detail::refusal_before_upgrade();
  co_return co_await node.propose_once(std::move(command), std::move(key));
}

}  // namespace

ServiceServer::ServiceServer(const service_detail::Definition& service, Node& node,
                             StateMachine& machine, net::RpcServer& rpc)
    : service_(service),
      node_(node),
      machine_(machine),
      rpc_(rpc),
      clients_(node),
      api_(api_options(node.state().options())) {
  clients_.add_to(rpc);
  add_metrics(metrics_, node);
}

void ServiceServer::start(TaskGroup& tasks) {
  tasks_ = &tasks;
  for (const auto& extend : service_.on_start) extend(*this);
}

Task<SharedBytes> ServiceServer::begin(const service_detail::Method& method, const void* request,
                                       std::optional<IdempotencyKey> key) {
  if (method.kind == service_detail::Method::Kind::query)
    return read(method, service_detail::Value(method.request, request).packed());
  // Else the key would keep a refusal beyond the upgrade.
  if (key && method.since > node_.state().release().behaviour)
    return propose_if_upgraded(node_, method.since, command_for(method, request), *std::move(key));
  if (key) return node_.propose_once(command_for(method, request), *std::move(key));
  return node_.propose(command_for(method, request));
}

Task<SharedBytes> ServiceServer::begin_in_term(const service_detail::Method& method,
                                               const void* request, Leadership leadership) {
  if (method.kind != service_detail::Method::Kind::command)
    throw std::logic_error(method.name + " is a query: call it without a leadership");
  return leadership.propose(command_for(method, request));
}

SharedBytes ServiceServer::reply_in(const service_detail::Method& method, SharedBytes result) {
  if (method.kind == service_detail::Method::Kind::query) return result;
  return reply_for(method, std::move(result));
}

Task<SharedBytes> ServiceServer::read(const service_detail::Method& method, SharedBytes request) {
  const service_detail::Object asked = object_in(request, method.request);
  SharedBytes reply;
  co_await node_.read_state(
      [&]() -> Task<> { reply = co_await service_.answer(method, machine_, asked.get()); });
  co_return reply;
}

}  // namespace coracle::raft
