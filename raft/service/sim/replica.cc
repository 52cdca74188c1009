#include <coracle/raft/service/sim/replica.h>

#include <algorithm>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/durable_state_machine.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

class SnapshotInMemory final : public SnapshotSink, public SnapshotSource {
 public:
  Task<> write_block(std::span<const std::byte> block, bool /*is_last*/) override {
    bytes_.insert(bytes_.end(), block.begin(), block.end());
    co_return;
  }
  Task<bool> read_block(std::vector<std::byte>& out) override {
    out.insert(out.end(), bytes_.begin(), bytes_.end());
    co_return !std::exchange(bytes_, {}).empty();
  }

 private:
  std::vector<std::byte> bytes_;
};

[[noreturn]] void blame(const std::string& what, const std::exception& thrown) {
  throw Mistake(what + " has thrown " + quote(thrown.what()));
}

}  // namespace

bool SavedState::operator==(const SavedState& other) const {
  return std::is_permutation(records.begin(), records.end(), other.records.begin(),
                             other.records.end());
}

bool Done::agrees_with(const Done& other) const {
  return result == other.result && pack(effects) == pack(other.effects) &&
         (!state || !other.state || state == other.state);
}

raft::Command Logged::as_command(CommandEffects& effects) const {
  return {.index = at.index,
          .log_time = log_time,
          .data = data,
          .behaviour = behaviour,
          .term = at.term,
          .steady_time = steady_time,
          .fencing_token = fencing_token,
          .timer = timer,
          .cluster_version = cluster_version,
          .effects = &effects};
}

Task<std::vector<SharedBytes>> apply_named(StateMachine& machine,
                                           std::span<const raft::Command> commands,
                                           std::string name) {
  if (commands.size() > 1) name += " or one after it";
  const CrashReport::Activity activity("apply() of " + name, commands.back().index);
  std::vector<SharedBytes> results;
  try {
    results = co_await machine.apply(commands);
  } catch (const Canceled&) {
    throw;
  } catch (...) {
    throw Mistake(name + " has thrown " + quote(describe_exception(std::current_exception())));
  }
  if (results.size() != commands.size())
    throw Mistake("apply() must return one result for each command, also for " + name);
  co_return results;
}

Task<std::unique_ptr<StateImage>> image_or_none(StateMachine& machine, std::string& failure) {
  const CrashReport::Activity activity("image()", CrashReport::kAllCommands);
  try {
    co_return co_await machine.image();
  } catch (const std::exception& thrown) {
    failure = quote(thrown.what());
    co_return nullptr;  // it may have none for now
  }
}

Task<Replica> Replica::open(const Definition& service) {
  const CrashReport::Activity activity("making the state machine", 0);
  try {
    Replica replica(service);
    if (auto* const durable = replica.machine_->as_durable()) co_await durable->load_progress();
    co_return std::move(replica);
  } catch (const std::exception& thrown) {
    blame("making the state machine", thrown);
  }
}

Task<> Replica::commit(LogIndex index) {
  const ApplyProgress progress{.index = index};
  try {
    if (auto* const durable = machine_->as_durable()) co_await durable->commit(progress);
  } catch (const std::exception& thrown) {
    blame("commit()", thrown);
  }
}

Task<Done> Replica::apply_unsaved(const Logged& command) {
  constexpr Duration kPatience = std::chrono::minutes(5);
  Done done;
  const raft::Command whole = command.as_command(done.effects);
  const std::string name = name_of(command);
  try {
    const auto results =
        co_await with_timeout(kPatience, apply_named(*machine_, std::span(&whole, 1), name));
    done.result = results.front();
  } catch (const TimedOut&) {
    throw Mistake("apply() of " + name + " still waits after five minutes");
  }
  co_await commit(command.at.index);
  co_return done;
}

Task<> Replica::replay(std::span<const Logged> commands) {
  for (const Logged& each : commands) co_await apply_unsaved(each);
}

Task<Done> Replica::apply_one(const Logged& command) {
  Done done = co_await apply_unsaved(command);
  done.state = co_await save(command.behaviour);
  co_return done;
}

Task<std::string> Replica::answer(const Method& method, SharedBytes request, Caller caller) {
  const std::string name = "the query " + name_of(method, request);
  const CrashReport::Activity activity(name, CrashReport::kAllCommands);
  const Object asked = object_in(request, method.request);
  try {
    const SharedBytes reply = co_await service_->answer(method, *machine_, asked.get(), caller);
    co_return text_of(reply, method.reply);
  } catch (const Refused& refused) {
    if (refused.code() != kThrew) co_return text_of(refused);
    throw Mistake(name + " has thrown " + quote(refused.message()));
  } catch (const Error& thrown) {
    blame(name, thrown);
  }
}

Task<std::optional<SavedState>> Replica::write(std::unique_ptr<StateImage> image,
                                               std::uint64_t behaviour) {
  if (image == nullptr) co_return std::nullopt;
  const CrashReport::Activity activity("StateImage::write()", CrashReport::kAllCommands);
  SnapshotInMemory memory;
  SnapshotWriter out(memory, behaviour);
  try {
    co_await image->write(out);
  } catch (const std::exception& thrown) {
    blame("StateImage::write()", thrown);
  }
  co_await out.finish();
  SavedState state{.behaviour = behaviour};
  SnapshotReader in(memory);
  while (auto record = co_await in.read_encoded()) state.records.push_back(*std::move(record));
  co_return state;
}

Task<std::optional<SavedState>> Replica::save(std::uint64_t behaviour) {
  std::unique_ptr<StateImage> taken = co_await image();
  co_return co_await write(std::move(taken), behaviour);
}

Task<> Replica::restore(const SavedState& state) {
  const CrashReport::Activity activity("restore()", CrashReport::kAllCommands);
  SnapshotInMemory memory;
  SnapshotWriter out(memory);
  for (const auto& record : state.records) co_await out.write_encoded(record);
  co_await out.finish();
  SnapshotReader in(memory, state.behaviour);
  try {
    co_await machine_->restore(in);
    co_await commit(0);
  } catch (const std::exception& thrown) {
    blame("restoring a snapshot", thrown);
  }
}

std::optional<Migrations> Replica::migrations() const {
  if (service_->state == nullptr) return std::nullopt;
  return static_cast<const StructMachine&>(*machine_).migrations();
}

CheckingHost::CheckingHost(std::function<Task<>()> check) : check_(std::move(check)) {
  world_.trace().keep_last(1);
  host_.options().log_sink = [](std::string_view /*line*/) {};
  host_.start([this] { return check_(); });
}

std::string CheckingHost::run(const bool& pauses) {
  const auto has_stopped = [&] { return pauses || !host_.running(); };
  try {
    if (!world_.run_until(has_stopped, std::chrono::hours(24 * 365 * 50)))
      return "the state machine hangs";
  } catch (const coracle::sim::Livelock&) {
    return CrashReport::latest_activity() + " hangs: it keeps yielding, and no time passes";
  }
  return host_.failure() == nullptr ? "" : describe_exception(host_.failure());
}

}  // namespace coracle::raft::service_detail
