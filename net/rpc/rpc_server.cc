#include <coracle/net/rpc_server.h>

#include <coracle/net/core/back_end.h>
#include <coracle/net/rpc/rpc_connection.h>
#include <coracle/net/rpc/rpc_datagrams.h>

#include <coracle/runtime/check.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/task_local.h>

namespace coracle::net {

void RpcServer::add(std::string name, std::unique_ptr<RpcMethod> method, RpcGuard guard) {
  CORACLE_CHECK(!name.starts_with(kReservedPrefix),
                "the name of an application's method must not begin with `coracle.`");
  const auto [place, added] = methods_.try_emplace(
      std::move(name), Method{.method = std::move(method), .guard = std::move(guard)});
  CORACLE_CHECK(added, "the name of a method must not be registered already");
  place->second.count_as(place->first);
  const auto reserved = methods_.find(reserved_name(place->first));
  if (reserved != methods_.end()) reserved->second.count_as(reserved->first);
}

void RpcServer::add_reserved(ReservedMethod reserved, std::unique_ptr<RpcMethod> method,
                             RpcGuard guard) {
  const auto [place, added] = methods_.try_emplace(
      reserved_name(reserved.name), Method{.method = std::move(method), .guard = std::move(guard)});
  CORACLE_CHECK(added, "the name of a reserved method must not be registered already");
  const bool is_short = reserved.has_short_label && !methods_.contains(reserved.name);
  place->second.count_as(
      std::string_view(place->first).substr(is_short ? kReservedPrefix.size() : 0));
}

void RpcServer::Method::count_as(std::string_view label) {
  counted_as = label;
  if (Loop::current_or_null() != nullptr) find_statistics();
}

void RpcServer::Method::find_statistics() {
  statistics = &BackEnd::current().statistics().rpc_methods.of(counted_as);
}

Task<> RpcServer::serve(Stream stream, Event& stopping) {
  RpcConnection connection(*this, std::move(stream), options_, ++connections_);
  co_await connection.run(stopping);
}

Task<> RpcServer::serve_datagrams(UdpSocket socket) {
  RpcDatagrams datagrams(*this, std::move(socket), options_, connections_);
  co_await task_group([&datagrams](TaskGroup& group) { return datagrams.read_calls(group); });
}

std::optional<PooledBuffer> RpcServer::start(TaskGroup& group, RpcReply& reply,
                                             const RpcMessage& message) {
  if (last_called_ == methods_.end() || last_called_->first != message.method) {
    last_called_ = methods_.find(message.method);
  }
  const auto found = last_called_;
  if (found == methods_.end()) {
    return reply.with_fault(kUnknownMethod, "there is no method " + quote(message.method));
  }
  reply.set_method(found->first);
  Method& called = found->second;
  if (called.statistics == nullptr) called.find_statistics();
  reply.set_counted(CountedRequest(*called.statistics, Loop::current().work_began()));
  const TaskLocalScope of_this_call;  // which inherits what the guards set
  try {
    for (const auto& guard : guards_) guard(reply.peer(), found->first);
    if (called.guard) called.guard(reply.peer());
  } catch (...) {
    return reply.with_failure(std::current_exception());
  }
  std::string why;
  MessageLimits limits = options_.limits;  // which may have been raised for this client
  limits.message_bytes_max = std::max(limits.message_bytes_max, reply.peer().message_bytes_max());
  Unpacker params(message.params);
  params.accept_other_languages();
  params.limit_allocations(limits.decoded_bytes_max());
  if (called.method->start(group, reply, params, why)) return std::nullopt;
  if (!why.empty()) return reply.with_fault(kBadParams, why);
  const RpcFault refusal = RpcConnection::lack_of_memory();
  return reply.with_fault(refusal.code, refusal.text);
}

bool codec_detail::fail_with_current_exception(std::string_view method, std::string& why) {
  why = "parameters of `" + std::string(method) +
        "`: " + describe_exception(std::current_exception());
  return false;
}

}  // namespace coracle::net
