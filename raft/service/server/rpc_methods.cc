// Commands and queries as RPC methods.
#include <optional>
#include <utility>

#include <coracle/raft/service/server/access_control.h>
#include <coracle/raft/service/server/interfaces.h>

namespace coracle::service_detail {
namespace {

Task<Encoded> command_by_rpc(const Definition& service, raft::ServiceServer& server,
                             const Method& method, raft::SharedBytes bytes,
                             std::optional<raft::SessionCommand> once) {
  try {
    Object request = checked_request(bytes, method);
    bytes =
        service.command_for(method, request.get(), server.access().check(method, request.get()));
    request.reset();
    raft::SharedBytes result = co_await server.clients().propose(std::move(bytes), once);
    co_return Encoded{reply_for(method, std::move(result))};
  } catch (const raft::Refused& refused) {
    throw_as_fault(refused);
  }
}

Task<Encoded> query_by_rpc(const Definition& service, raft::ServiceServer& server,
                           net::RpcPeer& caller, const Method& method, raft::SharedBytes bytes,
                           bool with_position) {
  try {
    const Answered answered =
        co_await answer_within(caller.room_for_replies(), service, server, method, bytes);
    const Encoded reply{answered.reply};
    if (!with_position) co_return reply;
    const std::pair both(reply, answered.position);
    co_return Encoded{raft::pack(both)};
  } catch (const raft::NotLeader& refused) {
    throw net::RpcError(raft::kNotLeader, server.node().state().address_of(refused.leader()));
  } catch (const raft::Refused& refused) {
    throw_as_fault(refused);
  }
}

}  // namespace

void throw_as_fault(const raft::Refused& refused) {
  const bool is_ours = dynamic_cast<const Forbidden*>(&refused) != nullptr;
  throw net::RpcError(std::string(is_ours ? "" : kRefusedPrefix) + refused.code(),
                      refused.message());
}

void add_rpc_methods(const Definition& service, raft::ServiceServer& server) {
  for (const Method& method : service.methods) {
    if (method.kind == Method::Kind::command) {
      server.rpc().handle(method.name, [&](std::optional<Encoded> request,
                                           std::optional<raft::SessionCommand> once) {
        return command_by_rpc(service, server, method, std::move(request).value_or(Encoded()).bytes,
                              once);
      });
    } else if (method.kind == Method::Kind::query) {
      server.rpc().handle(method.name, [&](net::RpcPeer& caller, std::optional<Encoded> request,
                                           std::optional<bool> with_position) {
        return query_by_rpc(service, server, caller, method,
                            std::move(request).value_or(Encoded()).bytes,
                            with_position.value_or(false));
      });
    }
  }
}

}  // namespace coracle::service_detail
