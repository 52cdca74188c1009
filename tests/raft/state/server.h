// One State under a test's control, and messages from its peers.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/policy/election_timer.h>
#include <coracle/raft/state/state.h>

namespace coracle::raft {

inline constexpr ClusterId kCluster = 77;
inline constexpr std::int64_t kWallTime = 1'700'000'000'000'000'000;  // of every wall clock

// Virtual time: this long after the start of the test.
constexpr TimePoint at(Duration since_start) {
  return TimePoint(std::chrono::hours(1)) + since_start;
}

constexpr Incarnation life(ServerId server, std::uint64_t start = 1) {
  return {.directory = 1000 + server, .start = start};
}

// ---- Options ----
inline Options paced(Duration heartbeat, Duration timeout_min, Duration timeout_max) {
  Options options;
  options.timing = {.heartbeat = heartbeat, .timeout_min = timeout_min, .timeout_max = timeout_max};
  return options;
}

inline const Options kPlain = Options::plain();

// Returns    the configuration of a founded cluster, with the directories of life().
inline Membership members_of(const std::vector<ServerId>& voters,
                             const std::vector<ServerId>& learners = {}) {
  Membership membership{.cluster = kCluster};
  const auto add = [&](ServerId id, bool votes) {
    membership.members.push_back({.id = id, .directory = life(id).directory, .votes = votes});
  };
  for (const ServerId id : voters) add(id, true);
  for (const ServerId id : learners) add(id, false);
  std::ranges::sort(membership.members, {}, &Member::id);
  return membership;
}

struct Setup {
  ServerId id = 1;
  std::vector<ServerId> voters = {1, 2, 3};  // empty: it does not belong to a cluster yet
  std::vector<ServerId> learners = {};
  Options options = {};
  HardState hard_state = {};
  std::vector<Term> log = {};  // the terms of recovered entries: durable, and only on disk
  LogPosition beginning = {};  // the log begins after it; then `log` is empty
  LogIndex committed = 0;
  std::uint64_t seed = 1;
  std::uint64_t start = 1;  // the number of this start on its directory
  Addresses started_with = {};
  Starts starts = {};
  Release release = {};         // of the cluster
  std::uint64_t source = 0;     // the data was restored from this, and `restored_for` are to found
  Addresses restored_for = {};  // the new cluster
  std::uint64_t newest_behaviour = 1;
};

// Returns    what restored data names until its cluster is bootstrapped.
inline Membership restored_from(std::uint64_t source, const Addresses& members,
                                const Release& release = {}) {
  Membership membership{.version = source, .release = release};
  for (const auto& [id, address] : members) {
    membership.members.push_back({.id = id, .address = address});
  }
  return membership;
}

inline Membership with_release(Membership membership, const Release& release) {
  membership.release = release;
  return membership;
}

// A server whose disk is controlled by the test: nothing is durable before `sync()`.
class Server {
 public:
  explicit Server(const Setup& setup = {}, TimePoint now = at({}))
      : random_(setup.seed),
        state(Identity{.cluster = setup.voters.empty() ? 0 : kCluster,
                       .self = setup.id,
                       .incarnation = life(setup.id, setup.start)},
              setup.options, setup.started_with,
              Recovered{.hard_state = setup.hard_state,
                        .change = 0,
                        .log = setup.beginning.index > 0 ? Log(TermRuns(setup.beginning))
                                                         : Log(setup.log),
                        .configurations = configurations_of(setup),
                        .starts = setup.starts,
                        .snapshot = setup.beginning,
                        .committed = setup.committed},
              random_, [this](const Event& event) { events.push_back(event); }, now, {},
              {.newest_behaviour = setup.newest_behaviour}) {}

  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Makes all changes so far durable.
  void sync(TimePoint now = at({})) { state.durable_up_to(state.changes().last(), now); }

  // Lets the election deadline pass, and returns that time.
  TimePoint time_out() {
    const TimePoint now = state.timer().deadline();
    state.timeout(now);
    return now;
  }

  // Returns the formatted events since the last call.
  std::vector<std::string> take_events() {
    std::vector<std::string> lines;
    for (const Event& event : events) lines.push_back(format(event));
    events.clear();
    return lines;
  }

 private:
  static Configurations configurations_of(const Setup& setup) {
    Configurations found;
    Membership first;
    if (!setup.voters.empty()) first = members_of(setup.voters, setup.learners);
    if (setup.source != 0) first = restored_from(setup.source, setup.restored_for);
    found.restart_at(setup.beginning.index, with_release(std::move(first), setup.release));
    return found;
  }

  Random random_;

