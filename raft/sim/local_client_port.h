// Passes clients' requests to the node of a simulated server, as a service in the same process
// would.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/node.h>
#include <coracle/raft/replicated_map.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::sim {

class HostedService;

// A client wants a command applied;
struct AskedCommand {
  MapCommand command{};
  std::optional<SessionCommand> session{};
  Duration after{};            // asks only then
  bool insists = false;        // opens a session, and repeats the command until it has its result
  bool decides = false;        // through the server's latest Leadership; the value becomes its term
  bool is_random = false;      // a service gets one of its own commands instead
  std::size_t repetition = 0;  // how many came before it in a burst
  bool waits = true;           // under overload, instead of being refused
};
// or opens a session;
struct AskedSession {
  Duration idle_max{};
};
// or reads the map, after a read barrier or locally;
struct AskedRead {
  std::string key;
  std::optional<ReadBounds> local{};
};
// or an operator wants another server to lead: this one, or any.
struct AskedTransfer {
  ServerId to = kNobody;
};
using ClientRequest = std::variant<AskedCommand, AskedSession, AskedRead, AskedTransfer>;

struct ClientAnswer {
  enum class Kind : std::uint8_t {
    done,
    not_leader,  // nothing was done
    disk_full,   // the same
    unknown,
    expired,  // its session is unknown
    refused,  // nothing was done: see `why`
  };
  Kind kind = Kind::unknown;
  ServerId leader = kNobody;           // if not_leader: the leader, if known; or the new one
  std::string why{};                   // if refused
  SessionId session = 0;               // the opened session
  MapResult result{};                  // of a command
  std::optional<std::string> value{};  // the value that was read
  Freshness freshness{};               // of a local read; the position also of a command
  TimePoint asked_at{};                // by the server's clock
};

// Returns    the kind's name: "not_leader".
[[nodiscard]] std::string_view to_string(ClientAnswer::Kind kind);

// Runs in the process of a server, and belongs to its loop.
class LocalClientPort {
 public:
  using Answered = std::function<void(const ClientAnswer&)>;

  // The node has either a map or a service. Borrows everything for its lifetime.
  LocalClientPort(Node& node, const ReplicatedMap* map, HostedService* service)
      : node_(node), map_(map), service_(service) {}

  // Takes a request. `answered` is called once, or never if the process ends before.
  //   Requires   the loop of this process as the current one.
  void ask(ClientRequest request, Answered answered);

  // Serves the requests.
  //   Returns    never.
  [[nodiscard]] Task<> run(TaskGroup& group);

 private:
  struct Waiting {
    ClientRequest request;
    Answered answered;
  };

  [[nodiscard]] Task<> serve(Waiting waiting);
  [[nodiscard]] Task<ClientAnswer> answer(ClientRequest request);
  Task<MapResult> write(AskedCommand asked);
  Task<SharedBytes> propose(SharedBytes command, const AskedCommand& asked,
                            std::optional<Leadership> leadership);
  Task<> note_leaderships();
  Task<SharedBytes> insist_on(SharedBytes command);

  Node& node_;
  const ReplicatedMap* const map_;
  HostedService* const service_;
  std::deque<Waiting> waiting_;
  Condition asked_;
  std::optional<Leadership> leadership_;  // kept after its end
};

}  // namespace coracle::raft::sim
