// One server whose peers may send anything: members and strangers, in any order, valid messages
// with false contents. Whatever they send, no check may fail.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "tests/raft/state/server.h"
#include "tests/raft/transport/encoded.h"

namespace coracle::raft {

class AnyPeers {
 public:
  // Returns a number below the given one. These choices decide everything that happens.
  using Choose = std::function<std::uint64_t(std::uint64_t below)>;

  explicit AnyPeers(Choose choose)
      : choose_(std::move(choose)),
        now_(at(Duration::zero())),
        server_({.hard_state = {.term = 2}, .log = {1, 1, 2}}, now_),
        state_(server_.state) {}

  [[nodiscard]] const std::vector<Event>& events() const { return server_.events; }

  // A request arrives, or the server does something by itself.
  void step() {
    now_ += std::chrono::milliseconds(10) * choose_(8);
    switch (choose_(10)) {
      case 0:
      case 1:
      case 2: hear(any_append()); break;
      case 3:
        hear(RequestVote{.header = any_header(),
                         .term = near(state_.term()),
                         .last_log = any_position(),
                         .leadership_transfer = choose_(2) == 1});
        break;
      case 4:
        hear(PreVote{
            .header = any_header(), .term = near(state_.term()), .last_log = any_position()});
        break;
      case 5: hear(TimeoutNow{.header = any_header(), .term = near(state_.term())}); break;
      case 6:
        if (choose_(2) == 0) {
          hear(Propose{.header = any_header(), .term = near(state_.term()), .commands = {{}}});
        } else {
          hear(ReadIndex{.header = any_header(), .term = near(state_.term())});
        }
        break;
      case 7: introduce(); break;
      case 8: store(); break;
      default: state_.role() == Role::leader ? lead() : stand();
    }
    state_.applied_up_to(state_.commit_index());
  }

 private:
  // ---- What the server does ----

  // A peer introduces itself, or answers an introduction, with any history of starts.
  void introduce() {
    std::vector<std::uint64_t> draws(choose_(3));
    for (std::uint64_t& draw : draws) draw = choose_(2);
    if (choose_(2) == 0) {
      Hello hello{.header = any_header(), .timing = {}, .draws = draws};
      if (choose_(4) == 0) hello.header.cluster = choose_(2);
      hello.version = choose_(5);
      hear(hello);
      return;
    }
    const Hello asked = state_.compose_hello(2 + choose_(2));
    HelloReply reply{.header = any_answer(asked.header), .timing = {}, .draws = draws};
    // A refusal that the server must believe would end it, and this test with it.
    if (choose_(4) == 0) reply.status = HelloStatus::new_server;
    const Decoded<HelloReply> arrived = decoded<HelloReply>(encoded(reply));
    if (arrived.message) (void)state_.handle(asked, *arrived.message, now_);
  }

  void store() {
    server_.sync(now_);
    (void)state_.take_changes();
  }

  void stand() {
    now_ = std::max(now_, state_.timer().deadline());
    state_.timeout(now_);
    for (const ServerId voter : state_.voting_peers()) {
      if (!state_.asks_for_pre_votes()) break;
      const Outgoing<PreVote> asked = state_.compose_pre_vote(voter);
      answer_with(asked, PreVoteReply{.header = any_answer(asked.message.header),
                                      .term = near(asked.message.term),
                                      .granted = choose_(4) != 0});
    }
    if (state_.pre_vote_won()) state_.begin_election(now_);
    store();
    for (const ServerId voter : state_.voting_peers()) {
      if (state_.role() != Role::candidate) return;
      const Outgoing<RequestVote> asked = state_.compose_request_vote(voter);
      answer_with(asked, RequestVoteReply{.header = any_answer(asked.message.header),
                                          .term = near(asked.message.term),
                                          .granted = choose_(4) != 0});
    }
    if (state_.election_won()) state_.become_leader(now_, kWallTime);
  }

  void lead() {
    state_.append(EntryKind::command, SharedBytes("x"), now_, kWallTime);
    if (state_.knows_commit_index()) (void)state_.ask_read();
    for (const ServerId follower : state_.peers()) {
      if (state_.role() == Role::leader) replicate_to(follower);
    }
    if (choose_(8) == 0) state_.check_leadership(now_);
  }

