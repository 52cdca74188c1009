#include <coracle/raft/service/demo/demo_console.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <vector>

#include <coracle/net/rpc_client.h>
#include <coracle/raft/client.h>
#include <coracle/raft/local_cluster.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/demo/demo_trials.h>
#include <coracle/raft/service/demo/pipe_lines.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

constexpr Duration kLeaderTimeout = std::chrono::seconds(10);
constexpr Duration kTasksTimeout = std::chrono::seconds(2);
constexpr Duration kDelayMax = std::chrono::seconds(10);
constexpr int kHeartbeatsPerTimeout = 3;
constexpr std::uint64_t kTrialsMax = 10'000;
constexpr Duration kOperatorTimeout = std::chrono::seconds(10);
constexpr Duration kMajorityTimeout = std::chrono::seconds(2);  // enough for a restart

// Thrown for an invalid argument. The console then prints the command's usage.
struct Misused {};

std::vector<std::string_view> split(std::string_view line) {
  constexpr std::string_view kBlanks = " \t\r";
  std::vector<std::string_view> words;
  for (std::size_t at = line.find_first_not_of(kBlanks); at != std::string_view::npos;
       at = line.find_first_not_of(kBlanks, at)) {
    const std::size_t end = std::min(line.find_first_of(kBlanks, at), line.size());
    words.push_back(line.substr(at, end - at));
    at = end;
  }
  return words;
}

std::uint64_t number_of(std::string_view word) {
  std::uint64_t number = 0;
  const char* const end = word.data() + word.size();
  const auto [stop, error] = std::from_chars(word.data(), end, number);
  if (error != std::errc() || stop != end || number == 0) throw Misused();
  return number;
}

Task<> await_majority(LiveView& view) {
  while (!view.can_replace(kNobody)) co_await view.changed();
}

}  // namespace

struct DemoConsole::Command {
  std::string_view name;
  std::string_view arguments;  // as the user types them; those in [] are optional
  std::string_view about;
  Task<> (DemoConsole::*carry_out)(Arguments);
  const DemoCommand* own = nullptr;  // of the service, instead

  [[nodiscard]] std::string usage() const {
    return fmt::format("{}{}{}", name, arguments.empty() ? "" : " ", arguments);
  }
  [[nodiscard]] bool takes(std::size_t count) const {
    const std::vector<std::string_view> all = split(arguments);
    const auto optional = std::ranges::count(arguments, '[');
    return (count <= all.size() || arguments.ends_with("...]")) &&
           count + static_cast<std::size_t>(optional) >= all.size();
  }
};

DemoConsole::DemoConsole(const Definition& service, DemoCluster& cluster, DemoLog& log,
                         TaskGroup& group, std::function<void(std::string_view line)> answer)
    : service_(service), cluster_(cluster), log_(log), group_(group), answer_(std::move(answer)) {}

void DemoConsole::show(const DemoServer& server, std::string_view note) const {
  answer_(fmt::format("{}{}{}", server.describe(), note.empty() ? "" : " ", note));
}

void DemoConsole::start_all() {
  for (const auto& server : cluster_.servers()) server->start(group_);
}

Task<> DemoConsole::read_commands() {
  PipeLines input(PipeReader::standard_input());
  while (!quit_) {
    const std::optional<std::string> line = co_await input.read_line();
    if (!line || !co_await execute(*line)) co_return;
  }
}

Task<bool> DemoConsole::execute(std::string_view line) {
  const std::vector<std::string_view> words = split(line);
  if (words.empty() || words[0].starts_with('#')) co_return true;
  const std::vector<Command> all = commands(service_);
  const auto command = std::ranges::find(all, words[0], &Command::name);
  if (command == all.end()) {
    answer_(fmt::format("no such command: {} (help lists them)", words[0]));
    co_return true;
  }
  const Arguments arguments = Arguments(words).subspan(1);
  try {
    if (!command->takes(arguments.size())) throw Misused();
    Task<> carried_out = command->own != nullptr ? run_own(*command->own, arguments)
                                                 : (this->*command->carry_out)(arguments);
    co_await std::move(carried_out);
  } catch (const Misused&) {
    answer_("usage: " + command->usage());
  }
  co_return !quit_;
}

