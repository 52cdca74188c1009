// The clients of a service in the simulator.
#include <algorithm>

#include <coracle/raft/client_service.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/sim/service_load.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>

namespace coracle::service_detail {
namespace {

using namespace std::chrono_literals;
using QueryAnswer = std::pair<std::size_t, std::string>;

}  // namespace

Task<> ServiceLoad::run(raft::sim::Clients clients, Servers servers) {
  if (!service_.draw) throw Mistake("the service has no random_request()");
  if (verdict_) throw Mistake("the clients of a service cannot run after `expect linearizable`");
  stopped_ = false;
  const Replica initial = co_await Replica::open(service_);
  initial_ = &initial.machine();
  std::vector<net::HostPort> addresses;
  for (const auto& [id, address] : servers) addresses.push_back(address);
  const auto pause = std::chrono::duration_cast<Duration>(1s * static_cast<double>(clients.count) /
                                                          clients.operations_per_second);
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (std::size_t number = 0; number < clients.count; ++number) {
      group.spawn("client", &ServiceLoad::run_client, this, number, addresses, pause);
      std::ranges::rotate(addresses, addresses.begin() + 1);
    }
    co_return;
  });
}

// Of four clients, one runs several operations at once, one has idempotency keys instead of a
// session, one often gives up, and one lets its sessions expire.
Task<> ServiceLoad::run_client(std::size_t number, std::vector<net::HostPort> servers,
                               Duration pause) {
  const std::size_t manner = number % 4;
  raft::ClientOptions options;
  options.attempt_timeout = number % 2 == 0 ? 300ms : 100ms;
  if (manner == 2) options.timeout = 150ms;
  if (manner == 3) options.session_idle_max = 300ms;
  raft::Client client(servers, options);
  const int at_once = manner == 0 ? 8 : 1;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (int each = 0; each < at_once; ++each) {
      group.spawn("operations", &ServiceLoad::operate_until_stopped, this, std::ref(client),
                  manner == 1, pause * at_once);
    }
    co_return;
  });
}

// A request is drawn before the pause, so that the state has often changed when it arrives.
Task<> ServiceLoad::operate_until_stopped(raft::Client& client, bool uses_keys, Duration pause) {
  while (!stopped_ && mistake_.empty()) {
    std::optional<Operation> drawn;
    if (rng().chance(0.5)) drawn = draw();
    const TimePoint next = deadline_after(now(), rng().between(pause / 2, pause + pause / 2));
    while (!stopped_ && now() < next) co_await sleep_until(std::min(next, now() + 1s));
    if (stopped_) break;
    if (!drawn) drawn = draw();
    if (!drawn) continue;
    drawn->seen_before = seen_;
    run_.operations.push_back(*std::move(drawn));
    co_await operate(client, uses_keys, run_.operations.size() - 1);
  }
}

std::optional<Operation> ServiceLoad::draw() try {
  const raft::StateMachine* const machine = any_machine();
  const raft::ServiceRequest request =
      service_.draw(machine != nullptr ? *machine : *initial_, rng());
  const Method* const method = service_.find(*request.type);
  if (method != nullptr && method->kind != Method::Kind::timer)
    return Operation{.method = method, .request = request.packed};
  note("random_request() has made a " + std::string(request.type->shape().title) +
       ", which is not a command or query of the service");
  return std::nullopt;
} catch (const std::exception& thrown) {
  note("random_request() has thrown " + quote(thrown.what()));
  return std::nullopt;
}

Task<> ServiceLoad::operate(raft::Client& client, bool uses_keys, std::size_t operation) {
  const TimePoint began = now();
  try {
    std::string reply = co_await reply_to(client, uses_keys, operation);
    if (!mistake_.empty()) co_return;
    Operation& ended = run_.operations[operation];
    ended.reply = std::move(reply);
    if (!ended.positions.empty()) seen_ = std::max(seen_, ended.positions.front());
  } catch (const raft::Refused& refused) {  // before it was sent
    if (refused.code() == kThrew) note("encoding a command has thrown " + quote(refused.message()));
  } catch (const raft::OutcomeUnknown&) {  // NOLINT(bugprone-empty-catch): it stays open
  } catch (const TimedOut&) {
    run_.operations[operation].has_failed = !uses_keys;
  } catch (const net::RpcError& refusal) {
    if (refusal.fault().code != raft::kDiskFull)
      note("the simulator's servers have the default limits: " + refusal.fault().text);
    run_.operations[operation].has_failed = true;
  }
  const Operation& ended = run_.operations[operation];
  if (on_write && ended.method->kind == Method::Kind::command)
    on_write(marked(operation, {}), ended.reply, now() - began);
}

Task<std::string> ServiceLoad::reply_to(raft::Client& client, bool uses_keys,
                                        std::size_t operation) {
  const Method& method = *run_.operations[operation].method;
  if (method.kind == Method::Kind::query) {
    const QueryAnswer answer = co_await client.read<QueryAnswer>("query", operation);
    run_.operations[operation].positions.push_back(answer.first);
    co_return answer.second;
  }
  const Object request = object_in(run_.operations[operation].request, method.request);
  const raft::SharedBytes command = marked(operation, command_for(method, request.get()));
  raft::SharedBytes result;
  if (uses_keys) {  // read() repeats a call whatever has become of it, as a client of HTTP would
    result =
        co_await client.read<raft::SharedBytes>("propose_once", command, std::to_string(operation));
  } else {
    result = co_await client.write<raft::SharedBytes>("propose", command);
  }
  co_return text_of_result(service_, {.method = method.name}, result);
}

Task<> ServiceLoad::finish(Servers servers) {
  for (const auto& [id, address] : servers) {
    raft::Client client({address});
    const QueryAnswer answer = co_await client.read<QueryAnswer>("query");
    if (answer.first < seen_)
      note("server " + std::to_string(id) + " lacks commands that were acknowledged");
  }
}

}  // namespace coracle::service_detail
