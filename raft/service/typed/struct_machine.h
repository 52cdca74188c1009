// The state machine of a service whose state is a struct or a DatabaseState.
// docs/reference/disk-format.md has the format of its commands, results and snapshots.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include <coracle/raft/database_state.h>
#include <coracle/raft/service/typed/definition.h>
#include <coracle/runtime/log_throttle.h>

namespace coracle::raft::service_detail {

// Other servers apply this command, so to go on would lose data.
class WrongBinary final : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

class StructMachine final : public DurableStateMachine {
 public:
  //   Throws     std::logic_error if a command is newer than the service, or as
  //              check_all_versions_named().
  //   Borrows    `service` for its lifetime.
  StructMachine(const Definition& service, const std::string& directory);

  Task<std::vector<SharedBytes>> apply(std::span<const raft::Command> commands) override;
  Task<std::unique_ptr<StateImage>> image() override;
  Task<> restore(SnapshotReader& in) override;
  [[nodiscard]] bool can_abandon_restore() const override { return true; }
  [[nodiscard]] std::uint64_t newest_behaviour() const override { return service_.version; }
  [[nodiscard]] std::string state_machine_name() const override { return service_.name; }
  [[nodiscard]] StateMachineKind state_machine_kind() const override {
    return StateMachineKind::typed;
  }
  [[nodiscard]] LayoutRules layout_rules() const override;

  DurableStateMachine* as_durable() override { return database_ == nullptr ? nullptr : this; }
  Task<std::vector<SharedBytes>> load_progress() override;
  Task<> commit(const ApplyProgress& progress) override;

  //   Requires   no other call in progress.
  [[nodiscard]] Task<SharedBytes> query(const Method& method, SharedBytes request,
                                        const Caller& caller);
  [[nodiscard]] const void* state() const { return state_.get(); }
  // From now on, `call` learns of each command, of its exceptions, and of migrations.
  void report_to(MachineCall& call) {
    call_ = &call;
    report_migrations();
  }
  // Return     nothing if the state has no member `migrations`.
  //   Requires   no other call in progress.
  [[nodiscard]] std::optional<Migrations> migrations() const;
  [[nodiscard]] std::optional<MigrationStatus> migration_status() const;

 private:
  struct Failure {
    std::string_view command;
    LogIndex index;
    std::string why;
  };

  [[nodiscard]] SharedBytes apply_one(const raft::Command& command);
  [[nodiscard]] SharedBytes run(const Method& method, net::Unpacker& request, raft::Step* step);
  void join_transaction();
  [[nodiscard]] Task<> restore_struct(SnapshotReader& in);
  [[nodiscard]] Task<> restore_database(SnapshotReader& in);
  [[nodiscard]] Task<> replace_struct(std::shared_ptr<void> other);

  // ---- struct_migrations.cc ----
  // Applies the next call of a part, or else the whole command. Throws what the migration throws.
  void migrate(const Method& method, net::Unpacker& request, raft::Step& step);
  void call_migration(const Method& method, raft::Step& step);
  void report_migrations();
  //   Throws     WrongBinary.
  void demand_retired_migrations() const;
  // A database keeps `migrations` in a progress record, which the node does not see.
  void take_migrations_from(std::vector<SharedBytes>& records);
  void commit_with_migrations(const ApplyProgress& progress);

  const Definition& service_;
  std::shared_ptr<void> state_;
  DatabaseState* database_ = nullptr;  // the same object, if it is one
  bool is_in_transaction_ = false;
  MachineCall* call_ = nullptr;
  std::vector<std::string_view> uncounted_;  // commands that have thrown
  std::vector<std::byte> reply_;
  Duration busy_for_{};  // since other tasks had a turn, at most
  bool are_commands_short_ = false;
  std::optional<Failure> unreported_;  // the latest
  LogThrottle failures_;
  std::uint32_t calls_left_ = 0;  // of the part of a migration that is being applied
  std::string migration_failure_;
  Migrations stored_migrations_;  // in the database
};

// Reads a command up to its request.
//   Returns    nullptr if the service has no such command.
[[nodiscard]] const Method* take_method(const Definition& service, net::Unpacker& command);

// Returns    the caller in a command; an unknown one if there is none.
[[nodiscard]] Caller recorded_caller(std::span<const std::byte> command);

// Returns    a command that has no caller, with this one.
[[nodiscard]] SharedBytes with_caller(std::span<const std::byte> command, const Caller& caller);

// Returns    the answer to a command that is newer than the cluster.
[[nodiscard]] Refused refusal_before_upgrade();

// Returns    the Refused that a result of this state machine stands for, if any. The same as
//            reply_for() throws, unless the service has a state machine of its own.
[[nodiscard]] std::optional<Refused> refusal_in(const Method& method,
                                                std::span<const std::byte> result);

}  // namespace coracle::raft::service_detail