 public:
  std::vector<Event> events;
  State state;
};

// ---- Requests of peers ----
inline RequestHeader from(ServerId sender, ServerId to = 1, RequestId request = 1) {
  return {.cluster = kCluster,
          .from = sender,
          .to = to,
          .incarnation = life(sender),
          .request = request};
}

inline RequestVote vote_request(ServerId candidate, Term term, LogPosition last_log = {}) {
  return {.header = from(candidate), .term = term, .last_log = last_log};
}

inline PreVote pre_vote_request(ServerId candidate, Term term, LogPosition last_log = {}) {
  return {.header = from(candidate), .term = term, .last_log = last_log};
}

inline AppendEntries heartbeat(ServerId leader, Term term, LogPosition previous = {},
                               LogIndex commit = 0) {
  AppendEntries request;
  request.header = from(leader);
  request.term = term;
  request.previous = previous;
  request.commit = commit;
  return request;
}

inline Entry command(Term term, std::string_view text = "x") {
  return {
      .term = term, .kind = EntryKind::command, .log_time = kWallTime, .data = SharedBytes(text)};
}

// Returns one entry for each of the terms.
inline std::vector<Entry> entries_of(const std::vector<Term>& terms) {
  std::vector<Entry> entries;
  for (const Term term : terms) entries.push_back(command(term));
  return entries;
}

inline AppendEntries append_request(ServerId leader, Term term, LogPosition previous,
                                    const std::vector<Term>& terms, LogIndex commit = 0) {
  AppendEntries request = heartbeat(leader, term, previous, commit);
  request.entries = entries_of(terms);
  return request;
}

// ---- Replies of peers ----
inline ReplyHeader answer(const RequestHeader& asked) {
  return {.cluster = asked.cluster,
          .from = asked.to,
          .to = asked.from,
          .incarnation = life(asked.to),
          .request = asked.request,
          .asker = asked.incarnation};
}

inline RequestVoteReply grant(const Outgoing<RequestVote>& asked) {
  return {.header = answer(asked.message.header), .term = asked.message.term, .granted = true};
}

inline RequestVoteReply refuse(const Outgoing<RequestVote>& asked, Term own_term,
                               Refusal refusal = Refusal::log_behind) {
  return {.header = answer(asked.message.header), .term = own_term, .refusal = refusal};
}

inline PreVoteReply grant(const Outgoing<PreVote>& asked) {
  return {.header = answer(asked.message.header), .term = asked.message.term, .granted = true};
}

inline PreVoteReply refuse(const Outgoing<PreVote>& asked, Term own_term,
                           Refusal refusal = Refusal::log_behind) {
  return {.header = answer(asked.message.header), .term = own_term, .refusal = refusal};
}

// The follower has everything that was sent, and it is durable.
inline AppendEntriesReply acknowledge(const Outgoing<AppendEntries>& asked) {
  const AppendEntries& request = asked.message;
  AppendEntriesReply reply;
  reply.header = answer(request.header);
  reply.term = request.term;
  reply.success = true;
  reply.matched = request.previous;
  if (!request.entries.empty()) {
    reply.matched = {.term = request.entries.back().term,
                     .index = request.previous.index + request.entries.size()};
  }
  reply.durable = reply.matched;
  reply.read_round = request.read_round;
  return reply;
}

// The follower does not have the previous entry; the hint says where to look next.
inline AppendEntriesReply refuse(const Outgoing<AppendEntries>& asked, LogPosition conflict) {
  AppendEntriesReply reply;
  reply.header = answer(asked.message.header);
  reply.term = asked.message.term;
  reply.refusal = Refusal::log_mismatch;
  reply.conflict = conflict;
  reply.read_round = asked.message.read_round;
  return reply;
}

// ---- Reaching a role ----
// Makes the server a candidate of the next term whose own vote is durable, after a pre-vote round
// if that is enabled.
inline TimePoint become_candidate(Server& server) {
  const TimePoint now = server.time_out();
  if (server.state.asks_for_pre_votes()) {
    for (const ServerId peer :
         server.state.configuration().voters_except(server.state.identity().self)) {
      const Outgoing<PreVote> asked = server.state.compose_pre_vote(peer);
      server.state.handle(asked, grant(asked), now);
    }
    server.state.begin_election(now);
  }
  server.sync();
  return now;
}

// Makes the server the leader of the next term, elected by all; its first entry is being written.
inline TimePoint win_election(Server& server) {
  const TimePoint now = become_candidate(server);
  for (const ServerId peer :
       server.state.configuration().voters_except(server.state.identity().self)) {
    const Outgoing<RequestVote> asked = server.state.compose_request_vote(peer);
    server.state.handle(asked, grant(asked), now);
  }
  server.state.become_leader(now, kWallTime);
  server.take_events();
  return now;
}

// The same, but its first entry is durable here, and on no other server.
inline TimePoint become_leader(Server& server) {
  const TimePoint now = win_election(server);
  server.sync(now);
  return now;
}

}  // namespace coracle::raft