DemoServer* DemoConsole::find(std::uint64_t number) const {
  DemoServer* server = cluster_.find(number);
  if (server == nullptr) {
    answer_(fmt::format("no server {}: choose 1 to {}", number, cluster_.servers().size()));
  }
  return server;
}

Task<DemoServer*> DemoConsole::find_or_leader(std::string_view which) {
  if (which != "leader") co_return find(number_of(which));
  // Right after an election, some servers still name the previous leader.
  constexpr Duration kUntilAllAgree = std::chrono::seconds(1);
  const std::optional<LeaderView> leader = co_await cluster_.wait_leader(kUntilAllAgree);
  if (leader) co_return find(leader->leader);
  answer_("leader=none (wait-leader waits for one)");
  co_return nullptr;
}

// ---- What each command does ----

Task<> DemoConsole::show_status(Arguments /*none*/) {
  const auto answers = co_await cluster_.ask_all();
  for (std::size_t at = 0; at < answers.size(); ++at) {
    const auto& status = answers[at];
    show(*cluster_.servers()[at], status ? describe(*status) : "role=unknown term=? leader=?");
  }
}

Task<> DemoConsole::wait_leader(Arguments timeout) {
  const std::optional<Duration> span =
      timeout.empty() ? kLeaderTimeout : parse_duration(timeout[0]);
  if (!span) throw Misused();
  const TimePoint begun = now();
  const auto view = co_await cluster_.wait_leader(*span);
  const auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(now() - begun);
  if (view) {
    answer_(fmt::format("leader={} term={} after={}ms", view->leader, view->term, waited.count()));
  } else {
    answer_(fmt::format("leader=none after={}ms", waited.count()));
  }
}

Task<> DemoConsole::kill(Arguments which) {
  DemoServer* server = co_await find_or_leader(which[0]);
  if (server == nullptr) co_return;
  if (server->state() == DemoServer::State::down) {
    show(*server, "(already down)");
    co_return;
  }
  co_await server->kill();
  show(*server);
}

Task<> DemoConsole::stop(Arguments which) {
  DemoServer* server = co_await find_or_leader(which[0]);
  if (server == nullptr) co_return;
  if (server->state() != DemoServer::State::up) {
    show(*server, "(only a server that is up can be stopped)");
    co_return;
  }
  co_await server->stop();
  show(*server);
}

// ---- Members ----

template <class Act>
Task<bool> DemoConsole::operate(Act act) {
  ClientOptions options;
  options.timeout = kOperatorTimeout;
  Client client(cluster_.addresses(), options);
  try {
    co_await act(client);
    co_return true;
  } catch (const Error& error) {
    answer_(error.what());
  }
  co_return false;
}

Task<> DemoConsole::add(Arguments /*none*/) {
  if (cluster_.servers().size() == 1) {
    DemoServer& only = *cluster_.servers().front();
    answer_("node=1 restarts first: with its first command, it could bootstrap a second cluster");
    if (only.state() == DemoServer::State::down) cluster_.start(only, group_);
    if (only.state() == DemoServer::State::paused) cluster_.resume(only, group_);
    co_await cluster_.prepare_growth();
    if (only.state() == DemoServer::State::down) cluster_.start(only, group_);
  }
  const bool has_majority = co_await try_for(kMajorityTimeout, await_majority(cluster_.view()));
  if (!has_majority)
    co_return answer_("no server is added: that needs a connected majority with working disks");
  DemoServer& server = cluster_.prepare_server();
  server.start(group_);
  const std::string address = server.address().to_string();
  show(server, fmt::format("address={} (new, and waits to be added)", address));
  const auto act = [&](Client& client) { return client.add_server(server.id(), address); };
  const bool added = co_await operate(act);
  if (added) answer_(fmt::format("node={} is a member and votes", server.id()));
  if (added || !cluster_.view().drop_unless_member(server.id())) co_return;
  if (server.state() != DemoServer::State::down) co_await server.kill();
  show(server, "(not added)");
}

