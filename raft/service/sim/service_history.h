// What the servers of a simulated service have applied, and what its clients were told.
//
// Commands reach the log as they would in production, so nothing in them names their operation. A
// command with an idempotency key is recognized by its key. Any other is matched with the earliest
// entry that has the same bytes and reply, and that was applied while its client waited.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <coracle/raft/log/log.h>
#include <coracle/raft/service/sim/model.h>
#include <coracle/raft/watch.h>

namespace coracle::raft::service_detail {

// The keys of simulated clients begin with this, and are unique among all callers.
inline constexpr std::string_view kSimulatedKey = "simulated-";

class ServiceHistory {
 public:
  //   Borrows    `service` for its lifetime.
  explicit ServiceHistory(const Definition& service) : service_(service) {}

  // ---- Servers ----
  // Remembers which of the latest entries have a session or a key.
  void look_at(const Log& log);
  // A request has become these bytes.
  void encoded(const Method& method, const SharedBytes& request, const SharedBytes& command);
  [[nodiscard]] bool has(LogIndex index) const {
    return is_open_ && !run_.log.empty() && index <= run_.log.back().at.index;
  }
  // Returns    the name of a command that a server is about to apply.
  [[nodiscard]] std::string begins(const raft::Command& command);
  // `previous` is the server's command before it, or 0 if that is not known.
  void applied(const raft::Command& command, const SharedBytes& result, LogIndex previous);
  void saved(LogIndex index, SavedState state);

  // ---- Clients ----
  // Returns    the number of an operation that begins now.
  std::size_t begin(Operation operation);
  [[nodiscard]] const Operation& operation(std::size_t number) const {
    return run_.operations[number];
  }
  // `read` is the last entry that a query has seen, if the server says so.
  void answered(std::size_t number, std::string reply, std::optional<LogIndex> read = {});
  void identified(std::size_t number, Caller caller) {
    run_.operations[number].caller = std::move(caller);
  }
  void failed(std::size_t number) { run_.operations[number].has_failed = true; }
  // The service has code besides its state machine, which may refuse any request, and send
  // commands.
  void expect_own_code() { has_own_code_ = true; }
  [[nodiscard]] bool has_own_code() const { return has_own_code_; }

  // ---- Judging ----
  // Has the model judge the commands that are new.
  //   Requires   no current loop.
  void let_model_follow();
  // Keeps the first mistake, and closes the history.
  void note(const std::string& mistake);
  [[nodiscard]] bool has_mistake() const { return !mistake_.empty(); }
  // Nothing is recorded afterwards, except for a mistake.
  void close() { is_open_ = false; }
  [[nodiscard]] bool is_open() const { return is_open_; }
  // Closes the history, and adds the commands of the timers that are left.
  //   Returns    the mistake; an empty text if there is none.
  //   Requires   no current loop.
  [[nodiscard]] std::string verdict();

  [[nodiscard]] const std::vector<Logged>& log() const { return run_.log; }
  // Returns    all events, with positions that name no cluster.
  [[nodiscard]] const std::vector<WatchEvent>& events() const { return events_; }
  [[nodiscard]] std::string lines() const;
  [[nodiscard]] std::string describe(std::span<const std::byte> command) const;

 private:
  struct Origin {
    bool in_session = false;
    std::optional<std::string> key{};
    Duration lifetime{};
  };
  // Several requests may become the same command.
  struct Encoding {
    const Method* method = nullptr;
    std::string text{};
    std::set<std::uint64_t> requests{};  // hashes
  };

  [[nodiscard]] std::size_t position_at(LogIndex index) const;
  [[nodiscard]] Logged logged(const raft::Command& command) const;
  void append(Logged entry);
  void check_key(const Origin& origin);
  void dissent(std::size_t place, Done done);
  [[nodiscard]] std::vector<std::size_t> candidates_for(const Operation& operation) const;
  void assign_unanswered();

  const Definition& service_;
  Run run_;
  std::optional<Logged> unfinished_;  // begun, and applied nowhere
  std::vector<WatchEvent> events_;
  std::map<LogPosition, Origin> origins_;
  std::map<std::uint64_t, Encoding> encodings_;            // by the hash of the command
  std::map<std::string, std::vector<std::size_t>> keyed_;  // positions, by key
  std::map<std::size_t, const Encoding*> unclaimed_;       // commands of sessions, by position
  std::string mistake_;
  Judge judge_{service_, run_};
  bool is_judged_ = false;
  bool is_open_ = true;
  bool has_own_code_ = false;
};

}  // namespace coracle::raft::service_detail
