#include <coracle/raft/local_cluster.h>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/demo/demo_cluster.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/shielded.h>

namespace coracle::raft {
namespace {

using service_detail::DemoCluster;
using service_detail::DemoServer;

DemoServer& server_in(const DemoCluster& cluster, ServerId id) {
  DemoServer* const server = cluster.find(id);
  CORACLE_CHECK(server != nullptr, "the cluster must have a server with this id");
  return *server;
}

Task<> use_cluster_in(const std::string& directory, std::size_t servers, const TimingFlags& timing,
                      const std::function<Task<>(LocalCluster&)>& use) {
  service_detail::DemoLog log(false);
  log.set_detail(service_detail::LogDetail::quiet);
  service_detail::FreePorts ports;
  DemoCluster cluster(this_program(), ports.take_members(servers), timing, directory, log);
  Task<> playing = task_group([&](TaskGroup& group) -> Task<> {
    LocalCluster local(cluster, group);
    if (servers == 1) {
      local.start(1);
      co_await cluster.prepare_growth();
    }
    co_await use(local);
    group.cancel();
  });
  co_await with_cleanup(std::move(playing), cluster.shut_down());
}

}  // namespace

Task<> LocalCluster::with(std::size_t servers, TimingFlags timing,
                          std::function<Task<>(LocalCluster&)> use) {
  const std::string directory = co_await make_temporary_directory(program_name() + "-cluster-");
  co_await with_cleanup(use_cluster_in(directory, servers, timing, use), remove_tree(directory));
}

std::size_t LocalCluster::size() const { return cluster_.servers().size(); }

net::HostPort LocalCluster::address(ServerId server) const {
  return server_in(cluster_, server).address();
}

std::vector<net::HostPort> LocalCluster::addresses() const { return cluster_.addresses(); }

bool LocalCluster::is_up(ServerId server) const {
  return server_in(cluster_, server).state() == DemoServer::State::up;
}

std::shared_ptr<Client> LocalCluster::client() const { return cluster_.client().get(); }

ServerId LocalCluster::prepare_server() { return cluster_.prepare_server().id(); }

void LocalCluster::start(ServerId server) {
  DemoServer& process = server_in(cluster_, server);
  if (process.state() == DemoServer::State::down) cluster_.start(process, group_);
}

Task<> LocalCluster::kill(ServerId server) {
  DemoServer& process = server_in(cluster_, server);
  if (process.state() != DemoServer::State::down) co_await process.kill();
}

Task<std::optional<ServerStatus>> LocalCluster::status(ServerId server) {
  return server_in(cluster_, server).status();
}

Task<std::optional<LeaderInfo>> LocalCluster::wait_for_leader(Duration timeout) {
  const auto agreed = co_await cluster_.wait_leader(timeout);
  if (!agreed) co_return std::nullopt;
  co_return LeaderInfo{.term = agreed->term, .leader = agreed->leader};
}

void LocalCluster::note(std::string_view sentence) {
  cluster_.view().note("client", kNobody, sentence);
}

std::string status_line(const ServerStatus& status) { return service_detail::describe_all(status); }

}  // namespace coracle::raft
