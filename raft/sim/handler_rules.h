// How one request may change a server: the rules of Figure 2 and of the dissertation, checked by
// comparing the server before and after the request, independently of how State decides.
#pragma once

#include <map>

#include <coracle/raft/events.h>
#include <coracle/raft/options.h>
#include <coracle/raft/sim/facts.h>
#include <coracle/raft/sim/message.h>
#include <coracle/raft/sim/wire_tap.h>

namespace coracle::raft::sim {

class HandlerRules {
 public:
  // An incarnation of a server begins: it has heard of no leader.
  void started(ServerId server) { contact_.erase(server); }
  // It gets a message.
  void receives(ServerId server, const Message& message, const Facts& facts);
  // It gets a part of one. (N6)
  void progresses(ServerId server, ServerId sender, const Facts& facts);
  // It has given up its leader, so it protects it no longer; or it has found it again. (H1, H3)
  void event(ServerId server, const Event& event);
  // Adds to the facts of a server which leader it has heard.
  void add_contact(ServerId server, Facts& facts) const;
  // It has handled a request.
  static void handled(const Handled& handled, const Options& options);

 private:
  struct Contact {
    ServerId leader = kNobody;
    TimePoint when{};
    bool given_up = false;
  };

  std::map<ServerId, Contact> contact_;
};

}  // namespace coracle::raft::sim
