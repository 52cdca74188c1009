#include <coracle/raft/service_client.h>

#include <stdexcept>
#include <utility>

#include <coracle/raft/client/refusals.h>
#include <coracle/raft/service/definition.h>

namespace coracle::service_detail {

const Method& method_with(const Definition& service, const Type& request, const Type& reply) {
  const Method* const method = service.find(request);
  if (method == nullptr || method->kind == Method::Kind::timer) {
    throw std::logic_error("the service must have added " + std::string(request.shape().title) +
                           " as a command or query");
  }
  if (method->reply.id != reply.id && reply.id != typeid(std::monostate))
    throw std::logic_error("a call of " + method->name + " must name the type of its reply");
  return *method;
}

Task<raft::SharedBytes> call_packed(raft::Client& client, const Method& method,
                                    raft::SharedBytes request, raft::WatchPosition* position) {
  if (position != nullptr && method.kind != Method::Kind::query)
    throw std::logic_error(method.name + " is a command: only a query has a position");
  const Encoded argument{std::move(request)};
  const raft::ClientMethod called(method.name);
  try {
    if (method.kind == Method::Kind::command) {
      using Write =
          raft::client_detail::CallOf<Encoded, raft::client_detail::CallKind::typed_write, Encoded>;
      const Encoded reply =
          co_await Write::run(client, Write(called.name, argument), called.operation);
      co_return reply.bytes;
    }
    const auto reply =
        co_await client.read<std::pair<Encoded, raft::WatchPosition>>(called, argument, true);
    if (position != nullptr) *position = reply.second;
    co_return reply.first.bytes;
  } catch (const net::RpcError& error) {
    const net::RpcFault& fault = error.fault();
    if (!fault.code.starts_with(kRefusedPrefix)) throw;
    constexpr std::string_view kMark = raft::client_detail::kNotAppendedMark;
    std::string_view text = fault.text;
    if (text.ends_with(kMark)) text.remove_suffix(kMark.size());
    throw raft::Refused(fault.code.substr(kRefusedPrefix.size()), text);
  }
}

}  // namespace coracle::service_detail
