// What a leader knows about one follower's log, and what it may send next. (Raft Figure 2:
// nextIndex and matchIndex.)
//
//            begin                    accept
//   election ------> probe: one at a ------> replicate: batch after batch,
//                    time, to find   <------ within the window
//                    where the logs   refuse        |
//                    meet                           | lost
//                      ^                  accept    v
//                      '---------------- wait for an answer to a heartbeat
//                           refuse
//
// Each heartbeat checks for the entry before the next one to send. So heartbeats find out which
// batches were lost and which have arrived, even without a reply to the batch.
#pragma once

#include <cstddef>

#include <coracle/raft/options.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

class Progress {
 public:
  // This server was elected, or has a new follower: probing begins at `next`, and nothing is known
  // to match. Requests up to `last_sent` do not count.
  void begin(LogIndex next, RequestId last_sent = 0);

  // The follower was restarted: probing begins at `next`, because it may have lost entries.
  // Messages that were in flight no longer count.
  void begin_again(LogIndex next);

  // matchIndex: up to here its log matches the leader's and is durable.
  [[nodiscard]] LogIndex matched() const { return matched_; }
  // nextIndex: the first entry to send.
  [[nodiscard]] LogIndex next() const { return next_; }
  [[nodiscard]] bool probes() const { return probes_; }
  [[nodiscard]] std::size_t messages_in_flight() const { return messages_; }
  [[nodiscard]] std::size_t bytes_in_flight() const { return bytes_; }

  // Returns whether entries may be sent now: there are some up to `last`, and the window is open.
  [[nodiscard]] bool may_send(LogIndex last, const Replication& limits) const;

  // A request with this many entries and bytes was sent; and a request is no longer in flight,
  // whether it got a reply or not. Requests sent earlier stop counting when the follower turns out
  // to have all entries, to miss one, or to be unreachable.
  //   Requires   request numbers that increase.
  void sent(RequestId request, LogIndex entries, std::size_t bytes);
  void ended(RequestId request, std::size_t bytes);

  // The follower has accepted a message with `entries` entries after index `previous`. It has all
  // of these entries, and they are durable up to `matched`.
  //   Returns    whether matched() is higher than before.
  //   Requires   matched <= previous + entries.
  bool accept(LogIndex previous, LogIndex entries, LogIndex matched);
  // The follower does not have the entry `previous`, and `next` is the entry to try instead.
  //   Returns    false if that is old news, which changes nothing: when many requests in flight are
  //              refused, entries are sent again only once. (A9)
  bool refuse(LogIndex previous, LogIndex next);
  // A request will get no reply, and may have arrived or not. Nothing is sent until the follower
  // answers another message. Then a probe is repeated; if it was replicating, all entries that are
  // not known to match are sent again.
  void lost(RequestId request);

 private:
  void forget_in_flight();

  LogIndex matched_ = 0;
  LogIndex next_ = 1;
  bool probes_ = true;
  bool waits_ = false;  // for any reply
  RequestId last_sent_ = 0;
  RequestId first_counted_ = 0;
  LogIndex sent_up_to_ = 0;  // by messages in flight
  std::size_t messages_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace coracle::raft
