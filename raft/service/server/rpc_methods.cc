// Commands and queries as RPC methods.
#include <optional>
#include <utility>

#include <coracle/raft/client/refusals.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/server/access_control.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/typed/struct_machine.h>

namespace coracle::raft::service_detail {
namespace {

using client_detail::CommandAttempt;

net::RpcFault fault_of(const Refused& refused) {
  const bool is_ours = dynamic_cast<const Forbidden*>(&refused) != nullptr;
  return {.code = std::string(is_ours ? "" : kRefusedPrefix) + refused.code(),
          .text = refused.message()};
}

// A rule can refuse with the same codes as apply(), and a client that has retried must tell them
// apart.
SharedBytes checked_command(const Definition& service, ServiceServer& server, const Method& method,
                            const SharedBytes& bytes, bool is_retry) try {
  const Object request = checked_request(bytes, method);
  return service.command_for(method, request.get(), server.access().check(method, request.get()));
} catch (const Refused& refused) {
  net::RpcFault fault = fault_of(refused);
  if (is_retry && !client_detail::refuses_only_this_attempt(fault, /*is_typed=*/true))
    fault.text += client_detail::kNotAppendedMark;
  throw net::RpcError(std::move(fault), "");
}

Task<Encoded> command_by_rpc(const Definition& service, ServiceServer& server, const Method& method,
                             SharedBytes bytes, std::optional<CommandAttempt> attempt,
                             bool with_position) {
  bytes = checked_command(service, server, method, bytes, attempt && attempt->is_retry);
  std::optional<SessionCommand> once;
  if (attempt) {
    once = {.session = attempt->session,
            .sequence = attempt->sequence,
            .lowest_unanswered = attempt->lowest_unanswered};
  }
  try {
    SharedBytes result = co_await server.clients().propose(std::move(bytes), once);
    if (const auto refused = refusal_in(method, result)) throw_as_fault(*refused);
    Encoded reply{reply_for(method, std::move(result))};
    if (with_position)
      reply.bytes = pack(std::pair(reply, server.node().position_of_own_commands()));
    co_return reply;
  } catch (const Refused& refused) {
    throw_as_fault(refused);
  }
}

Task<Encoded> query_by_rpc(const Definition& service, ServiceServer& server, net::RpcPeer& caller,
                           const Method& method, SharedBytes bytes, bool with_position,
                           std::optional<ReadBounds> local) {
  try {
    const Answered answered = co_await answer_within(caller.room_for_replies(), service, server,
                                                     method, bytes, nullptr, local);
    const Encoded reply{answered.reply};
    if (local) co_return Encoded{pack(std::tuple(reply, answered.position, answered.age))};
    if (!with_position) co_return reply;
    const std::pair both(reply, answered.position);
    co_return Encoded{pack(both)};
  } catch (const NotLeader& refused) {
    throw net::RpcError(kNotLeader, NodeInternals::of(server.node()).address_of(refused.leader()));
  } catch (const LocalReadRefused& refused) {
    throw net::RpcError(kLocalReadRefused, client_detail::reason_in(refused));
  } catch (const ForeignPosition& refused) {
    throw net::RpcError(kForeignPosition, client_detail::reason_in(refused));
  } catch (const Refused& refused) {
    throw_as_fault(refused);
  }
}

}  // namespace

void throw_as_fault(const Refused& refused) { throw net::RpcError(fault_of(refused), ""); }

void add_rpc_methods(const Definition& service, ServiceServer& server) {
  for (const Method& method : service.methods) {
    if (method.kind == Method::Kind::command) {
      server.rpc().handle(method.name, [&](std::optional<Encoded> request,
                                           std::optional<CommandAttempt> attempt,
                                           std::optional<bool> with_position) {
        return command_by_rpc(service, server, method, std::move(request).value_or(Encoded()).bytes,
                              attempt, with_position.value_or(false));
      });
    } else if (method.kind == Method::Kind::query) {
      server.rpc().handle(method.name,
                          [&](net::RpcPeer& caller, std::optional<Encoded> request,
                              std::optional<bool> with_position, std::optional<ReadBounds> local) {
                            return query_by_rpc(service, server, caller, method,
                                                std::move(request).value_or(Encoded()).bytes,
                                                with_position.value_or(false), local);
                          });
    }
  }
}

}  // namespace coracle::raft::service_detail
