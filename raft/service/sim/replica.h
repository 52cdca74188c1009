// A copy of a service's state machine in the simulator, and the log that it is given.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/log/bytes_codec.h>
#include <coracle/raft/service/typed/definition.h>
#include <coracle/runtime/sim/simulation.h>

namespace coracle::raft::service_detail {

// Something is wrong with the service. The first line says what, and at which command.
class Mistake final : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A snapshot in memory. The order of its records does not count.
struct SavedState {
  std::vector<std::vector<std::byte>> records{};
  std::uint64_t behaviour = 1;

  [[nodiscard]] bool operator==(const SavedState& other) const;
};
CORACLE_FIELDS(SavedState, records, behaviour)

// What a command has done on one replica.
struct Done {
  SharedBytes result{};
  CommandEffects effects{};
  std::optional<SavedState> state{};  // only after the last command of a batch, and with images

  [[nodiscard]] bool agrees_with(const Done& other) const;
};
CORACLE_FIELDS(Done, result, effects, state)

// A raft::Command that owns its data.
struct Logged {
  LogPosition at{};
  std::int64_t log_time = 0;
  Duration steady_time{};
  std::uint64_t behaviour = 1;
  std::uint64_t fencing_token = 0;
  std::optional<std::string> timer{};
  SharedBytes data{};
  std::string method{};  // empty for the timer of a StateMachine
  std::string text{};    // for people
  Done done{};           // on the server that has applied it first
  std::uint64_t cluster_version = kNewestRelease;

  //   Borrows    this object and `effects`.
  [[nodiscard]] raft::Command as_command(CommandEffects& effects) const;
};
CORACLE_FIELDS(Logged, at, log_time, steady_time, behaviour, fencing_token, timer, data, method,
               text, done, cluster_version)

// Calls apply(). `name` is that of the first command.
//   Throws     Mistake if it throws, or lacks results.
[[nodiscard]] Task<std::vector<SharedBytes>> apply_named(StateMachine& machine,
                                                         std::span<const raft::Command> commands,
                                                         std::string name);
// Calls image().
//   Returns    nullptr also if it throws; then `failure` says what.
[[nodiscard]] Task<std::unique_ptr<StateImage>> image_or_none(StateMachine& machine,
                                                              std::string& failure);

// Its functions throw Mistake if the state machine throws, or never answers.
class Replica {
 public:
  //   Borrows    `service` for its lifetime.
  [[nodiscard]] static Task<Replica> open(const Definition& service);

  [[nodiscard]] Task<> replay(std::span<const Logged> commands);
  [[nodiscard]] Task<Done> apply_one(const Logged& command);
  // Returns    the reply to a query, or its refusal, as text.
  [[nodiscard]] Task<std::string> answer(const Method& method, SharedBytes request, Caller caller);

  // Return     nothing if the state machine has no images.
  [[nodiscard]] Task<std::unique_ptr<StateImage>> image() {
    return image_or_none(*machine_, image_failure_);
  }
  [[nodiscard]] static Task<std::optional<SavedState>> write(std::unique_ptr<StateImage> image,
                                                             std::uint64_t behaviour);
  [[nodiscard]] Task<std::optional<SavedState>> save(std::uint64_t behaviour);
  [[nodiscard]] Task<> restore(const SavedState& state);

  [[nodiscard]] const StateMachine& machine() const { return *machine_; }
  // Returns    nothing if the service can have no migrations.
  [[nodiscard]] std::optional<Migrations> migrations() const;
  // Returns    what image() has thrown last; empty if it never has.
  [[nodiscard]] const std::string& image_failure() const { return image_failure_; }

 private:
  explicit Replica(const Definition& service)
      : service_(&service), machine_(service.make_machine("")) {}
  Task<Done> apply_unsaved(const Logged& command);
  Task<> commit(LogIndex index);

  const Definition* service_;
  std::unique_ptr<StateMachine> machine_;
  std::string image_failure_;
};

// Runs a check on a simulated host of its own.
class CheckingHost {
 public:
  explicit CheckingHost(std::function<Task<>()> check);

  // Lets the check go on until it has ended, or `pauses` is true.
  //   Returns    the message of what it throws; else an empty text.
  //   Requires   no current loop.
  [[nodiscard]] std::string run(const bool& pauses = false);

 private:
  const std::function<Task<>()> check_;
  coracle::sim::Simulation world_{1};
  coracle::sim::Host& host_ = world_.add_host("model");
};

[[nodiscard]] inline std::string mistake_found_by(std::function<Task<>()> check) {
  return CheckingHost(std::move(check)).run();
}

}  // namespace coracle::raft::service_detail
