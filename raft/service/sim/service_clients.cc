#include <coracle/raft/service/sim/service_clients.h>

#include <algorithm>

#include <coracle/raft/client_service.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/no_encryption.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/typed/loss_watch.h>
#include <coracle/raft/service_client.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {

using namespace std::chrono_literals;

Task<> ServiceClients::run(sim::Clients clients) {
  if (!service_.draw) throw Mistake("the service has no random_request()");
  if (!history_.is_open())
    throw Mistake("the clients of a service cannot run after `expect linearizable` or `restore`");
  stopped_ = false;
  const auto pause = std::chrono::duration_cast<Duration>(1s * static_cast<double>(clients.count) /
                                                          clients.operations_per_second);
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (std::size_t number = 0; number < clients.count; ++number)
      group.spawn("client", &ServiceClients::run_client, this, number, pause);
    for (const SimulationPlan::RouteRequests& routes : plan_.routes)
      group.spawn("routes", &ServiceClients::use_routes, this, std::cref(routes), pause);
    if (service_.event == nullptr) co_return;
    group.spawn("events", &ServiceClients::follow_events, this, false);
    group.spawn("events", &ServiceClients::follow_events, this, true);
  });
}

// Of four clients, one runs several operations at once, one uses HTTP, one often gives up, and one
// lets its sessions expire. Tokens need more clients with HTTP.
Task<> ServiceClients::run_client(std::size_t number, Duration pause) {
  const std::size_t manner = number % 4;
  ClientOptions options;
  options.attempt_timeout = number % 2 == 0 ? 300ms : 100ms;
  options.limits.message_bytes_max = http_options().body_bytes_max;
  if (manner == 2) options.timeout = 150ms;
  if (manner == 3) options.session_idle_max = 300ms;
  std::vector<net::HostPort> servers = plan_.servers;
  std::ranges::rotate(servers, servers.begin() + static_cast<int>(number % servers.size()));
  std::list<NoEncryption> certificates;
  ClientsByCaller rpc;
  if (plan_.subjects.empty()) rpc.try_emplace("", servers, options);
  for (const std::string& subject : plan_.subjects) {
    options.encryption = &certificates.emplace_back(
        [this, &subject](std::uint16_t port) { subjects_[port] = subject; });
    rpc.try_emplace(subject, servers, options);
  }
  const bool uses_http = manner == 1 || has_only_tokens() || (manner == 0 && !plan_.tokens.empty());
  net::HttpClient http(http_options());
  const int at_once = manner == 0 ? 8 : 1;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (int each = 0; each < at_once; ++each) {
      group.spawn("operations", &ServiceClients::operate_until_stopped, this, std::ref(rpc),
                  uses_http ? &http : nullptr, pause * at_once);
    }
    co_return;
  });
}

// A request is drawn before the pause, so that the state has often changed when it arrives. Some
// commands with keys come again much later, when the servers may have restored snapshots.
Task<> ServiceClients::operate_until_stopped(ClientsByCaller& rpc, net::HttpClient* http,
                                             Duration pause) {
  while (!stopped_) {
    std::optional<Operation> drawn;
    if (rng().chance(0.5)) drawn = co_await draw();
    co_await rest(pause);
    if (!drawn) drawn = co_await draw();
    if (stopped_ || !drawn) continue;
    co_await operate(rpc, http, *drawn);
    if (http != nullptr && !stopped_ && !keyed_.empty() && rng().chance(0.2))
      co_await operate(rpc, http, keyed_[rng().below(keyed_.size())]);
  }
}

std::string ServiceClients::take_subject(std::uint16_t port) {
  const auto chosen = subjects_.extract(port);
  return chosen ? chosen.mapped() : plan_.subjects.front();
}

std::string ServiceClients::any_of(const std::vector<std::string>& texts) {
  return texts.empty() ? "" : texts[texts.size() == 1 ? 0 : rng().below(texts.size())];
}

Task<> ServiceClients::rest(Duration mean) const {
  const TimePoint end = deadline_after(now(), rng().between(mean / 2, mean + mean / 2));
  while (!stopped_ && now() < end) co_await sleep_until(std::min(end, now() + 1s));
}

// ---- Drawing requests ----

Task<> ServiceClients::with_state(std::string name,
                                  const std::function<void(const StateMachine&)>& use) {
  std::vector<const StateMachine*> idle;
  for (const auto& [server, machine] : machines_) {
    if (machine->idle() != nullptr) idle.push_back(machine->idle());
  }
  std::optional<Replica> empty;
  if (idle.empty()) empty.emplace(co_await Replica::open(service_));
  const CrashReport::Activity activity(name, CrashReport::kAllCommands);
  try {
    use(empty ? empty->machine() : *idle[rng().below(idle.size())]);
  } catch (const std::exception& thrown) {
    history_.note(name + " has thrown " + quote(thrown.what()));
  }
}

