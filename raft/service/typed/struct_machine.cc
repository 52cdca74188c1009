#include <coracle/raft/service/typed/struct_machine.h>

#include <algorithm>
#include <new>
#include <tuple>

#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/machine/free_aside.h>
#include <coracle/raft/service/typed/layout.h>
#include <coracle/raft/service/typed/migration_commands.h>
#include <coracle/raft/service/typed/struct_pieces.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/run_aside.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {

using runtime_detail::WorkerPool;

namespace {

// No MessagePack value begins with it, and so no reply.
constexpr std::byte kRefusalMark{0xc1};
using PackedRefusal = std::tuple<std::string, std::string, int>;

SharedBytes as_result(const Refused& refused) {
  std::vector<std::byte> bytes{kRefusalMark};
  net::Packer out(bytes);
  net::pack_value(out, PackedRefusal(refused.code(), refused.message(), refused.status()));
  return bytes;
}

constexpr std::string_view kDatabaseAdvice =
    "; if this server's volume is full, free some space, and start it again; if its database is "
    "damaged, move it away";

struct CommandHead {
  std::string_view name;
  std::uint64_t since = 0;
  const Method* method = nullptr;  // if this program has it
  bool has_caller = false;
};

CommandHead take_head(const Definition& service, net::Unpacker& in) {
  CommandHead head;
  std::uint32_t parts = 0;
  if (in.array(parts) && in.string(head.name) && net::unpack_value(in, head.since))
    head.method = service.find(head.name);
  head.has_caller = parts > 3;
  if (head.method != nullptr && head.method->kind == Method::Kind::query) head.method = nullptr;
  return head;
}

}  // namespace

std::optional<Refused> refusal_in(const Method& method, std::span<const std::byte> result) {
  if (method.decode || result.empty() || result.front() != kRefusalMark) return std::nullopt;
  const auto [code, message, status] = unpacked<PackedRefusal>(result.subspan(1));
  return Refused(code, message, status);
}

const Method* take_method(const Definition& service, net::Unpacker& command) {
  return take_head(service, command).method;
}

Caller recorded_caller(std::span<const std::byte> command) {
  net::Unpacker in(command);
  std::uint32_t parts = 0;
  std::string_view text;
  if (in.array(parts) && parts > 3 && in.skip(3) && in.string(text)) return Caller::parse(text);
  return {};
}

SharedBytes with_caller(std::span<const std::byte> command, const Caller& caller) {
  net::Unpacker in(command);
  std::uint32_t parts = 0;
  if (!in.array(parts) || parts != 3) return SharedBytes(command);
  std::vector<std::byte> bytes;
  net::Packer out(bytes);
  out.array(4);
  bytes.insert(bytes.end(), in.rest().begin(), in.rest().end());
  out.string(caller.to_string());
  return bytes;
}

Refused refusal_before_upgrade() {
  return Refused("unknown_command", "not all servers know this command: finish the upgrade", 501);
}

StructMachine::StructMachine(const Definition& service, const std::string& directory)
    : service_(service) {
  for (const Method& method : service.methods) {
    if (method.since <= service.version) continue;
    if (method.migrate) {
      throw std::logic_error(fmt::format(
          "there is a migration({0}), so the service needs version({0})", method.since));
    }
    throw std::logic_error(fmt::format("`{0}` has since({1}), so the service needs version({1})",
                                       method.name, method.since));
  }
  check_all_versions_named(service);
  if (service.has_struct()) {
    state_ = make_object(*service.state);
    return;
  }
  const std::shared_ptr<DatabaseState> database = service.open_database(directory);
  database_ = database.get();
  state_ = {database, service.data_in(*database)};
}

LayoutRules StructMachine::layout_rules() const { return layout_rules_of(service_); }

const void* struct_in(const StateMachine& machine) {
  return static_cast<const StructMachine&>(machine).state();
}