Task<> DemoConsole::remove(Arguments which) {
  DemoServer* server = co_await find_or_leader(which[0]);
  if (server == nullptr) co_return;
  const auto act = [&](Client& client) { return client.remove_server(server->id()); };
  const bool removed = co_await operate(act);
  if (removed) answer_(fmt::format("node={} is no longer a member", server->id()));
}

Task<> DemoConsole::transfer(Arguments number) {
  const std::uint64_t to = number.empty() ? kNobody : number_of(number[0]);
  if (to != kNobody && find(to) == nullptr) co_return;
  const auto act = [this, to](Client& client) -> Task<> {
    const ServerId leader = co_await client.transfer_leadership(to);
    answer_(fmt::format("leader={}", leader));
  };
  co_await operate(act);
}

Task<> DemoConsole::start(Arguments number) {
  DemoServer* server = find(number_of(number[0]));
  if (server == nullptr) co_return;
  if (server->state() != DemoServer::State::down) {
    show(*server, "(already running)");
    co_return;
  }
  cluster_.start(*server, group_);
  show(*server);
}

Task<> DemoConsole::pause(Arguments which) {
  DemoServer* server = co_await find_or_leader(which[0]);
  if (server == nullptr) co_return;
  if (server->state() != DemoServer::State::up) {
    show(*server, "(only a server that is up can be paused)");
    co_return;
  }
  server->pause();
  show(*server);
}

Task<> DemoConsole::resume(Arguments number) {
  DemoServer* server = find(number_of(number[0]));
  if (server == nullptr) co_return;
  if (server->state() != DemoServer::State::paused) {
    show(*server, "(only a paused server can be resumed)");
    co_return;
  }
  cluster_.resume(*server, group_);
  show(*server);
}

// ---- Disks and state machines ----

Task<> DemoConsole::stall_disk(Arguments which) { return stall(which[0], true, std::nullopt); }

Task<> DemoConsole::stall_apply(Arguments which) { return stall(which[0], std::nullopt, true); }

Task<> DemoConsole::unstall(Arguments which) { return stall(which[0], false, false); }

Task<> DemoConsole::stall(std::string_view which, std::optional<bool> disk,
                          std::optional<bool> apply) {
  DemoServer* server = co_await find_or_leader(which);
  if (server == nullptr) co_return;
  if (server->state() != DemoServer::State::up) {
    show(*server, "(only a server that is up can answer)");
    co_return;
  }
  try {
    net::RpcClientOptions options;
    options.connect_timeout = options.call_timeout = kTasksTimeout;
    net::RpcClient client = co_await net::RpcClient::connect(server->address(), options);
    co_await client.call<void>("stall", disk, apply);
  } catch (const Error& error) {
    answer_(fmt::format("node={} does not answer: {}", server->id(), error.what()));
    co_return;
  }
  const bool ends = disk == false;
  const std::string_view part = disk ? "disk" : "apply()";
  show(*server, ends ? "stalled=nothing" : disk ? "stalled=disk" : "stalled=apply");
  cluster_.view().note(
      "fault", server->id(),
      ends ? fmt::format("The disk and apply() of server {} work again.", server->id())
           : fmt::format("The {} of server {} stalls.", part, server->id()));
}

// ---- Links and timeouts ----

Task<> DemoConsole::set_link(Arguments ends, LinkFault fault, std::string state) {
  std::vector<std::uint64_t> ids;
  for (const std::string_view end : ends.first(2)) {
    const DemoServer* server = co_await find_or_leader(end);
    if (server == nullptr) co_return;
    ids.push_back(server->id());
  }
  if (ids[0] == ids[1]) co_return answer_("a link has two different ends");
  co_await cluster_.break_link(ids[0], ids[1], fault);
  answer_(fmt::format("link={}-{} state={}", ids[0], ids[1], state));
}