  void replicate_to(ServerId follower) {
    const bool has_entries = state_.may_send_entries(follower);
    const Outgoing<AppendEntries> asked =
        has_entries ? next_entries(follower) : state_.compose_heartbeat(follower);
    if (has_entries && choose_(8) == 0) {
      state_.entries_lost(asked);
    } else {
      answer_with(asked, AppendEntriesReply{.header = any_answer(asked.message.header),
                                            .term = near(asked.message.term),
                                            .success = choose_(4) != 0,
                                            .refusal = static_cast<Refusal>(choose_(9)),
                                            .matched = any_position(),
                                            .durable = any_position(),
                                            .conflict = any_position(),
                                            .read_round = near(asked.message.read_round)});
    }
    if (has_entries) state_.entries_ended(asked);
  }

  // A node reads entries that are no longer in memory from its disk.
  Outgoing<AppendEntries> next_entries(ServerId follower) {
    const LogIndex next = state_.progress(follower).next();
    if (next >= state_.log().first_cached()) return state_.compose_entries(follower);
    return state_.compose_entries(follower, entries_of({state_.log().at(next).term}));
  }

  // ---- What peers send, as far as wire.h accepts it ----

  template <class Request>
  void hear(const Request& request) {
    const Decoded<Request> arrived = decoded<Request>(encoded(request));
    if (arrived.message) (void)state_.handle(*arrived.message, now_);
  }

  template <class Request, class Reply>
  void answer_with(const Outgoing<Request>& asked, const Reply& reply) {
    const Decoded<Reply> arrived = decoded<Reply>(encoded(reply));
    if (arrived.message) (void)state_.handle(asked, *arrived.message, now_);
  }

  // Mostly the number itself, because numbers far off have little effect.
  std::uint64_t near(std::uint64_t number) {
    switch (choose_(8)) {
      case 0: return number + 1;
      case 1: return number - std::min<std::uint64_t>(number, 1);
      case 2: return choose_(50) == 0 ? kTermEnd / 2 : choose_(8);
      default: return number;
    }
  }

  // Mostly a position in the server's log.
  LogPosition any_position() {
    const LogPosition last = state_.log().last();
    const LogIndex index = choose_(last.index + 2);
    return {.term = near(index <= last.index ? state_.log().at(index).term : last.term),
            .index = index};
  }

  RequestHeader any_header() {
    constexpr ServerId kStranger = 99;
    const std::uint64_t who = choose_(9);
    RequestHeader header = from(who == 0 ? kStranger : 2 + who % 2, 1, ++requests_);
    if (choose_(16) == 0) header.incarnation.start = 0;  // an earlier life
    return header;
  }

  ReplyHeader any_answer(const RequestHeader& asked) {
    ReplyHeader header = answer(asked);
    if (choose_(16) == 0) header.from = choose_(4);
    if (choose_(16) == 0) header.request = near(header.request);
    return header;
  }

  AppendEntries any_append() {
    AppendEntries request{.header = any_header(),
                          .term = near(state_.term()),
                          .previous = any_position(),
                          .commit = near(state_.log().last().index)};
    Term term = std::max<Term>(request.previous.term, 1);
    for (std::uint64_t count = choose_(4); count > 0; --count) {
      if (choose_(4) == 0) term = request.term;
      request.entries.push_back(choose_(8) == 0 ? any_change(term) : command(term));
    }
    return request;
  }

  // Another configuration, perhaps without this server, or with another directory of it.
  Entry any_change(Term term) {
    Membership members = members_of({2 + choose_(3)});
    members.version = choose_(5);
    for (ServerId id = 1; id <= 4; ++id) {
      const Member member{
          .id = id, .directory = life(id).directory + choose_(8) / 7, .votes = choose_(4) != 0};
      if (choose_(3) != 0) members = members.with(member);
    }
    const Member voter{.id = 9, .directory = 9};  // at least one is needed
    if (members.configuration().voters().empty()) members = members.with(voter);
    return {.term = term,
            .kind = EntryKind::configuration,
            .log_time = kWallTime,
            .data = encode(members)};
  }

  Choose choose_;
  TimePoint now_;
  Server server_;
  State& state_;
  RequestId requests_ = 0;
};

}  // namespace coracle::raft
