// How a StructMachine applies the commands of migration_commands.h, and keeps their progress.
#include <algorithm>
#include <exception>

#include <coracle/raft/service/typed/migration_commands.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>

namespace coracle::raft::service_detail {
namespace {

// The node's own records begin with a length, and none is as long as these letters would say.
constexpr std::string_view kMigrationsRecordMark = "coracle migrations\n";

template <class Request>
Request request_in(net::Unpacker& in) {
  Request request;
  if (!net::unpack_value(in, request))
    throw WrongBinary("this binary cannot read a command for migrations: " + in.error());
  return request;
}

}  // namespace

// A part comes here once for each of its calls, so that apply() can let other tasks run in between.
void StructMachine::migrate(const Method& method, net::Unpacker& request, raft::Step& step) {
  Migrations& progress = service_.migrations_in(state_.get());
  if (!method.migrate) {
    const std::uint64_t first = std::min(request_in<FirstVersion>(request).version, step.behaviour);
    if (progress.running == 0) progress.finished = std::max(progress.finished, first);
    return;
  }
  if (progress.has_finished(method.since)) return;
  if (progress.running != 0 && progress.running != method.since) return;
  if (calls_left_ == 0) calls_left_ = request_in<MigrationPart>(request).calls;
  if (calls_left_ > 0) call_migration(method, step);
}

// The cursor is encoded between any two calls, so a server that has restarted gets the same one.
void StructMachine::call_migration(const Method& method, raft::Step& step) {
  Migrations& progress = service_.migrations_in(state_.get());
  const std::uint32_t calls_left = std::exchange(calls_left_, 0) - 1;
  const Object cursor = make_object(*method.cursor);
  net::Unpacker in(progress.cursor.bytes);
  if (!method.cursor->unpack(in, cursor.get())) {
    throw WrongBinary("this binary cannot read the cursor of the migration to version " +
                      std::to_string(method.since) + ", so its type has changed: " + in.error());
  }
  step.caller = Caller::service();
  bool is_last = false;
  try {
    is_last = method.migrate(state_.get(), cursor.get(), step);
  } catch (...) {
    progress.running = method.since;
    progress.has_failed = true;
    migration_failure_ = describe_exception(std::current_exception());
    throw;
  }
  if (is_last) {
    progress = {.finished = method.since};
    return;
  }
  const SharedBytes packed = Value(*method.cursor, cursor.get()).packed();
  const std::span<const std::byte> bytes = packed;
  progress.cursor.bytes.assign(bytes.begin(), bytes.end());
  progress.running = method.since;
  progress.has_failed = false;
  ++progress.calls;
  calls_left_ = calls_left;
}

void StructMachine::demand_retired_migrations() const {
  if (service_.migrations_in == nullptr) return;
  if (!service_.migrations_in(state_.get()).has_finished(service_.retired))
    throw WrongBinary(needs_retired_migration(service_));
}

std::optional<Migrations> StructMachine::migrations() const {
  if (service_.migrations_in == nullptr) return std::nullopt;
  return service_.migrations_in(state_.get());
}

std::optional<MigrationStatus> StructMachine::migration_status() const {
  if (service_.migrations_in == nullptr) return std::nullopt;
  const Migrations& progress = service_.migrations_in(state_.get());
  return MigrationStatus{.finished = progress.finished,
                         .next = next_migration(service_, progress),
                         .calls = progress.calls,
                         .has_failed = progress.has_failed,
                         .failure = progress.has_failed ? migration_failure_ : ""};
}

void StructMachine::report_migrations() {
  if (call_ != nullptr && service_.migrations_in != nullptr) call_->migration = migration_status();
}

// ---- With a database ----

void StructMachine::take_migrations_from(std::vector<SharedBytes>& records) {
  const auto is_own = [](const SharedBytes& record) {
    return record.text().starts_with(kMigrationsRecordMark);
  };
  const auto latest = std::find_if(records.rbegin(), records.rend(), is_own);
  if (latest == records.rend()) return;
  stored_migrations_ = unpacked<Migrations>(latest->view().subspan(kMigrationsRecordMark.size()));
  if (service_.migrations_in != nullptr) service_.migrations_in(state_.get()) = stored_migrations_;
  std::erase_if(records, is_own);
}

// Nothing is added before the first migration is due, so an earlier binary can still start.
void StructMachine::commit_with_migrations(const ApplyProgress& progress) {
  if (service_.migrations_in == nullptr) return database_->commit(progress);
  const Migrations& current = service_.migrations_in(state_.get());
  if (progress.replaces) stored_migrations_ = {};
  if (current == stored_migrations_) return database_->commit(progress);
  ApplyProgress extended = progress;
  extended.records.emplace_back(
      std::string(kMigrationsRecordMark).append(Value(current).packed().text()));
  database_->commit(extended);
  stored_migrations_ = current;
}

}  // namespace coracle::raft::service_detail