Task<> DemoConsole::cut(Arguments two_servers) {
  return set_link(two_servers, {.cut = true}, "cut");
}

Task<> DemoConsole::slow(Arguments two_servers_and_delay) {
  const std::optional<Duration> delay = parse_duration(two_servers_and_delay[2]);
  if (!delay || *delay > kDelayMax) throw Misused();
  return set_link(two_servers_and_delay, {.delay = *delay}, "slow delay=" + print_duration(*delay));
}

Task<> DemoConsole::heal(Arguments two_servers_or_none) {
  if (two_servers_or_none.size() == 1) throw Misused();
  if (!two_servers_or_none.empty()) co_return co_await set_link(two_servers_or_none, {}, "open");
  co_await cluster_.mend_links();
  answer_("all links work");
}

Task<> DemoConsole::set_timing(Arguments election_timeout) {
  const std::optional<DurationRange> range = parse_duration_range(election_timeout[0]);
  if (!range) throw Misused();
  const Duration heartbeat = range->shortest / kHeartbeatsPerTimeout;
  Options options;
  options.timing = {heartbeat, range->shortest, range->longest};
  const std::string fault = validate(options);
  if (!fault.empty()) co_return answer_(fault);
  co_await cluster_.restart_with(options.timing, group_);
  answer_("restarted with " + to_string(options.timing));
}

Task<> DemoConsole::run_trials(Arguments count) {
  if (count[0] == "stop") {
    const bool runs = cluster_.trials().runs;
    co_await cluster_.trials().end("they were stopped");
    co_return answer_(runs ? "the trials are stopped" : "no trials are running");
  }
  const std::uint64_t trials = number_of(count[0]);
  if (trials > kTrialsMax) throw Misused();
  const std::string result = co_await silence_leaders(cluster_, trials);
  answer_(result);
}

Task<> DemoConsole::show_tasks(Arguments number) {
  DemoServer* server = find(number_of(number[0]));
  if (server == nullptr) co_return;
  if (server->state() != DemoServer::State::up) {
    show(*server, "(only a server that is up can answer)");
    co_return;
  }
  try {
    answer_(co_await ask_tasks(server->address(), kTasksTimeout));
  } catch (const Error& error) {
    answer_(fmt::format("node={} does not answer: {}", server->id(), error.what()));
  }
}

Task<> DemoConsole::call(Arguments method_and_request) {
  const std::string method(method_and_request[0]);
  std::string request = "{}";
  if (method_and_request.size() > 1) {  // the rest of the line, perhaps quoted as for a shell
    request.assign(method_and_request[1].data(), std::to_address(method_and_request.back().end()));
    if (request.starts_with('\'') && request.ends_with('\''))
      request = request.substr(1, request.size() - 2);
  }
  const std::shared_ptr<Client> client = cluster_.client().get();
  const std::string answer = co_await cluster_.client().show(
      method + " " + request, call_with_json(service_, *client, method, request));
  if (service_.find(method) != nullptr)
    cluster_.view().note("client", kNobody, "A client has called " + method + ".");
  answer_(answer);
}

Task<> DemoConsole::run_own(const DemoCommand& command, Arguments arguments) {
  LocalCluster cluster(cluster_, group_);
  const std::vector<std::string> words(arguments.begin(), arguments.end());
  std::string line = command.usage.substr(0, command.usage.find(' '));
  for (const std::string& word : words) line += " " + word;
  const auto act = [&]() -> Task<std::string> { co_return co_await command.act(cluster, words); };
  const std::string answer = co_await cluster_.client().show(line, act());
  answer_(answer);
}

Task<> DemoConsole::set_load(Arguments on_or_off) {
  if (on_or_off[0] != "on" && on_or_off[0] != "off") throw Misused();
  if (!service_.draw) co_return answer_("a load needs random_request() of the service");
  cluster_.set_load(service_, on_or_off[0] == "on", group_);
  answer_(fmt::format("load={}", on_or_off[0]));
}

