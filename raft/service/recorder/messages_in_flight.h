// Finds out when a message was sent that arrives in a simulated cluster, and which ones never do.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include <coracle/raft/sim/message.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::service_detail {

class MessagesInFlight {
 public:
  struct Flight {
    sim::Message message;
    TimePoint sent{};
  };

  void sends(const sim::Message& message, TimePoint now);

  // Returns    when the message was sent that arrives now; or when the way was opened again, if it
  //            was lost before, because TCP sends again what is lost.
  [[nodiscard]] TimePoint arrives(const sim::Message& message, TimePoint now);

  // The way from one server to another is interrupted, or open again.
  //   Returns    the messages on it, which are lost.
  std::vector<Flight> interrupt(ServerId from, ServerId to);
  void open(ServerId from, ServerId to, TimePoint now);

 private:
  using Key = std::tuple<MessageKind, ServerId, ServerId, RequestId>;
  using Way = std::pair<ServerId, ServerId>;

  static Key key_of(const sim::Message& message) {
    return {message.kind, message.from, message.to, message.request};
  }

  struct State {
    Flight flight;
    bool over = false;  // it has arrived, or was lost
  };

  std::map<Key, State> flights_;
  std::deque<std::pair<TimePoint, Key>> oldest_;  // to forget them after some time
  std::map<Way, TimePoint> opened_;
};

}  // namespace coracle::raft::service_detail
