// Gives a server's page the failovers that `elections` would print.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include <coracle/raft/service/elections/account.h>
#include <coracle/raft/service/view/live_view.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

// It remembers as much as the servers do, and also what they have told before a restart.
class AccountFeed {
 public:
  // As LiveViewOptions::on_answer.
  void take(ServerId server, const Observation& seen, std::int64_t clock);

  // Tells the view each account that is new, or has changed because another server has told more.
  //   Returns    never.
  //   Canceled   throws.
  //   Borrows    this feed and `view`.
  [[nodiscard]] Task<> run(LiveView& view);

 private:
  struct Incarnation {
    Observation told{};  // the latest answer
    ServerHistory history{};
    std::uint64_t last_event = 0;
    std::int64_t clock = 0;
  };
  struct Told {
    std::ptrdiff_t witnesses = 0;
    std::string fields{};
  };

  [[nodiscard]] ServerReports reports() const;
  void tell_gap(LiveView& view, const Account& account, const ServerReports& all);
  void tell_outage(LiveView& view, const Account* account, const ServerReports& all);

  std::deque<Incarnation> incarnations_;  // the oldest first
  coracle::Event has_news_;
  std::map<Term, Told> told_;  // by the new leader's term
  std::string told_outage_ = Json().print();
};

}  // namespace coracle::raft::service_detail
