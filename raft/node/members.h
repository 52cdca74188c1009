// Adding and removing servers, and how the transport learns where they are. (Dissertation §4)
// Internal to node.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <coracle/raft/membership.h>
#include <coracle/raft/node/core.h>
#include <coracle/raft/node/reads.h>
#include <coracle/raft/node/transfer.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class MemberChanges {
 public:
  // `started_with`: the members that this server was started with.
  MemberChanges(NodeCore& node, const Addresses& started_with, LeadershipTransfer& transfer,
                Reads& reads)
      : node_(node),
        state_(node.state),
        started_with_(started_with),
        transfer_(transfer),
        reads_(reads) {}

  // See Node::add_server() and Node::remove_server().
  [[nodiscard]] Task<> add(ServerId id, std::string address);
  [[nodiscard]] Task<> remove(ServerId id, std::uint64_t directory);

  // Tells the transport who the peers are, if that has changed.
  void update_peers();
  // See MessageHandler.
  [[nodiscard]] PeerAddresses own_addresses() const;

 private:
  friend class Node;

  enum class As : std::uint8_t { voter, learner, replacement };

  // See Node::add_learner(), Node::promote_learner() and Node::replace_server().
  [[nodiscard]] Task<> admit(ServerId id, std::string address, As role);
  [[nodiscard]] Task<> promote(ServerId id);
  [[nodiscard]] Task<> replace(ServerId id, std::string address);

  [[nodiscard]] PeerAddresses addresses_of_peers() const;
  [[nodiscard]] Task<> confirm_members(std::string_view operation);
  [[nodiscard]] Task<> begin_to_add(ServerId id, const std::string& address, As role);
  // Waits until a member that joins is a voter, and any other one has the entries up to `goal`.
  [[nodiscard]] Task<> await_caught_up(ServerId id, std::string address, LogIndex goal);
  [[nodiscard]] bool needs_newcomer(ServerId id, As role) const;
  //   Throws     Error if there is no such member.
  [[nodiscard]] const Member& member_for(std::string_view operation, ServerId id) const;
  [[nodiscard]] bool is_silent(ServerId member) const;
  // Connects to a server that is not a member yet; to nobody with an empty list.
  void look_for(Addresses newcomer);
  [[nodiscard]] bool has_met_another(ServerId newcomer) const;
  [[nodiscard]] bool is_abandoned(const Member& member) const;
  // `trouble`: why this server cannot reach the address.
  [[nodiscard]] Error no_answer(ServerId id, const std::string& address,
                                const std::optional<Unreachable>& trouble) const;
  void move(Member member, const std::string& address, const std::optional<Unreachable>& trouble);
  void add_newcomer(ServerId id, const std::string& address, As role);
  [[nodiscard]] Task<std::vector<ServerId>> connected_peers();
  // Returns    whether a majority of the other voters is among `alive`, and has answered this
  //            leader.
  //   Throws     Error if most of them are down.
  [[nodiscard]] bool can_do_without(ServerId id, std::vector<ServerId> alive) const;
  void change_members(Membership next);

  NodeCore& node_;
  State& state_;
  const Addresses started_with_;
  LeadershipTransfer& transfer_;
  Reads& reads_;
  Mutex adding_;              // one at a time
  Addresses newcomer_;        // the address of a server that is being added
  int meetings_in_vain_ = 0;  // in a row, that ran out of time
  // What update_peers() depends on, when it was last called.
  std::optional<std::tuple<std::uint64_t, bool, Addresses>> peers_known_;
};

}  // namespace coracle::raft
