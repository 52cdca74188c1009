// A query has no effects. So if its reply turns out large while memory is short, the reply is
// dropped, and made again once there is room for that size.
#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/server/access_control.h>
#include <coracle/raft/service/server/interfaces.h>

namespace coracle::raft::service_detail {

// The request is decoded when its turn has come, so that waiting ones take no more than their
// bytes.
Task<Answered> answer_within(net::HeldBytes::Share* memory, const Definition& service,
                             ServiceServer& server, const Method& method,
                             std::span<const std::byte> request, const Caller* checked,
                             std::optional<ReadBounds> local) {
  const Caller caller =
      checked != nullptr ? *checked : server.access().check_packed(method, request);
  MachineCall* const call = &NodeInternals::of(server.node()).machine_call();
  Answered answered;
  for (bool has_waited = false;; has_waited = true) {
    std::optional<Semaphore::Permit> turn;
    if (method.begin_query) {
      // Waiting for a leader must not take the turn of a local read.
      if (!local && NodeInternals::of(server.node()).leader() == kNobody)
        co_await server.node().read_barrier();
      turn = co_await server.turn_for_long_read();
    }
    BegunAnswer begun;
    const auto begin = [&]() -> Task<> {
      const Object asked = checked == nullptr ? checked_request(request, method)
                                              : object_in(request, method.request);
      begun = co_await service.begin_answer(method, server.machine(), asked.get(), caller, call);
    };
    if (local) {
      const Freshness seen = co_await server.node().read_local_state(begin, *local);
      answered.position = seen.position;
      answered.age = seen.age;
    } else {
      answered.position = co_await server.node().read_state(begin);
    }
    answered.reply = co_await service.finish_answer(method, begun, call);
    turn.reset();
    const std::size_t bytes = answered.reply.size();
    if (memory == nullptr || bytes <= net::HeldBytes::kFreeBytes) co_return answered;
    if (has_waited || memory->has_room(bytes, net::HeldBytes::Use::response)) {
      answered.room = net::HeldBytes::Part(*memory, bytes);
      co_return answered;
    }
    answered.reply = {};
    answered.room = co_await memory->reserve(bytes);
  }
}

}  // namespace coracle::raft::service_detail
