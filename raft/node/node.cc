#include <coracle/raft/node.h>

#include <memory>
#include <string>
#include <utility>

#include <coracle/raft/node/server.h>

namespace coracle::raft {

Node::Node(Storage& storage, const Addresses& members, Transport& transport, StateMachine& machine,
           const Options& options, EventSink observer, TimeoutSource timeouts)
    : server_(std::make_unique<Server>(storage, members, transport, machine, options,
                                       std::move(observer), std::move(timeouts))) {}

Node::~Node() = default;

Task<> Node::run() { return server_->run(); }

Task<> Node::await_leader_after(Term term, TimePoint deadline) {
  return server_->await_leader_after(term, deadline);
}

Task<> Node::await_no_leader(TimeSpan span) { return server_->await_no_leader(span); }

Status Node::status() const { return server_->status(); }

Task<SharedBytes> Node::propose(SharedBytes command) {
  return server_->proposer_.propose(std::move(command));
}

Task<SharedBytes> Node::propose_once(SharedBytes command, IdempotencyKey key) {
  return server_->proposer_.propose_once(std::move(command), std::move(key));
}

Task<SharedBytes> Node::propose(SharedBytes command, SessionCommand in_session) {
  return server_->proposer_.propose(std::move(command), in_session);
}

Task<SharedBytes> Node::try_propose(SharedBytes command, std::optional<SessionCommand> in_session) {
  if (!in_session) return server_->proposer_.propose(std::move(command), Proposer::Busy::refuse);
  return server_->proposer_.propose(std::move(command), *in_session, Proposer::Busy::refuse);
}

Task<SharedBytes> Node::try_propose_once(SharedBytes command, IdempotencyKey key) {
  return server_->proposer_.propose_once(std::move(command), std::move(key),
                                         Proposer::Busy::refuse);
}

void Node::set_quota(std::function<std::string(std::span<const std::byte>)> objection) {
  server_->proposer_.set_quota(std::move(objection));
}

Task<SessionId> Node::open_session(Duration idle_max) {
  return server_->proposer_.open_session(idle_max);
}

Task<> Node::keep_session(SessionId session) { return server_->proposer_.keep_session(session); }

Task<> Node::close_session(SessionId session) { return server_->proposer_.close_session(session); }

Task<> Node::read_barrier() { return server_->reads_.read_barrier(); }

Task<> Node::local_read_barrier() { return server_->reads_.local_read_barrier(); }

Task<> Node::await_own_commands() { return server_->reads_.await_own_commands(); }

Task<LogIndex> Node::await_applied(LogIndex index) { return server_->reads_.await_applied(index); }

Task<> Node::lead_with(std::function<Task<>(Leadership)> task) {
  return server_->leader_tasks_.run(std::move(task));
}

Task<WatchBatch> Node::watch(WatchPosition after, std::string prefix, Duration wait_max) {
  return server_->watches_.watch(after, std::move(prefix), wait_max);
}

Task<WatchPosition> Node::read_with(std::function<Task<>()> read) {
  co_await read_barrier();
  co_return co_await server_->apply_loop_.pause_for(read);
}

Task<Freshness> Node::read_locally_with(std::function<Task<>()> read, const ReadBounds& bounds) {
  return server_->local_reads_.read(std::move(read), bounds);
}

WatchPosition Node::position_of_own_commands() const {
  return {.cluster = server_->state_.identity().cluster, .index = server_->core_.own_index};
}

Task<ServerId> Node::transfer_leadership(ServerId to) { return server_->transfer_.transfer(to); }

Task<> Node::add_server(ServerId id, std::string address) {
  return server_->members_.add(id, std::move(address));
}

Task<> Node::add_learner(ServerId id, std::string address) {
  return server_->members_.admit(id, std::move(address), MemberChanges::As::learner);
}

Task<> Node::promote_learner(ServerId id) { return server_->members_.promote(id); }

Task<> Node::replace_server(ServerId id, std::string address) {
  return server_->members_.replace(id, std::move(address));
}

Task<> Node::remove_server(ServerId id, std::uint64_t directory) {
  return server_->members_.remove(id, directory);
}

Task<Snapshot> Node::take_snapshot() { return server_->snapshots_.take(); }

Task<StateVerification> Node::verify(Duration patience) {
  return server_->comparisons_.verify(patience);
}

std::uint64_t Node::service_version() const { return server_->state_.release().behaviour; }

const Statistics& Node::statistics() const { return server_->core_.statistics; }

std::size_t Node::pending_bytes() const { return server_->proposer_.pending_bytes(); }

}  // namespace coracle::raft
