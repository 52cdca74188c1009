#include <coracle/raft/sim/script/scenario_run.h>

#include <algorithm>

#include <coracle/runtime/error.h>

namespace coracle::raft::sim {

void ScenarioRun::begin(ClusterSetup setup) {
  setup.workload = dynamic_cast<StoreWorkload*>(workload_);
  if (uses_service_) setup.service = dynamic_cast<HostedService*>(workload_);
  cluster_ = std::make_unique<RaftCluster>(setup);
  cluster_->observe(this);
  if (when_begun_) when_begun_(*cluster_);
}

void ScenarioRun::end() { cluster_.reset(); }

// ---- Clients ----

coracle::sim::Host& ScenarioRun::clients_host() {
  demand(workload_ != nullptr, "this program offers no clients for scripts");
  if (clients_ == nullptr) {
    clients_ = &cluster_->world().add_host("clients");
    clients_->options().log_level = LogLevel::error;
  }
  demand(!clients_->running(), "the clients have not finished yet");
  return *clients_;
}

void ScenarioRun::run_clients(const Clients& clients) {
  clients_host().start(
      [this, clients] { return workload_->run(clients, cluster_->addresses(cluster_->ids())); });
}

void ScenarioRun::stop_clients() {
  demand(workload_ != nullptr && clients_ != nullptr, "there are no clients");
  workload_->stop();
}

void ScenarioRun::finish_clients(const std::vector<ServerId>& through) {
  coracle::sim::Host& host = clients_host();
  if (HostedService* const service = cluster_->service()) service->settle(through);
  host.start([this, through] { return workload_->finish(cluster_->addresses(through)); });
}

void ScenarioRun::cut_clients(const std::vector<ServerId>& servers, bool cut) {
  demand(clients_ != nullptr, "there are no clients");
  net::sim::Network& network = cluster_->network();
  for (const ServerId id : servers) {
    coracle::sim::Host& server = cluster_->host(id);
    if (cut) {
      network.partition({&server}, {clients_});
    } else {
      network.mend(server, *clients_);
      network.mend(*clients_, server);
    }
  }
}

std::string ScenarioRun::clients_state() const {
  if (clients_ == nullptr) return "there are no clients";
  if (clients_->running()) return "clients are still waiting for answers";
  return clients_->failure() == nullptr
             ? ""
             : "a client failed: " + describe_exception(clients_->failure());
}

std::string ScenarioRun::verdict() const {
  demand(workload_ != nullptr && clients_ != nullptr, "there are no clients");
  std::string verdict = workload_->verdict();  // which explains a difference better
  for (const auto& [when, server, event] : cluster_->events()) {
    const bool is_alarm =
        event.kind == EventKind::results_differ || event.kind == EventKind::states_differ;
    if (is_alarm && verdict.empty()) verdict = cluster_->name(server) + " reports " + format(event);
  }
  return verdict;
}

void ScenarioRun::operate(std::function<Task<>(Client& client)> operation) {
  std::vector<net::HostPort> servers;
  for (const auto& [id, address] : cluster_->addresses(cluster_->ids())) servers.push_back(address);
  const std::string name = "operator-" + std::to_string(operators_.size() + 1);
  coracle::sim::Host& host = *operators_.emplace_back(&cluster_->world().add_host(name));
  host.options().log_level = LogLevel::error;
  host.start([servers, operation = std::move(operation)]() -> Task<> {
    ClientOptions patient;
    patient.timeout = std::chrono::hours(1);
    Client client(servers, patient);
    co_await operation(client);
  });
}

std::string ScenarioRun::operator_state() const {
  if (operators_.empty()) return "there is no operator";
  for (const coracle::sim::Host* const host : operators_) {
    if (host->running()) return host->name() + " still waits";
    if (host->failure() != nullptr) {
      return host->name() + " failed: " + describe_exception(host->failure());
    }
  }
  return "";
}

bool ScenarioRun::operators_are_idle() const {
  return std::ranges::none_of(operators_, [](const auto* host) { return host->running(); });
}

void ScenarioRun::set_strangers(bool on) {
  if (!on && !strangers_) return;
  if (!strangers_) strangers_.emplace(*cluster_);
  on ? strangers_->start() : strangers_->stop();
}

// ---- What happened ----

void ScenarioRun::begin_line() {
  last_before_line_ = 0;
  if (!begun()) return;
  for (const ServerId id : cluster_->ids()) {
    if (cluster_->is_up(id))
      last_before_line_ = std::max(last_before_line_, cluster_->state(id).log().last().index);
  }
}

LogIndex ScenarioRun::goal_for(LogIndex index) const {
  return cluster_->service() == nullptr || last_before_line_ == 0
             ? index
             : std::min(index, last_before_line_);
}

void ScenarioRun::mark() {
  marked_at_ = cluster_->now();
  marked_events_ = cluster_->events().size();
  marked_messages_ = messages_.size();
}

std::span<const EventRecord> ScenarioRun::events() const {
  return std::span(cluster_->events()).subspan(marked_events_);
}

std::span<const MessageRecord> ScenarioRun::messages() const {
  return std::span(messages_).subspan(marked_messages_);
}

void ScenarioRun::event(const EventRecord& happened) {
  if (audience_ != nullptr) audience_->event(happened);
}

void ScenarioRun::asked(ServerId server, const ClientRequest& request) {
  if (audience_ != nullptr) audience_->asked(server, request);
}

void ScenarioRun::answered(ServerId server, const ClientRequest& request,
                           const ClientAnswer& answer) {
  if (audience_ != nullptr) audience_->answered(server, request, answer);
}

void ScenarioRun::commits(ServerId server, LogIndex first, LogIndex last) {
  if (audience_ != nullptr) audience_->commits(server, first, last);
}

void ScenarioRun::hear(MessageRecord::Where where, const Message& message) {
  if (keeps_messages_) messages_.push_back({cluster_->now(), where, message});
  if (audience_ == nullptr) return;
  switch (where) {
    case MessageRecord::Where::sent: return audience_->sends(message);
    case MessageRecord::Where::received: return audience_->receives(message);
    case MessageRecord::Where::lost: return audience_->loses(message);
  }
}

}  // namespace coracle::raft::sim
