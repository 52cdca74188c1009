// The `hello` on each connection, and all that follows from it: how a server gets its first
// configuration, whom it accepts as a member, and whether it may take part itself.
// docs/internals/identity.md has the rules. (D8, D12, M8, M9, M11, M13, N3)
//
// About itself, a server believes only the replies of members at the addresses that it dials. So a
// caller that merely reaches its port can neither stop it nor give it a configuration.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/events.h>
#include <coracle/raft/identity/bootstrap.h>
#include <coracle/raft/identity/cluster_version.h>
#include <coracle/raft/identity/incarnations.h>
#include <coracle/raft/identity/verdict.h>
#include <coracle/raft/log/configurations.h>
#include <coracle/raft/log/durable_changes.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/options.h>
#include <coracle/raft/peers/peers.h>
#include <coracle/raft/storage.h>
#include <coracle/runtime/random.h>

namespace coracle::raft {

class Handshake {
 public:
  // The rest of the server, for the time of one call.
  struct Server {
    const Identity& identity;
    const Options& options;
    const Configurations& configurations;
    Peers& peers;
    DurableChanges& changes;
    Random& random;
    TimePoint now;
    Term term;
    LogPosition last;    // of the log
    LogIndex committed;  // not before the beginning of the log
    bool leads;          // and a majority follows
    bool has_leader;     // it leads, or hears a leader
    bool has_space;      // on its disk
    std::function<void(Event)> emit;
    std::function<void(ServerId, MessageFault)> report;  // that a message was ignored
    // Takes the first configuration. With a term, the server must not vote up to that term.
    std::function<void(Membership, std::optional<Term>)> join;
    // A member has introduced itself, and is accepted.
    std::function<void(ServerId, const Incarnation&)> meet;
  };

  // A new server that has answered.
  struct Newcomer {
    ServerId id = kNobody;
    std::uint64_t directory = 0;  // 0 until it has answered
    Binary binary{};
  };

  Handshake(const Identity& identity, const Starts& starts, ClusterVersion version);

  // Judges the server by what it has recovered, and begins the bootstrap if it has no cluster.
  void start(const Addresses& started_with, const Recovered& recovered, const Server& server);

  [[nodiscard]] const Verdict& verdict() const { return verdict_; }
  [[nodiscard]] const ClusterVersion& version() const { return version_; }

  // Return     the members of the new cluster, those that it waits for, and why some of them do not
  //            count. All are empty once the server has a configuration.
  [[nodiscard]] Addresses bootstrap_members() const {
    return bootstrap_ ? bootstrap_->members() : Addresses();
  }
  [[nodiscard]] std::vector<ServerId> awaited_members() const {
    return bootstrap_ ? bootstrap_->awaited() : std::vector<ServerId>();
  }
  [[nodiscard]] std::string bootstrap_problem() const {
    return bootstrap_ ? bootstrap_->problem() : std::string();
  }

  // Returns    whether this server's command would bootstrap a cluster by itself, if the server had
  //            no data. Such a server must be the only member. (M9)
  [[nodiscard]] bool bootstraps_alone(const Options& options) const {
    return started_with_.size() == 1 && !options.joins;
  }

  // ---- Hello ----
  [[nodiscard]] Hello compose(const RequestHeader& header, const Server& server) const;
  // `header` is that of the reply.
  //   Returns    nothing if the caller is not known.
  [[nodiscard]] std::optional<HelloReply> answer(const Hello& request, const ReplyHeader& header,
                                                 const Server& server);
  // The answer if the process that the caller claims to follow still runs. (D12)
  [[nodiscard]] HelloReply refuse_copy(const Hello& request, const ReplyHeader& header,
                                       const Server& server) const;
  //   Requires   that the reply answers a hello of this incarnation.
  [[nodiscard]] Meeting handle(const HelloReply& reply, const Server& server);
  // The connection to a peer has ended. It may come back with another directory.
  void lose(ServerId peer) {
    if (bootstrap_) bootstrap_->leave(peer);
  }
  // The server must end. `witness` is who says so: a member, or the server itself.
  void refuse_fatally(const Objection& why, ServerId witness, const Server& server);

  // ---- Checkpoints (incarnations.h) ----
  // Called before the first hello, if the transport can introduce this server again. Otherwise
  // members remember each start at once.
  void count_checkpoints() { own_.set_checkpoint(stored_checkpoint_ = 1); }
  // Returns    whether the next checkpoint should not wait for its time. `has_promised`: the
  //            server has voted or known a leader since it started. Until then it makes none.
  [[nodiscard]] bool needs_checkpoint(bool has_promised) const {
    return verdict_.takes_part() &&
           (is_checkpoint_due_ || (has_promised && stored_checkpoint_ == 1));
  }
  // Begin the next checkpoint, which may be announced once the last change is durable; and say that
  // it is.
  //   Returns    false if there is none now.
  [[nodiscard]] bool begin_checkpoint(bool has_promised, const Server& server);
  void end_checkpoint() { own_.set_checkpoint(stored_checkpoint_); }

  // ---- A server that is to be added ----
  void look_for(ServerId newcomer) {
    if (newcomer_.id != newcomer) newcomer_ = {.id = newcomer};
  }
  [[nodiscard]] const Newcomer& newcomer() const { return newcomer_; }
  // Returns    0 unless this server is looked for, and has answered.
  [[nodiscard]] std::uint64_t directory_of(ServerId newcomer) const {
    return newcomer == newcomer_.id ? newcomer_.directory : 0;
  }

 private:
  template <class Introduction>
  [[nodiscard]] Introduction describe_self(Introduction message, const Server& server) const;
  [[nodiscard]] std::optional<HelloReply> answer_copy(const Hello& request, HelloReply reply);
  [[nodiscard]] std::optional<HelloReply> answer_member(const Hello& request, HelloReply reply,
                                                        const Server& server);
  template <class Introduction>
  void accept(const Introduction& message, const Server& server) const;

  [[nodiscard]] std::optional<Objection> objection_to(const Membership& members,
                                                      const Server& server) const;
  void hear_objection(const HelloReply& reply, const Server& server);
  [[nodiscard]] bool counts(const HelloReply& refusal, const Server& server) const;
  [[nodiscard]] bool has_majority(MessageFault fault, const Server& server) const;
  void withdraw_objection(ServerId member, const Server& server);
  void store_own_record(const Server& server) const;

  void begin_bootstrap(const Addresses& started_with, const Server& server);
  void meet_new_server(const HelloReply& reply, const Server& server);
  void bootstrap_when_due(const Server& server);
  bool join(const HelloReply& reply, const Server& server);
  void end_bootstrap(Membership first, std::optional<Term> term, const Server& server);

  Incarnations own_;                     // as far as that is durable
  std::uint32_t stored_checkpoint_ = 0;  // perhaps not durable yet; 0 if none are counted
  bool is_checkpoint_due_ = false;       // it has joined, or a copy was seen, since the last one
  bool stores_checkpoints_;              // a program's own Storage need not
  ClusterVersion version_;
  Verdict verdict_;
  std::vector<ServerId> started_with_;
  std::optional<Bootstrap> bootstrap_;
  std::vector<ServerId> awaited_;  // the missing members, as last reported
  Newcomer newcomer_;
};

}  // namespace coracle::raft
