#include <coracle/raft/service/sim/service_load.h>

#include <algorithm>
#include <utility>

#include <coracle/net/json.h>
#include <coracle/raft/client_service.h>
#include <coracle/raft/log/little_endian.h>
#include <coracle/raft/service/sim/report.h>

namespace coracle::service_detail {
namespace {

using raft::SharedBytes;

constexpr char kServiceMark = '\xff';
constexpr std::size_t kMarkedBytes = 1 + sizeof(std::uint64_t);  // then comes the command

bool is_marked(const raft::Command& command) {
  if (command.timer) return command.timer->starts_with(kServiceMark);
  return command.data.size() >= kMarkedBytes &&
         static_cast<char>(command.data.front()) == kServiceMark;
}

std::size_t operation_in(const raft::Command& command) {
  return raft::ValueReader(command.data.subspan(1)).number<std::uint64_t>();
}

struct HistoryLine {
  raft::LogIndex entry = 0;
  std::chrono::milliseconds steady_ms{};
  std::string command;
  std::string reply;
  std::string effects;
};
CORACLE_FIELDS(HistoryLine, entry, steady_ms, command, reply, effects)

}  // namespace

// The service in one process.
class ServiceLoad::Server {
 public:
  Server(ServiceLoad& load, raft::Node& node, const raft::ReplicatedMap& store, net::RpcServer& rpc)
      : map(&store), load_(load), clients_(node) {
    load_.servers_.push_back(this);
    clients_.add_to(rpc);
    rpc.handle("propose", [this](SharedBytes command, raft::SessionCommand once) {
      return clients_.propose(std::move(command), once);
    });
    rpc.handle("propose_once", [&node](SharedBytes command, std::string key) {
      return node.propose_once(std::move(command), raft::IdempotencyKey(std::move(key)));
    });
    rpc.handle("query", [this, &node](std::optional<std::size_t> operation) {
      return query(node, operation);
    });
  }
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;
  ~Server() { std::erase(load_.servers_, this); }

  Task<> apply(const std::vector<const raft::Command*>& commands) {
    co_await begin_at(load_.position_at(commands.front()->index - 1));
    std::vector<Logged> batch;
    batch.reserve(commands.size());
    for (const raft::Command* command : commands)
      batch.push_back(load_.logged(*command, replica_->machine().newest_behaviour()));
    std::vector<Done> done = co_await replica_->apply(batch);
    for (std::size_t at = 0; at < batch.size(); ++at) {
      batch[at].done = std::move(done[at]);
      load_.record(position_++, *commands[at], std::move(batch[at]));
    }
    is_busy_ = false;
  }

  [[nodiscard]] const raft::StateMachine* idle_machine() const {
    return replica_ && !is_busy_ ? &replica_->machine() : nullptr;
  }

  const raft::ReplicatedMap* const map;

 private:
  // Without an operation, it only brings the replica up to date.
  Task<std::pair<std::size_t, std::string>> query(raft::Node& node,
                                                  std::optional<std::size_t> operation) {
    std::pair<std::size_t, std::string> answer;
    try {
      co_await clients_.read_state([&]() -> Task<> {
        answer.first = load_.position_at(node.state().applied_index());
        co_await begin_at(answer.first);
        if (operation) {
          const Operation asked = load_.run_.operations[*operation];
          answer.second = co_await replica_->answer(*asked.method, asked.request);
        }
        is_busy_ = false;
      });
    } catch (const Mistake& mistake) {
      load_.note(mistake.what());
    }
    co_return answer;
  }

  // If the node has restored a snapshot or a database, the replica restores the service's snapshot
  // from then. A replica that was interrupted is replaced.
  Task<> begin_at(std::size_t position) {
    if (std::exchange(is_busy_, true) || !replica_ || position < position_) {
      replica_.emplace(co_await Replica::open(load_.service_));
      position_ = 0;
    }
    const std::vector<Logged>& log = load_.run_.log;  // which grows during each wait
    std::size_t saved = position;
    while (saved > position_ && !log[saved - 1].done.state) --saved;
    if (saved > position_) {
      const SavedState state = *log[saved - 1].done.state;
      co_await replica_->restore(state);
    }
    const std::vector<Logged> rest(log.begin() + static_cast<std::ptrdiff_t>(saved),
                                   log.begin() + static_cast<std::ptrdiff_t>(position));
    if (!rest.empty()) co_await replica_->apply(rest);
    position_ = position;
  }

