// Commands and queries as RPC methods.
#include <optional>
#include <utility>

#include <coracle/raft/service/server/interfaces.h>

namespace coracle::service_detail {
namespace {

[[noreturn]] void throw_as_fault(const raft::Refused& refused) {
  throw net::RpcError(std::string(kRefusedPrefix) + refused.code(), refused.message());
}

Task<Encoded> command_by_rpc(raft::ServiceServer& server, const Method& method,
                             raft::SharedBytes bytes, std::optional<raft::SessionCommand> once) {
  try {
    bytes = command_for(method, checked_request(bytes, method).get());
    raft::SharedBytes result = co_await server.clients().propose(std::move(bytes), once);
    co_return Encoded{reply_for(method, std::move(result))};
  } catch (const raft::Refused& refused) {
    throw_as_fault(refused);
  }
}

// The request is decoded when its turn has come, so that waiting ones take no more than their
// bytes.
Task<Encoded> query_by_rpc(const Definition& service, raft::ServiceServer& server,
                           const Method& method, raft::SharedBytes bytes, bool with_position) {
  try {
    std::pair<Encoded, raft::WatchPosition> reply;
    reply.second = co_await server.clients().read_state([&]() -> Task<> {
      const Object request = checked_request(bytes, method);
      reply.first.bytes = co_await service.answer(method, server.machine(), request.get());
    });
    if (with_position) reply.first.bytes = raft::pack(reply);
    co_return reply.first;
  } catch (const raft::Refused& refused) {
    throw_as_fault(refused);
  }
}

}  // namespace

void add_rpc_methods(const Definition& service, raft::ServiceServer& server) {
  for (const Method& method : service.methods) {
    if (method.kind == Method::Kind::command) {
      server.rpc().handle(method.name, [&](std::optional<Encoded> request,
                                           std::optional<raft::SessionCommand> once) {
        return command_by_rpc(server, method, std::move(request).value_or(Encoded()).bytes, once);
      });
    } else if (method.kind == Method::Kind::query) {
      server.rpc().handle(method.name, [&](std::optional<Encoded> request,
                                           std::optional<bool> with_position) {
        return query_by_rpc(service, server, method, std::move(request).value_or(Encoded()).bytes,
                            with_position.value_or(false));
      });
    }
  }
}

}  // namespace coracle::service_detail
