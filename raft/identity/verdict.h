// Whether a server may take part in its cluster: what members object, and whether it must end.
// docs/internals/identity.md has the rules. (D8, D12, M11)
#pragma once

#include <map>
#include <string>
#include <vector>

#include <coracle/raft/events.h>
#include <coracle/raft/log/messages.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// Why a server must not take part, and what its operator should do.
struct Objection {
  MessageFault fault = MessageFault::none;
  std::string advice{};

  // Return     the objection in a refused hello; that against an old copy; and that against a start
  //            with other members than the cluster has.
  [[nodiscard]] static Objection of(const HelloReply& refusal, const Release& knows);
  [[nodiscard]] static Objection to_old_copy();
  [[nodiscard]] static Objection to_lone_start(const std::vector<ServerId>& members);
  [[nodiscard]] static Objection to_members(const std::vector<ServerId>& members,
                                            const std::vector<ServerId>& started_with);
};

class Verdict {
 public:
  // Returns    whether the server may vote, stand for election, and acknowledge entries.
  [[nodiscard]] bool takes_part() const { return fatal_refusal_.empty() && accuser_ == kNobody; }

  // Returns    why the server must end; empty if it may run.
  [[nodiscard]] const std::string& fatal_refusal() const { return fatal_refusal_; }
  void refuse_fatally(std::string advice) { fatal_refusal_ = std::move(advice); }

  // An objection stands until the same member withdraws it.
  //   Return     whether that is news.
  bool raise(ServerId member, Objection objection);
  bool withdraw(ServerId member);
  // Returns    the members that object for this reason.
  [[nodiscard]] std::vector<ServerId> objectors(MessageFault fault) const;
  // Returns    a member with proof that this server has forgotten something; kNobody if none has.
  [[nodiscard]] ServerId accuser() const { return accuser_; }
  // Returns    the gravest objection, as a sentence; empty if there is none.
  [[nodiscard]] std::string objection() const;
  // Returns    the objection of a member, as a sentence.
  //   Requires   that the member objects.
  [[nodiscard]] std::string objection_of(ServerId member) const;

 private:
  void find_accuser();

  std::map<ServerId, Objection> objections_;
  ServerId accuser_ = kNobody;
  std::string fatal_refusal_;
};

}  // namespace coracle::raft
