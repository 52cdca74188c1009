// Locks for work on threads.
#include <exception>
#include <functional>
#include <memory>
#include <thread>

#include <coracle/raft/lock.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/service_server.h>
#include <coracle/raft/store/lock_key.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/oneshot.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/shielded.h>

namespace coracle::raft {
namespace {

// Not run_blocking(): work that lasts for days would use up those few threads.
Task<> work_on_thread(const ThreadWork& work, Lease lease) {
  Oneshot<> ended;
  const std::jthread thread([&work, &lease, sender = ended.sender()]() mutable {
    try {
      work(lease);
      sender.complete();
    } catch (...) {
      sender.fail(std::current_exception());
    }
  });
  co_await shielded(Duration::max(), ended.receive());
}

// A lock with its own client.
struct ThreadLock {
  ThreadLock(const std::vector<net::HostPort>& servers, const ClientOptions& client_options,
             std::string name, LockOptions options, ThreadWork to_do)
      : client(servers, store_detail::client_options_for(options, client_options)),
        lock(client, std::move(name), std::move(options)),
        work(std::move(to_do)) {}

  Task<> hold() {
    return lock.while_holding(
        [this](Lease lease) { return work_on_thread(work, std::move(lease)); });
  }

  Client client;
  Lock lock;
  ThreadWork work;
};

// A refusal would end the server, and with it the rolling upgrade that ends the refusal.
Task<> hold_once_upgraded(std::shared_ptr<ThreadLock> held, Node& node) {
  try {
    LogIndex applied = co_await node.await_applied(1);
    if (!has_locks(node.status().release))
      log_warn(R"(event=lock_needs_upgrade note="no copy is active before cluster version 5")");
    while (!has_locks(node.status().release)) applied = co_await node.await_applied(applied + 1);
  } catch (const NotLeader&) {
    co_return;  // the server has ended
  }
  co_await held->hold();
}

}  // namespace

void hold_lock_blocking(const std::vector<net::HostPort>& servers, std::string name,
                        const ThreadWork& work, LockOptions options, const ClientOptions& client,
                        std::stop_token stop) {
  const auto hold_until_stopped = [&]() -> Task<> {
    ThreadLock held(servers, client, std::move(name), std::move(options), work);
    Oneshot<> stopped;
    OneshotSender<void> sender = stopped.sender();
    const std::stop_callback at_stop(stop, [&sender] { sender.complete(); });
    co_await when_any(held.hold(), stopped.receive());
  };
  RunOptions loop;
  loop.cancel_on_signals = loop.dump_tasks_on_sigquit = !stop.stop_possible();
  run(hold_until_stopped(), loop);
}

// It is a client of all members, and not of its own node: so it can renew and release the lock
// while its server shuts down.
void hold_lock_in(ServiceServer& server, std::string name, ThreadWork work, LockOptions options) {
  const ServerSetup& setup = server.setup();
  std::vector<net::HostPort> servers;
  for (const auto& [id, address] : setup.members)
    servers.insert(id == setup.id ? servers.begin() : servers.end(), address);
  const auto held =
      std::make_shared<ThreadLock>(servers, ClientOptions{.encryption = setup.encryption},
                                   std::move(name), std::move(options), std::move(work));
  server.tasks().spawn("lock", hold_once_upgraded, held, std::ref(server.node()));
}

}  // namespace coracle::raft
