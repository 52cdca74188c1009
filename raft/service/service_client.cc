#include <coracle/raft/service_client.h>

#include <stdexcept>
#include <utility>

#include <coracle/raft/client/refusals.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/service/definition.h>

namespace coracle::service_detail {
namespace {

using raft::client_detail::CallKind;
using raft::client_detail::CallOf;
using PositionedReply = std::pair<Encoded, raft::WatchPosition>;

void throw_if_refused(const net::RpcFault& fault) {
  if (!fault.code.starts_with(kRefusedPrefix)) return;
  constexpr std::string_view kMark = raft::client_detail::kNotAppendedMark;
  std::string_view text = fault.text;
  if (text.ends_with(kMark)) text.remove_suffix(kMark.size());
  throw raft::Refused(fault.code.substr(kRefusedPrefix.size()), text);
}

// A server of 0.4 refuses the third parameter, and a newer server may be on the client's list.
class LocalQuery final : public raft::client_detail::Call {
 public:
  LocalQuery(const Method& method, raft::SharedBytes request, const raft::ReadBounds& bounds)
      : method_(method), request_{std::move(request)}, bounds_(bounds) {}

  Task<> send(net::RpcClient& server, const raft::SessionCommand& /*once*/) override {
    using Result = std::tuple<Encoded, raft::WatchPosition, std::optional<Duration>>;
    try {
      const Result result = co_await server.call<Result>(method_.name, request_, true, bounds_);
      std::tie(reply, freshness.position, freshness.age) = result;
    } catch (const net::RpcError& error) {
      if (error.fault().code != net::kBadParams) throw;
      throw net::RpcError(raft::kLocalReadRefused, "the server is older than Coracle 0.5");
    }
  }
  [[nodiscard]] bool is_read() const override { return true; }
  [[nodiscard]] bool is_local_read() const override { return true; }

  Encoded reply;
  raft::Freshness freshness;

 private:
  const Method& method_;
  const Encoded request_;
  const raft::ReadBounds bounds_;
};

}  // namespace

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
  const Encoded argument{std::move(request)};
  const raft::ClientMethod called(method.name);
  PositionedReply reply;
  try {
    if (method.kind != Method::Kind::command) {
      reply = co_await client.read<PositionedReply>(called, argument, true);
    } else if (position != nullptr) {
      using Write = CallOf<PositionedReply, CallKind::typed_write_with_position, Encoded>;
      reply = co_await Write::run(client, Write(called.name, argument), called.operation);
    } else {
      using Write = CallOf<Encoded, CallKind::typed_write, Encoded>;
      reply.first = co_await Write::run(client, Write(called.name, argument), called.operation);
    }
  } catch (const net::RpcError& error) {
    throw_if_refused(error.fault());
    if (error.fault().code != net::kBadParams || position == nullptr) throw;
    throw net::RpcError(
        net::kBadParams,
        "a server before Coracle 0.5 cannot report the position of a write; nothing was done");
  }
  if (position != nullptr) *position = reply.second;
  co_return std::move(reply.first.bytes);
}

Task<raft::SharedBytes> call_packed_locally(raft::Client& client, const Method& method,
                                            raft::SharedBytes request, raft::ReadBounds bounds,
                                            raft::Freshness* freshness) {
  if (method.kind != Method::Kind::query)
    throw std::logic_error(method.name + " is a command: only a query can be a local read");
  LocalQuery query(method, std::move(request), bounds);
  try {
    co_await query.read_with(client, "call " + method.name);
  } catch (const net::RpcError& error) {
    const net::RpcFault& fault = error.fault();
    if (fault.code == raft::kLocalReadRefused) throw raft::LocalReadRefused(fault.text);
    if (fault.code == raft::kForeignPosition) throw raft::ForeignPosition(bounds.min_position);
    throw_if_refused(fault);
    throw;
  }
  if (freshness != nullptr) *freshness = query.freshness;
  co_return query.reply.bytes;
}

}  // namespace coracle::service_detail
