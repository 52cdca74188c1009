#include <coracle/raft/service_client.h>

#include <stdexcept>
#include <utility>

#include <coracle/raft/client/known_servers.h>
#include <coracle/raft/client/refusals.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/service/typed/trailing_defaults.h>

namespace coracle::raft::service_detail {
namespace {

void throw_if_refused(const net::RpcFault& fault) {
  if (!fault.code.starts_with(kRefusedPrefix)) return;
  constexpr std::string_view kMark = client_detail::kNotAppendedMark;
  std::string_view text = fault.text;
  if (text.ends_with(kMark)) text.remove_suffix(kMark.size());
  throw Refused(fault.code.substr(kRefusedPrefix.size()), text);
}

// A command or query. It has all its fields until a server refuses that: a default may be another
// one in each process, such as the name of its host.
class MethodCall final : public client_detail::Call {
 public:
  MethodCall(const Method& method, SharedBytes request, bool wants_position,
             std::optional<ReadBounds> local = {})
      : method_(method),
        request_{std::move(request)},
        wants_position_(wants_position),
        local_(local) {}

  Task<> send(net::RpcClient& server, const SessionCommand& once) override {
    using Positioned = std::pair<Encoded, WatchPosition>;
    using Aged = std::tuple<Encoded, WatchPosition, std::optional<Duration>>;
    const std::string& name = method_.name;
    for (;;) {
      const client_detail::CommandAttempt attempt{
          once.session, once.sequence, once.lowest_unanswered, std::exchange(was_sent_, true)};
      try {
        if (local_) {
          const Aged result = co_await server.call<Aged>(name, request_, true, *local_);
          std::tie(reply, freshness.position, freshness.age) = result;
        } else if (is_read()) {
          const Positioned result = co_await server.call<Positioned>(name, request_, true);
          std::tie(reply, freshness.position) = result;
        } else if (wants_position_) {
          const Positioned result = co_await server.call<Positioned>(name, request_, attempt, true);
          std::tie(reply, freshness.position) = result;
        } else {
          reply = co_await server.call<Encoded>(name, request_, attempt);
        }
        co_return;
      } catch (const net::RpcError& error) {
        if (!omit_unknown_fields(error.fault())) throw;
        asked->note_answer();
      }
    }
  }
  [[nodiscard]] bool is_read() const override { return method_.kind != Method::Kind::command; }
  [[nodiscard]] bool is_local_read() const override { return local_.has_value(); }
  [[nodiscard]] bool may_be_newer() const override { return true; }
  [[nodiscard]] bool is_typed() const override { return !is_read(); }

  Encoded reply;
  Freshness freshness;

 private:
  // Returns    whether that changes the request.
  bool omit_unknown_fields(const net::RpcFault& refusal) {
    if (refusal.code != std::string(kRefusedPrefix) + "bad_request") return false;
    const SharedBytes sent = request_.bytes;
    request_.bytes = without_unknown_defaults(sent, method_.request, refusal.text);
    return request_.bytes != sent;
  }

  const Method& method_;
  Encoded request_;
  const bool wants_position_;
  const std::optional<ReadBounds> local_;
  bool was_sent_ = false;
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

void check_event_type(const Definition& service, const Type& event) {
  if (service.event == nullptr || service.event->id != event.id)
    throw std::logic_error("watch<T>() must name the type that the service's events<T>() names");
}

Task<SharedBytes> call_packed(Client& client, const Method& method, SharedBytes request,
                              WatchPosition* position) {
  MethodCall call(method, std::move(request), position != nullptr);
  try {
    if (call.is_read()) {
      co_await call.read_with(client, "call " + method.name);
    } else {
      co_await call.write_with(client, "call " + method.name);
    }
  } catch (const net::RpcError& error) {
    throw_if_refused(error.fault());
    throw;
  }
  if (position != nullptr) *position = call.freshness.position;
  co_return std::move(call.reply.bytes);
}

Task<SharedBytes> call_packed_locally(Client& client, const Method& method, SharedBytes request,
                                      ReadBounds bounds, Freshness* freshness) {
  if (method.kind != Method::Kind::query)
    throw std::logic_error(method.name + " is a command: only a query can be a local read");
  MethodCall query(method, std::move(request), /*wants_position=*/true, bounds);
  try {
    co_await query.read_with(client, "call " + method.name);
  } catch (const net::RpcError& error) {
    const net::RpcFault& fault = error.fault();
    if (fault.code == kLocalReadRefused) throw LocalReadRefused(fault.text);
    if (fault.code == kForeignPosition) throw ForeignPosition(bounds.min_position);
    throw_if_refused(fault);
    throw;
  }
  if (freshness != nullptr) *freshness = query.freshness;
  co_return query.reply.bytes;
}

}  // namespace coracle::raft::service_detail
