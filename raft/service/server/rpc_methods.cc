// Commands and queries as RPC methods.
#include <optional>
#include <utility>

#include <coracle/raft/client/refusals.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/server/access_control.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/typed/struct_machine.h>

namespace coracle::service_detail {
namespace {

using raft::client_detail::CommandAttempt;

net::RpcFault fault_of(const raft::Refused& refused) {
  const bool is_ours = dynamic_cast<const Forbidden*>(&refused) != nullptr;
  return {.code = std::string(is_ours ? "" : kRefusedPrefix) + refused.code(),
          .text = refused.message()};
}

// A rule can refuse with the same codes as apply(), and a client that has retried must tell them
// apart.
raft::SharedBytes checked_command(const Definition& service, raft::ServiceServer& server,
                                  const Method& method, const raft::SharedBytes& bytes,
                                  bool is_retry) try {
  const Object request = checked_request(bytes, method);
  return service.command_for(method, request.get(), server.access().check(method, request.get()));
} catch (const raft::Refused& refused) {
  net::RpcFault fault = fault_of(refused);
  if (is_retry && !raft::client_detail::refuses_only_this_attempt(fault, /*is_typed=*/true))
    fault.text += raft::client_detail::kNotAppendedMark;
  throw net::RpcError(std::move(fault), "");
}

Task<Encoded> command_by_rpc(const Definition& service, raft::ServiceServer& server,
                             const Method& method, raft::SharedBytes bytes,
                             std::optional<CommandAttempt> attempt, bool with_position) {
  bytes = checked_command(service, server, method, bytes, attempt && attempt->is_retry);
  std::optional<raft::SessionCommand> once;
  if (attempt) {
    once = {.session = attempt->session,
            .sequence = attempt->sequence,
            .lowest_unanswered = attempt->lowest_unanswered};
  }
  try {
    raft::SharedBytes result = co_await server.clients().propose(std::move(bytes), once);
    if (const auto refused = refusal_in(method, result)) throw_as_fault(*refused);
    Encoded reply{reply_for(method, std::move(result))};
    if (with_position)
      reply.bytes = raft::pack(std::pair(reply, server.node().position_of_own_commands()));
    co_return reply;
  } catch (const raft::Refused& refused) {
    throw_as_fault(refused);
  }
}

Task<Encoded> query_by_rpc(const Definition& service, raft::ServiceServer& server,
                           net::RpcPeer& caller, const Method& method, raft::SharedBytes bytes,
                           bool with_position, std::optional<raft::ReadBounds> local) {
  try {
    const Answered answered = co_await answer_within(caller.room_for_replies(), service, server,
                                                     method, bytes, nullptr, local);
    const Encoded reply{answered.reply};
    if (local) co_return Encoded{raft::pack(std::tuple(reply, answered.position, answered.age))};
    if (!with_position) co_return reply;
    const std::pair both(reply, answered.position);
    co_return Encoded{raft::pack(both)};
  } catch (const raft::NotLeader& refused) {
    throw net::RpcError(raft::kNotLeader,
                        raft::NodeInternals::of(server.node()).address_of(refused.leader()));
  } catch (const raft::LocalReadRefused& refused) {
    throw net::RpcError(raft::kLocalReadRefused, raft::client_detail::reason_in(refused));
  } catch (const raft::ForeignPosition& refused) {
    throw net::RpcError(raft::kForeignPosition, raft::client_detail::reason_in(refused));
  } catch (const raft::Refused& refused) {
    throw_as_fault(refused);
  }
}

}  // namespace

void throw_as_fault(const raft::Refused& refused) { throw net::RpcError(fault_of(refused), ""); }

void add_rpc_methods(const Definition& service, raft::ServiceServer& server) {
  for (const Method& method : service.methods) {
    if (method.kind == Method::Kind::command) {
      server.rpc().handle(method.name, [&](std::optional<Encoded> request,
                                           std::optional<CommandAttempt> attempt,
                                           std::optional<bool> with_position) {
        return command_by_rpc(service, server, method, std::move(request).value_or(Encoded()).bytes,
                              attempt, with_position.value_or(false));
      });
    } else if (method.kind == Method::Kind::query) {
      server.rpc().handle(method.name, [&](net::RpcPeer& caller, std::optional<Encoded> request,
                                           std::optional<bool> with_position,
                                           std::optional<raft::ReadBounds> local) {
        return query_by_rpc(service, server, caller, method,
                            std::move(request).value_or(Encoded()).bytes,
                            with_position.value_or(false), local);
      });
    }
  }
}

}  // namespace coracle::service_detail
