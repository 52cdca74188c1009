#include <coracle/raft/service/demo/demo_cluster.h>

#include <algorithm>

#include <coracle/net/rpc_client.h>
#include <coracle/raft/advice/program_name.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

using Answers = std::vector<std::optional<ServerStatus>>;

// Servers log when something changes. But a server that hangs logs nothing, and the news may come
// while the servers are being asked.
constexpr Duration kAskAgain = std::chrono::milliseconds(5);

constexpr Duration kLinksTimeout = std::chrono::seconds(10);  // until a server has started

Task<> ask_into(DemoServer& server, std::optional<ServerStatus>& answer) {
  answer = co_await server.status();
}

// The leader that a majority of the servers name, if it has answered and agrees.
std::optional<LeaderView> agreed_leader(const Answers& answers, std::ptrdiff_t up) {
  for (const auto& candidate : answers) {
    if (!candidate || candidate->role != "leader") continue;
    const auto agree = std::ranges::count_if(answers, [&](const auto& answer) {
      return answer && answer->leader == candidate->id && answer->term == candidate->term;
    });
    if (agree > up / 2) return LeaderView{candidate->id, candidate->term};
  }
  return std::nullopt;
}

}  // namespace

DemoCluster::DemoCluster(const std::string& program, const Members& members,
                         const TimingFlags& timing, const std::string& directory, DemoLog& log,
                         FlagsOf flags_of)
    : program_(program),
      timing_(timing),
      directory_(directory),
      log_(log),
      flags_of_(std::move(flags_of)),
      members_(members),
      view_({.has_controls = true}) {
  for (const auto& [id, address] : members) make_server(id, {});
}

void DemoCluster::make_server(std::uint64_t id, const std::vector<std::string>& more) {
  std::vector<std::string> arguments{spelled("serve"),
                                     spelled("--id"),
                                     std::to_string(id),
                                     spelled("--members"),
                                     print_members(members_),
                                     spelled("--data"),
                                     directory_ + "/node-" + std::to_string(id),
                                     spelled("--log"),
                                     "debug",
                                     spelled("--insecure"),  // for a service with rules
                                     spelled("--breakable")};
  arguments.insert(arguments.end(), more.begin(), more.end());
  if (flags_of_) std::ranges::copy(flags_of_(id), std::back_inserter(arguments));
  servers_.push_back(std::make_unique<DemoServer>(id, members_.at(id), program_,
                                                  std::move(arguments), log_, view_, news_));
  servers_.back()->set_timing(timing_.arguments());
  view_.follow(id, members_.at(id));
}

void DemoCluster::set_load(const Definition& service, bool is_on, TaskGroup& group) {
  if (load_ends_) std::exchange(load_ends_, nullptr)->set();
  view_.tell_load(is_on);
  if (!is_on) return;
  load_ends_ = std::make_shared<coracle::Event>();
  group.spawn("load", [this, &service, ends = load_ends_]() -> Task<> {
    DemoClient client(members_, view_);
    const auto write = [&]() -> Task<> {
      const std::string why = co_await client.write_steadily(service);
      view_.note("other", kNobody, "There is no load: " + why + ".");
      view_.tell_load(false);
    };
    co_await when_any(write(), ends->wait());
  });
}

Task<> DemoCluster::prepare_growth() {
  DemoServer& only = *servers_.front();
  const auto leader = co_await wait_leader(kLinksTimeout);
  if (!leader || next_address_ || only.state() != DemoServer::State::up) co_return;
  next_address_ = ports_.take();
  Members both = members_;
  both.emplace(only.id() + 1, *next_address_);
  only.replace_argument(print_members(members_), print_members(both));
  co_await only.stop();
}

DemoServer& DemoCluster::prepare_server() {
  const std::uint64_t id = members_.rbegin()->first + 1;
  members_.emplace(id, next_address_ ? *std::exchange(next_address_, {}) : ports_.take());
  make_server(id, {spelled("--join")});
  return *servers_.back();
}

DemoServer* DemoCluster::find(std::uint64_t id) const {
  const auto at = std::ranges::find(servers_, id, [](const auto& server) { return server->id(); });
  return at == servers_.end() ? nullptr : at->get();
}