  ServiceLoad& load_;
  raft::ClientService clients_;
  std::optional<Replica> replica_;
  std::size_t position_ = 0;
  bool is_busy_ = false;
};

std::shared_ptr<void> ServiceLoad::serve(raft::Node& node, const raft::ReplicatedMap& map,
                                         net::RpcServer& server) {
  return std::make_shared<Server>(*this, node, map, server);
}

Task<> ServiceLoad::applied(const raft::ReplicatedMap& map, std::span<const raft::Command> commands,
                            std::span<SharedBytes> results) {
  std::vector<const raft::Command*> own;
  for (const raft::Command& command : commands) {
    if (is_marked(command)) own.push_back(&command);
  }
  Server& server = **std::ranges::find(servers_, &map, &Server::map);
  try {
    if (!own.empty() && !verdict_ && mistake_.empty()) co_await server.apply(own);
  } catch (const Mistake& mistake) {
    note(mistake.what());
  }
  for (const raft::Command* command : own) {
    *command->effects = {};
    const std::size_t position = position_at(command->index);
    const raft::LogPosition at{.term = command->term, .index = command->index};
    if (position == 0) continue;
    const Logged& first = run_.log[position - 1];
    if (first.at != at || first.fencing_token != command->fencing_token) continue;
    results[static_cast<std::size_t>(command - commands.data())] = first.done.result;
    command->effects->timers = first.done.effects.timers;
    for (auto& timer : command->effects->timers) timer.key.insert(0, 1, kServiceMark);
  }
}

std::size_t ServiceLoad::position_at(raft::LogIndex index) const {
  const auto is_included = [index](const Logged& each) { return each.at.index <= index; };
  return static_cast<std::size_t>(std::ranges::partition_point(run_.log, is_included) -
                                  run_.log.begin());
}

// While a script upgrades the cluster, the service runs by its previous version.
Logged ServiceLoad::logged(const raft::Command& command, std::uint64_t newest) const {
  const bool is_upgraded = command.cluster_version == raft::kNewestRelease;
  Logged entry{.at = {.term = command.term, .index = command.index},
               .log_time = command.log_time,
               .steady_time = command.steady_time,
               .behaviour = is_upgraded || newest == 1 ? newest : newest - 1,
               .fencing_token = command.fencing_token,
               .data = SharedBytes(command.data.subspan(command.timer ? 0 : kMarkedBytes))};
  if (command.timer) {
    name_timer(service_, command.timer->substr(1), entry);
  } else {
    const Operation& operation = run_.operations.at(operation_in(command));
    entry.method = operation.method->name;
    entry.text = text_of(*operation.method, operation.request);
  }
  return entry;
}

void ServiceLoad::record(std::size_t place, const raft::Command& command, Logged entry) {
  if (verdict_ || !mistake_.empty()) return;
  if (place == run_.log.size()) {
    run_.log.push_back(std::move(entry));
    if (!command.timer) run_.operations[operation_in(command)].positions.push_back(place + 1);
  } else if (Done& first = run_.log[place].done; !first.agrees_with(entry.done)) {
    run_.dissent.try_emplace(place, std::move(entry.done));
  } else if (!first.state) {
    first.state = std::move(entry.done.state);
  }
}

// Nothing is applied from now on, so no later answer means anything.
void ServiceLoad::note(const std::string& mistake) {
  if (mistake_.empty()) mistake_ = mistake + latest_of(service_, run_.log);
}

SharedBytes ServiceLoad::marked(std::size_t operation, const SharedBytes& command) {
  raft::ValueWriter out;
  out.number(static_cast<std::uint8_t>(kServiceMark));
  out.number(std::uint64_t{operation});
  out.bytes(command);
  return out.take();
}

const raft::StateMachine* ServiceLoad::any_machine() const {
  std::vector<const raft::StateMachine*> idle;
  for (const Server* server : servers_) {
    if (const auto* machine = server->idle_machine()) idle.push_back(machine);
  }
  return idle.empty() ? nullptr : idle[rng().below(idle.size())];
}

std::string ServiceLoad::describe_command(std::span<const std::byte> command) const {
  const raft::Command whole{.data = command};
  if (!is_marked(whole)) return {};
  const Operation& operation = run_.operations.at(operation_in(whole));
  return text_of(*operation.method, operation.request);
}

std::string ServiceLoad::describe_state(const raft::ReplicatedMap& map) const {
  const auto server = std::ranges::find(servers_, &map, &Server::map);
  if (initial_ == nullptr && run_.operations.empty()) return {};
  const raft::StateMachine* const machine =
      server == servers_.end() ? nullptr : (*server)->idle_machine();
  const std::string text = machine == nullptr ? "" : summary_of(service_, *machine);
  return text.empty() ? "..." : text;
}

std::string ServiceLoad::history_lines() const {
  std::string lines;
  for (const Logged& each : log()) {
    const auto since_first = std::chrono::floor<std::chrono::milliseconds>(
        each.steady_time - run_.log.front().steady_time);
    lines += net::print_json(HistoryLine{each.at.index, since_first, each.text,
                                         text_of_result(service_, each, each.done.result),
                                         text_of(service_, each.done.effects)}) +
             "\n";
  }
  return lines;
}

// The model comes first: what has ended the run may follow from an earlier mistake.
std::string ServiceLoad::verdict() const {
  if (verdict_) return *verdict_;
  judged_ = run_;
  const std::string thrown = !mistake_.empty() ? mistake_ : mistake_found_by([this] {
    return fire_remaining_timers(service_, judged_.log);
  });
  verdict_ = mistake_found_by([this] { return judge(service_, judged_); });
  if (verdict_->empty()) verdict_ = thrown;
  if (!verdict_->empty()) verdict_->insert(0, kMistakeMark);
  return *verdict_;
}

}  // namespace coracle::service_detail
