// The first line of each handler: a message is ignored if its header is wrong
// (identity/envelopes.h), or if no correct leader can have sent it. (N1, L3, A2)
#include <coracle/raft/state/state.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {

bool State::accept(const RequestHeader& header) {
  if (!takes_part()) return false;
  const MessageFault fault = envelopes_.fault_of(header);
  if (fault == MessageFault::none) {
    note_incarnation(header.from, header.incarnation);
    return true;
  }
  report_fault(header.from, fault);
  return false;
}

bool State::is_second_leader(ServerId sender, Term in) const {
  const bool led_by_self = led_term_ == term();  // even if it has stepped down since (B10)
  const bool led_by_another = last_leader_term_ == term() && last_leader_ != sender;
  return in == term() && (led_by_self || led_by_another);
}

// The leader of the current term or of a later one has all entries that are committed here (Leader
// Completeness), and a term has one leader (Election Safety; Raft Figure 3). Obeying any other
// server could lose acknowledged entries.
MessageFault State::fault_of(const AppendEntries& request) const {
  if (request.term < term()) return MessageFault::none;  // refused as stale, whatever it says
  if (is_second_leader(request.header.from, request.term)) return MessageFault::second_leader;
  // What comes before the beginning of this log is known only by its last term.
  const auto agrees = [this](LogPosition position) {
    const LogPosition beginning = log_.beginning();
    return position.index < beginning.index ? position.term <= beginning.term
                                            : log_.holds(position);
  };
  LogIndex index = request.previous.index;
  if (index < log_.beginning().index && !agrees(request.previous)) {
    return MessageFault::deletes_committed;
  }
  for (const Entry& entry : request.entries) {
    if (index >= commit_index_) break;
    ++index;
    if (!agrees({.term = entry.term, .index = index})) return MessageFault::deletes_committed;
  }
  return MessageFault::none;
}

bool State::accept(const AppendEntries& request) {
  if (!accept(request.header)) return false;
  const MessageFault fault = fault_of(request);
  if (fault == MessageFault::none) return true;
  report_fault(request.header.from, fault);
  return false;
}

bool State::accept(const RequestHeader& request, const ReplyHeader& reply) {
  if (!takes_part()) return false;
  const MessageFault fault = envelopes_.fault_of(request, reply);
  if (fault == MessageFault::none) {
    note_incarnation(reply.from, reply.incarnation);
    return true;
  }
  report_fault(reply.from, fault);
  return false;
}

void State::note_incarnation(ServerId server, const Incarnation& incarnation) {
  Peer* const peer = peers_.find(server);
  if (peer == nullptr || incarnation.directory != peer->directory) return;
  peer->seems_unreachable = false;
  if (peer->incarnation == incarnation.start) return;
  // A restarted follower may have lost entries: damage at the end of its log can look like a torn
  // write. (D4)
  if (leading_ && peer->incarnation != 0)
    leading_->follower(server).progress.begin_again(log_.last().index + 1);
  peer->begin_incarnation(incarnation.start);
}

// Once for each kind of fault and incarnation of a sender, so that no peer can flood the event log.
void State::report_fault(ServerId sender, MessageFault fault) {
  if (!peers_.member_or_stranger(sender).faults_reported.insert(fault).second) return;
  emit({.kind = EventKind::ignored_message, .peer = sender, .fault = fault});
}

}  // namespace coracle::raft