Task<std::vector<SharedBytes>> StructMachine::apply(std::span<const raft::Command> commands) {
  constexpr Duration kTurn = std::chrono::milliseconds(2);  // then heartbeats get theirs
  std::vector<SharedBytes> results;
  results.reserve(commands.size());
  const auto apply_next = [&] {
    SharedBytes result = apply_one(commands[results.size()]);
    if (calls_left_ == 0) results.push_back(std::move(result));  // else a migration goes on
    if (call_ != nullptr) call_->narrow(0, 0);                   // what follows is not its fault
  };
  if (service_.runs_on_thread) {
    co_await run_aside(WorkerPool::state, [&] {
      join_transaction();
      while (results.size() < commands.size()) apply_next();
    });
  }
  // The node may call this many times without waiting, as for a burst of timers.
  while (results.size() < commands.size()) {
    if (busy_for_ >= kTurn) {
      co_await yield();
      busy_for_ = {};
    }
    const TimePoint began = now() - busy_for_;
    // The exact clock costs as much as a short command. One that is long all of a sudden shows in
    // the coarse clock, at the kernel's next tick.
    runtime_detail::BackEnd& clocks = Loop::current().back_end();
    const Duration tick = clocks.coarse_now();
    do {
      apply_next();
    } while (are_commands_short_ && results.size() < commands.size() && calls_left_ == 0 &&
             clocks.coarse_now() == tick);
    const Duration before = std::exchange(busy_for_, now() - began);
    are_commands_short_ = busy_for_ - before < kTurn / 16;
  }
  for (const std::string_view command : std::exchange(uncounted_, {})) ++call_->exceptions[command];
  report_migrations();
  const std::optional<Failure> failure = std::exchange(unreported_, {});
  if (const std::uint64_t count = failure ? failures_.count() : 0) {
    log_error("event=command_threw command={} index={} error={} count={}", failure->command,
              failure->index, quote(failure->why), count);
  }
  co_return results;
}

// An exception must not end the server: all would end, and again at each start. Only a lack of
// memory does, because the other servers may have enough, and anything that may be an error of a
// database: no type tells those from a bug.
SharedBytes StructMachine::apply_one(const raft::Command& command) {
  net::Unpacker in(command.data);
  const auto [name, since, method, has_caller] = take_head(service_, in);
  if (in.failed()) {
    unreported_ = Failure{"none", command.index,
                          "not a command of this service: propose with ServiceServer::call()"};
    return as_result(Refused(kThrew, unreported_->why, 500));
  }
  if (since > command.behaviour) return as_result(refusal_before_upgrade());
  if (method == nullptr && is_for_migrations(name)) {
    throw WrongBinary(fmt::format(
        "this binary lacks the migration to version {}, which the log demands: it was retired "
        "too early, or added without a new version. Start a binary that has it",
        since));
  }
  if (method == nullptr) {
    throw WrongBinary("this binary lacks the command " + quote(name) +
                      ": it was removed, or added without since()");
  }
  if (service_.retired > 1 && name != kFirstVersionCommand) demand_retired_migrations();
  if (call_ != nullptr) call_->narrow(command.index, command.index, method->name.c_str());
  try {
    const table_detail::ReplacedCells replaced;
    raft::Step step(service_, command);
    if (method->run == nullptr) {
      migrate(*method, in, step);
      return {};
    }
    if (has_caller && !command.timer && reads_callers({.number = command.cluster_version}))
      step.caller = recorded_caller(command.data);
    return run(*method, in, &step);
  } catch (const Refused& refused) {
    if (command.timer || method->migrate)
      unreported_ = Failure{method->name, command.index, refused.what()};
    return as_result(method->migrate ? Refused(kThrew, refused.what(), 500) : refused);
  } catch (const WrongBinary&) {
    throw;
  } catch (const std::bad_alloc&) {
    throw;
  } catch (...) {
    const std::string why = describe_exception(std::current_exception());
    if (database_ != nullptr) throw std::runtime_error(why + std::string(kDatabaseAdvice));
    unreported_ = Failure{method->name, command.index, why};
    if (call_ != nullptr) uncounted_.emplace_back(method->name);
    return as_result(Refused(kThrew, why, 500));
  }
}

