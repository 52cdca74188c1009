// Why a leader no longer leads. Only what led to the election counts: a server that was cut off or
// paused meanwhile may have seen the same leader fail later, in another way.
#include <algorithm>
#include <chrono>

#include <coracle/raft/delays/pauses.h>
#include <coracle/raft/service/elections/account.h>

namespace coracle::raft::service_detail {
namespace {

using std::chrono::microseconds;

bool departs_by(const Stretch& stretch, EventKind kind) {
  return stretch.departure != nullptr && stretch.departure->is(kind);
}

// Returns    for how long it had no contact with the leader, or as that leader with a majority.
Duration without_contact(const Stretch& stretch) {
  const ObservedEvent& departure = *stretch.departure;
  return microseconds(departure.at - departure.since.value_or(departure.at));
}

bool has_missed_leader(const Stretch& stretch) {
  return departs_by(stretch, EventKind::began_pre_vote) ||
         departs_by(stretch, EventKind::lost_machine) ||
         departs_by(stretch, EventKind::became_candidate) ||
         (departs_by(stretch, EventKind::adopted_term) &&
          without_contact(stretch) >= stretch.incarnation->told.timing.timeout_min);
}

Finding missed_by(const Stretch& follower) {
  const bool is_gone = departs_by(follower, EventKind::lost_machine);
  return {is_gone ? Cause::unreachable : Cause::silent, follower.server(), follower.departure};
}

// Returns    the event by which it has learned of a term after that of the old leader.
const ObservedEvent* first_adoption(const Stretch& stretch) {
  const auto found = std::ranges::find_if(
      stretch.events, [](const ObservedEvent& event) { return event.is(EventKind::adopted_term); });
  return found == stretch.events.end() ? nullptr : &*found;
}

class Inquiry {
 public:
  explicit Inquiry(const Account& account) : account_(account) {
    for (const Stretch& stretch : account.stretches) {
      if (departs_by(stretch, EventKind::stepped_down)) leader_ = &stretch;
    }
  }

  [[nodiscard]] Finding find() const {
    for (const auto look :
         {&Inquiry::transfer, &Inquiry::own_step_down, &Inquiry::end_of_process, &Inquiry::deposed,
          &Inquiry::as_followers_saw_it, &Inquiry::beginning}) {
      const Finding found = (this->*look)();
      if (found.cause != Cause::unknown) return found;
    }
    return {};
  }

 private:
  // The new leader and its voters; while there is none, all servers.
  [[nodiscard]] bool has_elected(const Stretch& stretch) const {
    if (account_.after.term == 0 || stretch.server() == account_.after.server) return true;
    const ObservedEvent* const vote = stretch.last(EventKind::granted_vote);
    return vote != nullptr && vote->term == account_.after.term &&
           vote->peer == account_.after.server;
  }

  [[nodiscard]] bool has_raised_term(ServerId candidate) const {
    return candidate == account_.after.server ||
           std::ranges::any_of(account_.stretches, [&](const Stretch& stretch) {
             const ObservedEvent* const adopted = first_adoption(stretch);
             return adopted != nullptr && adopted->peer == candidate &&
                    adopted->term == account_.before.term + 1;
           });
  }

  // Its voters know. That it has won says nothing: the request may never have reached it.
  [[nodiscard]] bool has_stood_on_request(ServerId successor) const {
    const auto tells = [&](const ObservedEvent& vote) {
      return vote.is_for_transfer && vote.peer == successor &&
             vote.term == account_.before.term + 1;
    };
    return std::ranges::any_of(account_.stretches, [&](const Stretch& voter) {
      return std::ranges::any_of(voter.events, tells);
    });
  }

  // Returns    why the old leader has asked this server to take over. After requests with different
  //            causes that is open: the successor may have accepted an earlier one.
  [[nodiscard]] Cause why_asked(const ObservedEvent* begun, ServerId successor) const {
    if (begun == nullptr || begun->peer != successor || !begun->cause) return Cause::transfer;
    const bool had_other_cause =
        std::ranges::any_of(leader_->incarnation->told.events, [&](const ObservedEvent& event) {
          return event.is(EventKind::began_transfer) && event.term == begun->term &&
                 event.peer == successor && event.cause != begun->cause;
        });
    return had_other_cause ? Cause::transfer : cause_of(*begun->cause);
  }

