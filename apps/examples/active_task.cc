// active_task --servers HOST:PORT,...: a coroutine that works only while it holds a lock in the
// key-value store at these addresses. docs/guide/leader-election.md explains it.
#include <chrono>
#include <iostream>

#include <coracle/raft/lock.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>

namespace raft = coracle::raft;
using coracle::Task;
using namespace std::chrono_literals;

static Task<> send_mail(raft::Lease lease) {
  for (;;) {
    std::cout << "sends mail with token " << lease.fencing_token() << std::endl;
    co_await coracle::sleep_for(1s);
  }
}

static Task<> be_one_copy(const raft::ServersFlags& cluster) {
  raft::Client client(cluster.setup());
  raft::Lock lock(client, "mailer");
  co_await lock.while_holding(send_mail);
}

int main(int argc, char** argv) try {
  coracle::Flags flags("Works only while it holds a lock");
  raft::ServersFlags cluster;
  cluster.add_to(flags);
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  coracle::run(be_one_copy(cluster));
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