std::vector<net::HostPort> DemoCluster::addresses() const {
  std::vector<net::HostPort> addresses;
  addresses.reserve(servers_.size());
  for (const auto& server : servers_) addresses.push_back(server->address());
  return addresses;
}

Task<> DemoCluster::shut_down() {
  for (const auto& server : servers_) co_await server->shut_down();
}

Task<Answers> DemoCluster::ask_all() {
  Answers answers(servers_.size());
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (std::size_t at = 0; at < servers_.size(); ++at) {
      group.spawn("ask", ask_into, std::ref(*servers_[at]), std::ref(answers[at]));
    }
    co_return;
  });
  co_return answers;
}

Task<std::optional<LeaderView>> DemoCluster::find_leader() {
  const Answers answers = co_await ask_all();
  const auto up = std::ranges::count_if(
      servers_, [](const auto& server) { return server->state() == DemoServer::State::up; });
  co_return agreed_leader(answers, up);
}

Task<LeaderView> DemoCluster::keep_asking() {
  for (;;) {
    const std::optional<LeaderView> leader = co_await find_leader();
    if (leader) co_return *leader;
    co_await news_.wait_until(deadline_after(now(), kAskAgain));
  }
}

Task<std::optional<LeaderView>> DemoCluster::wait_leader(Duration timeout) {
  co_return co_await try_for(timeout, keep_asking());
}

// ---- Links ----

Task<> DemoCluster::break_link(std::uint64_t one, std::uint64_t other, const LinkFault& fault) {
  const auto link = std::minmax(one, other);
  const bool is_open = !fault.cut && fault.delay == Duration::zero();
  if (is_open) broken_.erase(link);
  if (!is_open) broken_[link] = fault;
  view_.breaks_link(one, other, fault.cut, fault.delay);
  for (const std::uint64_t server : {one, other}) co_await tell_links(server);
}

Task<> DemoCluster::mend_links() {
  const auto broken = broken_;
  for (const auto& [link, fault] : broken) co_await break_link(link.first, link.second, {});
}

// Tells a server which of its links are broken now, as soon as it answers. If it is down or paused,
// start() and resume() do this later.
Task<> DemoCluster::tell_links(std::uint64_t id) {
  const DemoServer& server = *find(id);
  const TimePoint deadline = deadline_after(now(), kLinksTimeout);
  while (server.state() == DemoServer::State::up && now() < deadline) {
    try {
      co_return co_await with_timeout(kLinksTimeout / 20, set_links(server));
    } catch (const Error&) {  // NOLINT(bugprone-empty-catch): it has not opened its port yet
    }
    co_await sleep_for(kAskAgain);
  }
}

Task<> DemoCluster::set_links(const DemoServer& server) {
  net::RpcClient client = co_await net::RpcClient::connect(server.address());
  for (const auto& [peer, address] : members_) {
    if (peer == server.id()) continue;
    const auto broken = broken_.find(std::minmax(server.id(), peer));
    const LinkFault fault = broken == broken_.end() ? LinkFault() : broken->second;
    co_await client.call<void>("break_link", peer, fault.cut, fault.delay);
  }
}

void DemoCluster::start(DemoServer& server, TaskGroup& group) {
  server.start(group);
  group.spawn("links", &DemoCluster::tell_links, this, server.id());
}

void DemoCluster::resume(DemoServer& server, TaskGroup& group) {
  server.resume();
  group.spawn("links", &DemoCluster::tell_links, this, server.id());
}

// While this waits, other commands may restart servers, or add some.
Task<> DemoCluster::restart_with(const Timing& timing, TaskGroup& group) {
  co_await trials_.end("the servers were restarted");
  timing_.change(timing);
  std::vector<DemoServer*> running;
  for (const auto& server : servers_) {
    server->set_timing(timing_.arguments());
    if (server->state() != DemoServer::State::down) running.push_back(server.get());
  }
  for (DemoServer* server : running) {
    if (server->state() != DemoServer::State::down) co_await server->kill();
  }
  view_.starts_over();
  for (DemoServer* server : running) {
    if (server->state() == DemoServer::State::down) start(*server, group);
  }
}

}  // namespace coracle::raft::service_detail