  // The successor knows the cause, and so does the old leader. Either may have forgotten it.
  [[nodiscard]] Finding transfer() const {
    const ObservedEvent* const begun =
        leader_ == nullptr ? nullptr : leader_->last(EventKind::began_transfer);
    for (const Stretch& successor : account_.stretches) {
      if (!departs_by(successor, EventKind::accepted_transfer)) continue;
      if (!has_raised_term(successor.server())) continue;
      const std::optional<TransferCause> told = successor.departure->cause;
      const Cause cause = told ? cause_of(*told) : why_asked(begun, successor.server());
      return {cause, successor.server(), successor.departure};
    }
    if (begun == nullptr || !begun->cause || !has_stood_on_request(begun->peer)) return {};
    const Stretch* const successor = account_.stretch_of(begun->peer);
    if (successor != nullptr && successor->departure != nullptr) return {};
    return {why_asked(begun, begun->peer), begun->peer, begun};
  }

  // Returns    the old leader's pause, if it explains why followers have missed that leader: it was
  //            long enough, began before they could time out, and the leader did not recover.
  [[nodiscard]] const ObservedEvent* decisive_pause() const {
    const ObservedEvent& departure = *leader_->departure;
    const Timing& timing = leader_->incarnation->told.timing;
    for (const ObservedEvent& pause : leader_->events) {
      if (pause.number > departure.number) break;
      if (pause.kind != kWasPaused || !pause.since || !departure.since) continue;
      const Duration last_run =
          microseconds(*pause.since) - Pauses(timing.heartbeat).unnoticed_max();
      const bool is_deposed_at_once = departure.reason == StepDown::higher_term &&
                                      microseconds(departure.at - pause.until) < timing.timeout_max;
      if (microseconds(pause.until) - last_run >= timing.timeout_min &&
          last_run - microseconds(*departure.since) < timing.timeout_min &&
          (*departure.since <= pause.until || is_deposed_at_once))
        return &pause;
    }
    return nullptr;
  }

  [[nodiscard]] Finding by_leader(Cause cause) const {
    return {cause, leader_->server(), leader_->departure};
  }

  [[nodiscard]] Finding own_step_down() const {
    if (leader_ == nullptr) return {};
    const StepDown reason = leader_->departure->reason;
    if (reason == StepDown::none || reason == StepDown::higher_term) return {};
    if (reason == StepDown::stalled_disk) return by_leader(Cause::slow_disk);
    if (reason != StepDown::no_quorum) return by_leader(Cause::stepped_down);
    const ObservedEvent* const pause = decisive_pause();
    if (pause != nullptr) return {Cause::paused, leader_->server(), pause};
    return by_leader(Cause::lost_majority);
  }

  // Returns    whether the end of the process, as this follower saw it, has led to the election. A
  //            slow follower may see it afterwards.
  [[nodiscard]] bool has_mattered(const Stretch& follower) const {
    if (account_.after.term == 0 || follower.server() == account_.after.server) return true;
    const Stretch* const winner = account_.stretch_of(account_.after.server);
    if (winner == nullptr || winner->departure == nullptr)
      return has_elected(follower) && follower.last(EventKind::granted_pre_vote) != nullptr;
    return std::ranges::any_of(winner->events, [&](const ObservedEvent& event) {
      return event.is(EventKind::received_pre_vote) && event.peer == follower.server();
    });
  }

  // A firewall that refuses connections makes a leader look dead, until that leader tells.
  [[nodiscard]] Finding end_of_process() const {
    for (const Stretch& follower : account_.stretches) {
      if (!departs_by(follower, EventKind::lost_leader) || !has_mattered(follower)) continue;
      const Cause cause = leader_ == nullptr ? Cause::ended : Cause::lost_majority;
      return {cause, follower.server(), follower.departure};
    }
    return {};
  }