SharedBytes StructMachine::run(const Method& method, net::Unpacker& request, raft::Step* step) {
  reply_.clear();
  net::Packer out(reply_);
  if (!method.run(state_.get(), request, step, out)) {
    throw WrongBinary("this binary cannot read a request for " + quote(method.name) +
                      ", so its struct has changed: " + request.error() +
                      std::string(kAdviceOnFields));
  }
  return reply_;
}

Task<SharedBytes> StructMachine::query(const Method& method, SharedBytes request,
                                       const Caller& caller) {
  if (!service_.runs_on_thread && method.ask != nullptr) {
    const Object asked = object_in(request, method.request);
    const std::shared_ptr<const void> reply = method.ask(state_.get(), asked.get(), caller);
    co_return co_await pack_aside(Value(method.reply, reply.get()));
  }
  net::Unpacker in(request);
  raft::Step step(service_, {});
  step.caller = caller;
  if (!service_.runs_on_thread) co_return run(method, in, &step);
  co_return co_await run_aside(WorkerPool::state, [&] { return run(method, in, &step); });
}

// ---- Snapshots ----

// Nothing is applied meanwhile. Tables are only copied now, and encoded later.
Task<std::unique_ptr<StateImage>> StructMachine::image() {
  co_return co_await run_aside(WorkerPool::state, [this] {
    if (database_ != nullptr) {
      SavedFields fields;
      database_->save(fields);
      return std::move(fields).image();
    }
    Outline outline;
    net::Packer out = outline.packer();
    service_.state->pack(out, state_.get());
    return image_in_pieces(std::move(outline));
  });
}

Task<> StructMachine::restore(SnapshotReader& in) {
  Task<> restoring = database_ == nullptr ? restore_struct(in) : restore_database(in);
  co_await std::move(restoring);
  demand_retired_migrations();
  report_migrations();
}

// The node has verified the snapshot, and lets nobody read meanwhile. So the old state goes first.
Task<> StructMachine::restore_struct(SnapshotReader& in) {
  const Type& type = *service_.state;
  co_await replace_struct(make_object(type));
  std::optional<PieceReader> reader(std::in_place, type.shape());
  co_await free_aside_if_it_fails(reader->read(in, service_.runs_on_thread), reader);
  std::shared_ptr<void> restored = make_object(type);
  co_await run_aside(WorkerPool::state, [&] {
    reader->finish([&](net::Unpacker& rest) { return type.unpack(rest, restored.get()); });
  });
  co_await replace_struct(std::move(restored));
}

Task<> StructMachine::replace_struct(std::shared_ptr<void> other) {
  state_.swap(other);
  co_await run_aside(WorkerPool::state, [&other] { other.reset(); });
}

// ---- With a database ----

void StructMachine::join_transaction() {
  if (database_ != nullptr && !std::exchange(is_in_transaction_, true)) database_->begin();
}

Task<> StructMachine::restore_database(SnapshotReader& in) {
  RestoredFields fields;
  co_await run_aside(WorkerPool::state, [&] {
    join_transaction();
    if (service_.migrations_in != nullptr)
      service_.migrations_in(state_.get()) = {};  // an older snapshot lacks that field
    database_->restore(fields);
  });
  co_await fields.read(in);
}

Task<std::vector<SharedBytes>> StructMachine::load_progress() {
  std::vector<SharedBytes> records =
      co_await run_aside(WorkerPool::state, [this] { return database_->load_progress(); });
  take_migrations_from(records);
  if (!records.empty()) demand_retired_migrations();
  report_migrations();
  co_return records;
}

Task<> StructMachine::commit(const ApplyProgress& progress) {
  co_await run_aside(WorkerPool::state, [&] {
    join_transaction();
    commit_with_migrations(progress);
    is_in_transaction_ = false;
  });
}

}  // namespace coracle::raft::service_detail
