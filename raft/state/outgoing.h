// What the rules of State return: a message that may be sent once a change is on disk.
#pragma once

#include <optional>

#include <coracle/raft/storage.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// A message that names the term or the vote depends on their last change. One that acknowledges
// entries also depends on the last of these. It is sent when that change is durable, whatever has
// happened since.
template <class Message>
struct Outgoing {
  static constexpr bool kBorrowsNothing = true;  // runtime/tasks/spawned.h

  Message message;
  ChangeNumber durable_first = 0;  // sent once this change is durable
  Epoch epoch{};  // in which it was composed; in any other, a reply to it is not counted
};

template <class Message>
using Reply = std::optional<Outgoing<Message>>;  // nothing if the request was ignored

}  // namespace coracle::raft