Task<std::optional<Operation>> ServiceClients::draw() {
  std::optional<Operation> drawn;
  const std::function use = [&](const StateMachine& machine) {
    const LossWatch watch;
    const ServiceRequest request = service_.draw(machine, rng());
    if (const std::string lost = watch.mistake("a request of random_request()"); !lost.empty())
      return history_.note(lost);
    const Method* const method = service_.find(*request.type);
    if (method == nullptr || method->kind == Method::Kind::timer) {
      return history_.note("random_request() has made a " +
                           std::string(request.type->shape().title) +
                           ", which is not a command or query of the service");
    }
    const Object read = object_in(request.packed, method->request);  // as a server will have it
    drawn = {.method = method,
             .request = Value(method->request, read.get()).packed(),
             .caller = plan_.subjects.empty() ? Caller::anonymous()
                                              : Caller::with_certificate(any_of(plan_.subjects)),
             .token = any_of(plan_.tokens)};
    if (service_.state != nullptr && method->kind == Method::Kind::command)
      history_.encoded(*method, drawn->request,
                       service_.command_for(*method, read.get(), drawn->caller));
  };
  co_await with_state("random_request()", use);
  co_return drawn;
}

Task<std::optional<SharedBytes>> ServiceClients::random_command(bool in_session) {
  constexpr int kDraws = 20;
  for (int each = 0; each < kDraws && service_.draw && !has_only_tokens(); ++each) {
    const std::optional<Operation> drawn = co_await draw();
    if (!drawn || drawn->method->kind != Method::Kind::command || drawn->method->is_internal)
      continue;
    if (!plan_.subjects.empty() && service_.allows &&
        !service_.allows(drawn->caller.to_string(), drawn->method->name))
      continue;
    try {
      const Object request = object_in(drawn->request, drawn->method->request);
      if (!is_permitted(*drawn->method, drawn->caller, request.get())) continue;
      SharedBytes command = service_.command_for(*drawn->method, request.get(), drawn->caller);
      if (in_session) history_.begin(*drawn);
      co_return command;
    } catch (const Refused& refusal) {
      static_cast<void>(refused(*drawn, refusal));
    }
  }
  co_return std::nullopt;
}

// ---- Sending them ----

Task<> ServiceClients::operate(ClientsByCaller& rpc, net::HttpClient* http, Operation operation) {
  const bool writes = operation.method->kind == Method::Kind::command;
  const std::optional<std::string> json = http == nullptr ? std::nullopt : json_of(operation);
  if (!json && has_only_tokens()) co_return;
  if (json && writes && operation.key.empty()) {
    operation.key = std::string(kSimulatedKey) + std::to_string(keyed_.size());
    keyed_.push_back(operation);
  }
  const std::string name = name_of(*operation.method, operation.request);
  const CrashReport::Activity activity(name);
  const TimePoint began = now();
  const std::size_t number = history_.begin(operation);
  auto calling = json ? call_by_http(*http, number, *json)
                      : call_by_rpc(rpc.at(operation.caller.subject().value_or("")), number);
  const std::optional<Answer> answer = co_await std::move(calling);
  if (answer) history_.answered(number, answer->reply, answer->read);
  if (on_write_ && writes)
    on_write_(name, answer ? std::optional(answer->reply) : std::nullopt, now() - began);
}

Task<std::optional<ServiceClients::Answer>> ServiceClients::call_by_rpc(Client& client,
                                                                        std::size_t number) {
  const Operation operation = history_.operation(number);
  const Method& method = *operation.method;
  WatchPosition position;
  WatchPosition* const read = method.kind == Method::Kind::query ? &position : nullptr;
  try {
    const SharedBytes reply = co_await call_packed(client, method, operation.request, read);
    Answer answer{.reply = text_of(reply, method.reply)};
    if (read != nullptr) answer.read = position.index;
    co_return answer;
  } catch (const Refused& refusal) {
    const Answer answer = refused(operation, refusal);
    if (read == nullptr || !method.permits) co_return answer;  // the model does not ask the rule
  } catch (const OutcomeUnknown&) {  // NOLINT(bugprone-empty-catch): it stays open
  } catch (const TimedOut&) {
    history_.failed(number);
  } catch (const net::RpcError& error) {
    const net::RpcFault& fault = error.fault();
    if (fault.code == kDiskFull || fault.code == kForbidden) history_.failed(number);
    // Any other code is from the service's own middleware.
    if (fault.code == kBadCommand || fault.code == net::kTooLarge)
      note_limit(method, fault.text, fault.code == kBadCommand);
  }
  co_return std::nullopt;
}

void ServiceClients::note_limit(const Method& method, std::string_view error,
                                bool is_command_too_large) {
  history_.note(fmt::format("{} has failed: {}; see {}", method.name, quote(error),
                            is_command_too_large ? "command_bytes_max, in configure()"
                                                 : "raise_message_limit(), in on_start()"));
}

ServiceClients::Answer ServiceClients::refused(const Operation& operation, const Refused& refusal) {
  if (refusal.code() == kThrew) {
    history_.note((operation.method->kind == Method::Kind::query ? "the query " : "the command ") +
                  name_of(*operation.method, operation.request) + " has thrown " +
                  quote(refusal.message()));
  }
  return {.reply = text_of(refusal)};
}

}  // namespace coracle::raft::service_detail
