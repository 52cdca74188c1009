#include <coracle/raft/service_server.h>

#include <xxhash.h>

#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/metrics.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/server/access_control.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/run/limit_reports.h>

namespace coracle::raft {
namespace {

Task<SharedBytes> propose_for_caller(Node& node, SharedBytes command,
                                     std::optional<IdempotencyKey> key) {
  const Fiber* const caller = Loop::current().running_fiber();
  if (caller != nullptr && caller->scope().is_serving()) {
    return key ? node.try_propose_once(std::move(command), *std::move(key))
               : node.try_propose(std::move(command));
  }
  return key ? node.propose_once(std::move(command), *std::move(key))
             : node.propose(std::move(command));
}

Task<SharedBytes> propose_if_upgraded(Node& node, std::uint64_t since, SharedBytes command,
                                      IdempotencyKey key) {
  co_await node.read_barrier();  // this server may be behind
  if (since > node.service_version()) throw service_detail::refusal_before_upgrade();
  co_return co_await propose_for_caller(node, std::move(command), std::move(key));
}

Task<SharedBytes> propose_with_key(Node& node, std::uint64_t since, SharedBytes command,
                                   IdempotencyKey key) {
  // Else the key would keep a refusal beyond the upgrade.
  if (since > node.service_version())
    return propose_if_upgraded(node, since, std::move(command), std::move(key));
  return propose_for_caller(node, std::move(command), std::move(key));
}

// Other callers may use the same key. The owner is part of the fingerprint, so they get neither its
// reply nor a second effect. The first attempt may be from the other side of the upgrade. (R13)
Task<SharedBytes> propose_for_owner(Node& node, std::uint64_t since, SharedBytes command,
                                    IdempotencyKey key, std::string owner) {
  std::optional<std::uint64_t> other =
      XXH3_64bits_withSeed(owner.data(), owner.size(), key.fingerprint.value());
  if (fingerprints_owners(raft::NodeInternals::of(node).release())) key.fingerprint.swap(other);
  try {
    co_return co_await propose_with_key(node, since, command, key);
  } catch (const IdempotencyKeyReused&) {
    key.fingerprint = other;
  }
  co_return co_await propose_with_key(node, since, std::move(command), std::move(key));
}

// The keys of other callers stay as 0.3 has stored them, unless they imitate those of a token.
std::string with_owner(std::string key) {
  const Caller owner = service_detail::AccessControl::owner_of_keys();
  if (owner.token_owner()) return owner.to_string() + "\n" + key;
  const bool imitates = Caller::parse(key).token_owner() && key.find('\n') != key.npos;
  return imitates ? "\n" + key : key;
}

}  // namespace

ServiceServer::ServiceServer(const service_detail::Definition& service, Node& node,
                             StateMachine& machine, net::RpcServer& rpc,
                             const net::HttpServerOptions& api)
    : service_(service),
      node_(node),
      machine_(machine),
      rpc_(rpc),
      clients_(node),
      api_(api),
      access_(std::make_shared<service_detail::AccessControl>(service, *this)) {
  clients_.check_watch_ = [this](std::string_view prefix) {
    try {
      access_->check_watch(prefix);
    } catch (const Refused& refused) {
      service_detail::throw_as_fault(refused);
    }
  };
  clients_.add_to(rpc);
  add_metrics(metrics_, node);
  MachineCall& call = NodeInternals::of(node).machine_call();
  if (auto* const own = dynamic_cast<service_detail::StructMachine*>(&machine))
    own->report_to(call);
  metrics_.add([&service, &call](net::MetricWriter& out) {
    for (const service_detail::Method& method : service.methods) {
      out.counter("coracle_service_exceptions_total",
                  "How often a command or query has thrown anything but Refused",
                  call.exceptions[method.name], {{"method", method.name}});
    }
  });
}

void ServiceServer::start(TaskGroup& tasks, ServerSetup setup) {
  setup_ = std::move(setup);
  tasks_ = &tasks;
  add_migrations(service_, *this);
  for (const auto& extend : service_.on_start) extend(*this);
}

Caller ServiceServer::caller() { return service_detail::AccessControl::caller(); }

void ServiceServer::set_caller(Caller caller) {
  service_detail::AccessControl::set_caller(std::move(caller));
}

void ServiceServer::allow_anonymous(std::string_view route) {
  CORACLE_CHECK(route.find(" /") != route.npos, "a route must have the form `GET /path`");
  access_->allow_anonymous(route);
}

Task<WatchBatch> ServiceServer::watch(WatchPosition after, std::string prefix, Duration wait_max) {
  access_->check_watch(prefix);
  return node_.watch(after, std::move(prefix), wait_max);
}

Task<SharedBytes> ServiceServer::begin(const service_detail::Method& method, const void* request,
                                       std::optional<IdempotencyKey> key, bool is_key_of_api) {
  const Caller sender = access_->check(method, request);
  if (method.kind == service_detail::Method::Kind::query)
    return read(method, service_detail::Value(method.request, request).packed(), sender);
  SharedBytes command = service_.command_for(method, request, sender);
  if (!key) return propose_for_caller(node_, std::move(command), std::nullopt);
  key->text = with_owner(std::move(key->text));
  if (is_key_of_api)
    return propose_with_key(node_, method.since, std::move(command), *std::move(key));
  if (key->lifetime == IdempotencyKey::kLifetime)
    key->lifetime = std::max(key->lifetime, setup_.key_lifetime.value_or(service_.key_lifetime));
  // The first attempt may be from a server that records no callers.
  const bool hides_caller = !key->fingerprint && service_.records_callers;
  key->fingerprint =
      keyed_command_of(*key,
                       hides_caller ? service_.command_for(method, request, Caller()) : command)
          .fingerprint;
  return propose_for_owner(node_, method.since, std::move(command), *std::move(key),
                           service_detail::AccessControl::owner_of_keys().to_string());
}

Task<SharedBytes> ServiceServer::begin_in_term(const service_detail::Method& method,
                                               const void* request, Leadership leadership) {
  if (method.kind != service_detail::Method::Kind::command)
    throw std::logic_error(method.name + " is a query: call it without a leadership");
  return leadership.propose(service_.command_for(method, request, access_->check(method, request)));
}

Task<SharedBytes> ServiceServer::begin_local(const service_detail::Method& method,
                                             const void* request, const ReadBounds& bounds,
                                             Freshness* freshness) {
  if (method.kind != service_detail::Method::Kind::query)
    throw std::logic_error(method.name + " is a command: only a query can be a local read");
  const Caller sender = access_->check(method, request);
  return read(method, service_detail::Value(method.request, request).packed(), sender, bounds,
              freshness);
}

SharedBytes ServiceServer::reply_in(const service_detail::Method& method, SharedBytes result) {
  if (method.kind == service_detail::Method::Kind::query) return result;
  return reply_for(method, std::move(result));
}

Task<Semaphore::Permit> ServiceServer::turn_for_long_read() {
  const LimitWait wait("queries", "a long read");
  co_return co_await long_reads_.acquire();
}

Task<SharedBytes> ServiceServer::read(const service_detail::Method& method, SharedBytes request,
                                      Caller asker, std::optional<ReadBounds> local,
                                      Freshness* freshness) {
  const service_detail::Answered answered =
      co_await answer_within(nullptr, service_, *this, method, request, &asker, local);
  if (freshness != nullptr) *freshness = {.position = answered.position, .age = answered.age};
  co_return answered.reply;
}

}  // namespace coracle::raft
