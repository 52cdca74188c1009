// The members and tasks of a Node.
//
// State (state/state.h) has all the rules and never waits; the coroutines in node/ wait, and then
// call State. The roles are in follower.cc, pre_candidate.cc, candidate.cc and leader.cc;
// vote_requests.cc sends the requests of both kinds of candidates. The rest of this class is in
// server.cc. Applying, proposals, reads, watches, snapshots, changes of members and leadership
// transfers are classes of their own in this folder.
// Ids such as (C3) name the rules in docs/internals/raft-rules.md.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/disk/entry_reader.h>
#include <coracle/raft/node.h>
#include <coracle/raft/node/apply_loop.h>
#include <coracle/raft/node/comparisons.h>
#include <coracle/raft/node/core.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/node/leader_tasks.h>
#include <coracle/raft/node/local_reads.h>
#include <coracle/raft/node/members.h>
#include <coracle/raft/node/proposer.h>
#include <coracle/raft/node/reads.h>
#include <coracle/raft/node/snapshot_sender.h>
#include <coracle/raft/node/snapshots.h>
#include <coracle/raft/node/state_digests.h>
#include <coracle/raft/node/transfer.h>
#include <coracle/raft/node/watches.h>
#include <coracle/raft/state/age.h>
#include <coracle/raft/state/state.h>
#include <coracle/raft/transport.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft {

class Node::Server final : private MessageHandler {
 public:
  // See Node.
  Server(Storage& storage, const Addresses& members, Transport& transport, StateMachine& machine,
         const Options& options, EventSink observer, TimeoutSource timeouts);
  [[nodiscard]] Task<> run();
  [[nodiscard]] Task<> await_leader_after(Term term, TimePoint deadline);
  [[nodiscard]] Task<> await_no_leader(TimeSpan span);
  [[nodiscard]] Status status() const;
  [[nodiscard]] NodeInternals& internals() { return internals_; }

 private:
  friend class Node;

  // ---- Roles ----
  // A role runs for one epoch, `role_epoch_`. The epoch ends when the role or the term changes, or
  // a pre-vote round begins or ends; then wake_tasks() cancels the role, with all tasks that it has
  // spawned. A task that has already been woken still runs up to its next wait, so after a wait it
  // asks `state_.still(role_epoch_)`.
  Task<> run_roles();
  Task<> follow();              // follower.cc
  Task<> ask_for_pre_votes();   // pre_candidate.cc
  Task<> stand_for_election();  // candidate.cc
  Task<> lead();                // leader.cc

  Task<> request_pre_vote(ServerId voter);
  Task<> request_vote(Outgoing<RequestVote> request);
  void serve_new_followers(TaskGroup& tasks);
  void transfer_to_better_leader(TaskGroup& tasks);
  Task<> serve_follower(ServerId follower);
  Task<> send_heartbeats(ServerId follower);
  Task<> send_heartbeat(Outgoing<AppendEntries> request);
  void promise_heartbeat(AppendEntries& request);
  Task<> send_commits(ServerId follower);
  Task<> send_entries(ServerId follower);
  Task<Outgoing<AppendEntries>> next_entries(ServerId follower);
  Task<> send_batch(Outgoing<AppendEntries> request);

  // ---- Waiting ----
  // Waits until State may have changed, or until the role's deadline has passed and all input that
  // had arrived by then has been handled. Every role waits here, which is how the server notices
  // its own pauses. (C3, C8)
  //   Returns    whether the deadline has passed.
  Task<bool> await_change_or_timeout();
  // Returns    the election deadline; for a leader, when it must step down unless it hears a
  //            majority.
  [[nodiscard]] TimePoint deadline_of_role() const;

  // Sends a request to a voter once it may be sent, repeats it until the voter answers, and hands
  // the answer to State. (vote_requests.cc)
  template <class Request>
  Task<Refusal> ask_until_answered(const Outgoing<Request>& request);
  struct PendingVoteRequest;
  template <class Request>
  Task<> ask_once(Outgoing<Request> request, std::shared_ptr<PendingVoteRequest> pending);
  void measure_answer(const RequestHeader& request, MessageKind kind, TimePoint sent);