Task<> DemoConsole::set_log(Arguments detail) {
  if (detail[0] == "quiet") {
    log_.set_detail(LogDetail::quiet);
  } else if (detail[0] == "normal") {
    log_.set_detail(LogDetail::normal);
  } else if (detail[0] == "all") {
    log_.set_detail(LogDetail::all);
  } else {
    throw Misused();
  }
  co_return;
}

Task<> DemoConsole::show_help(Arguments /*none*/) {
  answer_(help(service_));
  co_return;
}

Task<> DemoConsole::quit(Arguments /*none*/) {
  quit_ = true;
  co_return;
}

std::vector<DemoConsole::Command> DemoConsole::commands(const Definition& service) {
  static constexpr auto kCommands = std::to_array<Command>({
      {"status", "", "one line per server", &DemoConsole::show_status},
      {"wait-leader", "[timeout]",
       "wait until a majority of the running servers agree on a leader (default timeout: 10s)",
       &DemoConsole::wait_leader},
      {"kill", "N|leader", "kill a server's process (SIGKILL)", &DemoConsole::kill},
      {"stop", "N|leader", "shut a server down gracefully (SIGTERM): a leader hands over first",
       &DemoConsole::stop},
      {"start", "N", "start it again with the same data", &DemoConsole::start},
      {"pause", "N|leader", "pause a server's process (SIGSTOP)", &DemoConsole::pause},
      {"resume", "N", "let it continue (SIGCONT)", &DemoConsole::resume},
      {"stall-disk", "N|leader", "hold up all writes to a server's disk", &DemoConsole::stall_disk},
      {"stall-apply", "N|leader", "let apply() of a server's state machine hang",
       &DemoConsole::stall_apply},
      {"unstall", "N|leader", "let both continue", &DemoConsole::unstall},
      {"add", "", "start one more server, and make it a member", &DemoConsole::add},
      {"remove", "N|leader", "remove a server from the cluster", &DemoConsole::remove},
      {"transfer", "[N]", "have another server take over from the leader", &DemoConsole::transfer},
      {"cut", "A B", "cut a link; connections stay open, but carry nothing. A or B may be `leader`",
       &DemoConsole::cut},
      {"slow", "A B DELAY", "delay a link's messages, for example by 50ms. A or B may be `leader`",
       &DemoConsole::slow},
      {"heal", "[A] [B]", "mend a link, or all links. A or B may be `leader`", &DemoConsole::heal},
      {"timing", "SHORTEST-LONGEST",
       "restart the servers with other election timeouts, for example 150-300ms",
       &DemoConsole::set_timing},
      {"trials", "COUNT|stop",
       "silence one leader after the other, and measure the time without a leader",
       &DemoConsole::run_trials},
      {"tasks", "N", "show what each task of a server is waiting for, with file and line",
       &DemoConsole::show_tasks},
      {"call", "METHOD [JSON...]", "call a command or query of the service", &DemoConsole::call},
      {"load", "on|off", "send random commands, up to 20 a second", &DemoConsole::set_load},
      {"log", "quiet|normal|all", "choose how many of the servers' events to show",
       &DemoConsole::set_log},
      {"help", "", "show this list", &DemoConsole::show_help},
      {"quit", "", "stop the servers and the demo", &DemoConsole::quit},
  });
  std::vector<Command> all(kCommands.begin(), kCommands.end());
  for (const DemoCommand& own : service.demo_commands) {
    const std::string_view usage = own.usage;
    const std::string_view name = usage.substr(0, usage.find(' '));
    const std::string_view arguments = usage.substr(std::min(usage.size(), name.size() + 1));
    all.insert(std::ranges::find(all, "call", &Command::name),
               {name, arguments, own.about, nullptr, &own});
  }
  return all;
}

std::string DemoConsole::help(const Definition& service) {
  std::string text;
  for (const Command& command : commands(service)) {
    text += fmt::format("{:<21}  {}\n", command.usage(), command.about);
  }
  return text;
}

}  // namespace coracle::raft::service_detail