  // The old leader has learned of a later term.
  [[nodiscard]] Finding deposed() const {
    if (leader_ == nullptr) return {};
    if (const ObservedEvent* const pause = decisive_pause())
      return {Cause::paused, leader_->server(), pause};
    if (without_contact(*leader_) < leader_->incarnation->told.timing.timeout_min) {
      const ObservedEvent* const adopted = first_adoption(*leader_);
      const bool is_by_winner = adopted == nullptr || adopted->peer == account_.after.server;
      return is_by_winner ? Finding() : Finding{Cause::later_term, leader_->server(), adopted};
    }
    bool is_confirmed = false;
    bool is_contradicted = false;
    for (const Stretch& voter : account_.stretches) {
      if (&voter == leader_ || voter.departure == nullptr || !has_elected(voter)) continue;
      (has_missed_leader(voter) ? is_confirmed : is_contradicted) = true;
    }
    const bool was_cut_off =
        leader_->departure->ran >= leader_->incarnation->told.timing.timeout_min &&
        (is_confirmed || !is_contradicted);
    return was_cut_off ? by_leader(Cause::lost_majority) : Finding();
  }

  // If the winner has forgotten, a pre-vote for it shows that it was not asked to take over.
  [[nodiscard]] Finding as_followers_saw_it() const {
    const Stretch* const winner = account_.stretch_of(account_.after.server);
    if (winner != nullptr && winner != leader_ && winner->departure != nullptr) {
      if (!has_missed_leader(*winner)) return {};
      return missed_by(*winner);
    }
    for (const Stretch& voter : account_.stretches) {
      const bool is_witness =
          account_.after.term == 0 ||
          (has_elected(voter) && voter.last(EventKind::granted_pre_vote) != nullptr);
      if (is_witness && has_missed_leader(voter)) return missed_by(voter);
    }
    return {};
  }

  [[nodiscard]] Finding beginning() const {
    for (const Stretch& stretch : account_.stretches) {
      const ObservedEvent* const won = stretch.last(EventKind::became_leader);
      const bool has_empty_log = won != nullptr && (won->log_term == 0U || won->term == 1);
      if (has_empty_log && account_.before.term == 0) return {Cause::first, stretch.server(), won};
    }
    return {account_.after.term == 1 ? Cause::first : Cause::unknown};
  }

  const Account& account_;
  const Stretch* leader_ = nullptr;  // of the old leader, if that remembers the end of its term
};

}  // namespace

Finding find_cause(const Account& account) { return Inquiry(account).find(); }

Cause cause_of(TransferCause cause) {
  switch (cause) {
    case TransferCause::requested: return Cause::requested;
    case TransferCause::removal: return Cause::removal;
    case TransferCause::stopping: return Cause::shutdown;
    case TransferCause::slow_disk: return Cause::slow_disk;
    case TransferCause::slow_apply: return Cause::slow_apply;
    case TransferCause::packet_loss: return Cause::packet_loss;
    case TransferCause::priority: return Cause::priority;
    case TransferCause::full_disk: return Cause::full_disk;
  }
  return Cause::transfer;  // of a later release
}

std::string_view cause_in_page(const Finding& finding) {
  using enum Cause;
  if (finding.cause == slow_disk && finding.proof->is(EventKind::stepped_down)) return "other";
  switch (finding.cause) {
    case ended: return "kill";
    case silent: return "silence";
    case paused: return "pause";
    case unreachable:
    case lost_majority: return "cut";
    case shutdown: return "stop";
    case slow_disk:
    case full_disk:
    case slow_apply:
    case packet_loss:
    case priority:
    case requested:
    case removal:
    case transfer: return "transfer";
    case unknown:
    case first:
    case later_term:
    case stepped_down: break;
  }
  return "other";
}

std::string_view to_string(Cause cause) {
  switch (cause) {
    case Cause::unknown: break;
    case Cause::first: return "first";
    case Cause::ended: return "ended";
    case Cause::unreachable: return "unreachable";
    case Cause::silent: return "silent";
    case Cause::paused: return "paused";
    case Cause::lost_majority: return "lost_majority";
    case Cause::later_term: return "later_term";
    case Cause::stepped_down: return "stepped_down";
    case Cause::slow_disk: return "slow_disk";
    case Cause::full_disk: return "full_disk";
    case Cause::slow_apply: return "slow_apply";
    case Cause::packet_loss: return "packet_loss";
    case Cause::priority: return "priority";
    case Cause::requested: return "operator";
    case Cause::removal: return "removal";
    case Cause::shutdown: return "shutdown";
    case Cause::transfer: return "transfer";
  }
  return "unknown";
}

}  // namespace coracle::raft::service_detail