  // For a change of State. wake_tasks() cancels the role if its epoch is over, and wakes each task
  // that has work. state_changed() also wakes the role's own task. Batches of entries use only
  // wake_tasks(): they just postpone the role's deadline, which the role sees when it wakes up.
  void state_changed();
  void wake_tasks();
  void wake_senders();

  // ---- The node's own tasks ----
  Task<> run_tasks();
  Task<> await_cancellation();
  Task<> await_fatal_refusal();  // ends the node when it learns that it must not run
  Task<> keep_identity_checkpoints();
  Task<> write_changes();                      // stores term, vote and entries
  Task<> knock_when_overdue(TaskGroup& node);  // knocks.cc
  Task<> rest_after_false_alarm(ServerId leader, Term term, std::uint64_t process);
  Task<> keep_space();
  void update_space();
  void end();

  // ---- Handlers: one State function, then at most one wait for durability ----
  Task<std::optional<AnyReply>> answer_any(RequestRef request) override;
  template <class Request>
  Task<std::optional<AnyReply>> handle(const Request& request);
  Task<std::optional<AnyReply>> handle(const InstallSnapshot& request);
  Task<std::optional<AnyReply>> handle(const TimeoutNow& request);  // also waits for a trial
  Task<std::optional<AnyReply>> handle(const Propose& request);     // also waits for the results
  Task<std::optional<AnyReply>> handle(const ReadIndex& request);   // also waits for its read round
  Task<std::optional<HelloReply>> answer(const Hello& request) override;
  Hello make_hello(ServerId peer) override;
  [[nodiscard]] bool announces_restart(const Hello& request) const override {
    return state_.envelopes().announces_restart(request);
  }
  [[nodiscard]] std::optional<HelloReply> refuse_copy(const Hello& request) override {
    return state_.refuse_copy(request, now());
  }
  [[nodiscard]] PeerAddresses own_addresses() const override { return members_.own_addresses(); }
  Task<Meeting> handle_hello_reply(const Hello& request, const HelloReply& reply) override;
  void connection_ended(ServerId peer) override;
  void connection_refused(ServerId peer) override;
  void entries_unreadable(ServerId peer) override;
  void transfer_progresses(ServerId peer) override;
  [[nodiscard]] std::string why_ignored(const RequestHeader& header) const override;

  NodeCore core_;
  State& state_ = core_.state;
  EntryReader reader_{core_.storage};
  Forwarding forwarding_{core_};
  Reads reads_{core_, forwarding_};
  Proposer proposer_{core_, forwarding_, reads_};
  Snapshots snapshots_{core_};
  SnapshotSender snapshot_sender_{core_, snapshots_};
  StateDigests digests_{core_, snapshots_};
  Comparisons comparisons_{core_, digests_};
  LeaderTasks leader_tasks_{core_, proposer_};
  LeadershipTransfer transfer_{core_, leader_tasks_};
  MemberChanges members_;
  Watches watches_{core_, reads_};
  ApplyLoop apply_loop_;
  StateAge state_age_{state_};
  LocalReads local_reads_{core_, reads_, apply_loop_, state_age_};
  NodeInternals internals_{core_, snapshots_, watches_};
  const bool has_database_;

  // As leader: the followers that get heartbeats and entries, and when each gets the next one.
  struct Heartbeats {
    TimePoint regular;
    TimePoint promised;  // never later
  };
  std::map<ServerId, Heartbeats> served_;
  TaskGroup* tasks_ = nullptr;  // of the node, while it runs
  TaskGroup* role_ = nullptr;   // the scope of the running role
  Epoch role_epoch_{};          // the epoch for which it runs
  coracle::Event canceled_;     // the node was told to stop
  TimePoint role_wakes_at_{};   // by itself
  Condition role_concerned_;    // wakes await_change_or_timeout()
  TimePoint knocks_at_{};       // when knock_when_overdue() wakes by itself
  Condition knock_is_sooner_;
  Condition peer_removed_;     // as leader: a follower is no longer a member
  Condition commit_unsent_;    // as leader: a follower does not know the commit index yet
  Condition fatally_refused_;  // this server has learned that it must not run
  Condition checkpoint_needed_;
  coracle::Event has_written_;  // enough to reserve space again
};

}  // namespace coracle::raft
