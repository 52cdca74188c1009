#include <coracle/raft/service/sim/replica.h>

#include <algorithm>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/durable_state_machine.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sim/simulation.h>

namespace coracle::service_detail {
namespace {

class SnapshotInMemory final : public raft::SnapshotSink, public raft::SnapshotSource {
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
  return result == other.result && raft::pack(effects) == raft::pack(other.effects) &&
         (!state || !other.state || state == other.state);
}

Task<Replica> Replica::open(const Definition& service) {
  try {
    Replica replica(service);
    if (auto* const durable = replica.machine_->as_durable()) co_await durable->load_progress();
    co_return std::move(replica);
  } catch (const std::exception& thrown) {
    blame("making the state machine", thrown);
  }
}

Task<> Replica::commit(raft::LogIndex index) {
  const raft::ApplyProgress progress{.index = index};
  if (auto* const durable = machine_->as_durable()) co_await durable->commit(progress);
}

Task<std::vector<Done>> Replica::apply(std::span<const Logged> commands) {
  std::vector<Done> done(commands.size());
  std::vector<raft::Command> batch;
  for (const Logged& each : commands) {
    batch.push_back({.index = each.at.index,
                     .log_time = each.log_time,
                     .data = each.data,
                     .behaviour = each.behaviour,
                     .term = each.at.term,
                     .steady_time = each.steady_time,
                     .fencing_token = each.fencing_token,
                     .timer = each.timer,
                     .effects = &done[batch.size()].effects});
  }
  std::vector<raft::SharedBytes> results;
  try {
    results = co_await machine_->apply(batch);
    co_await commit(batch.back().index);
  } catch (const std::exception& thrown) {
    blame(name_of(commands.front()) + (commands.size() > 1 ? " or one after it" : ""), thrown);
  }
  if (results.size() != done.size())
    throw Mistake("apply() must return one result for each command");
  for (std::size_t at = 0; at < done.size(); ++at) done[at].result = results[at];
  done.back().state = co_await save(batch.back().behaviour);
  co_return done;
}

Task<Done> Replica::apply_one(const Logged& command) {
  std::vector<Done> done = co_await apply(std::span(&command, 1));
  co_return std::move(done.front());
}

Task<std::string> Replica::answer(const Method& method, raft::SharedBytes request) {
  const Object asked = object_in(request, method.request);
  try {
    const raft::SharedBytes reply = co_await service_->answer(method, *machine_, asked.get());
    co_return text_of(reply, method.reply);
  } catch (const raft::Refused& refused) {
    if (refused.code() != kThrew) co_return text_of(refused);
    throw Mistake("the query " + text_of(method, request) + " has thrown " +
                  quote(refused.message()));
  } catch (const Error& thrown) {
    blame("the query " + text_of(method, request), thrown);
  }
}

Task<std::unique_ptr<raft::StateImage>> Replica::image() {
  try {
    co_return co_await machine_->image();
  } catch (const std::exception& thrown) {
    image_failure_ = quote(thrown.what());
    co_return nullptr;  // it may have none for now
  }
}

Task<std::optional<SavedState>> Replica::write(std::unique_ptr<raft::StateImage> image,
                                               std::uint64_t behaviour) {
  if (image == nullptr) co_return std::nullopt;
  SnapshotInMemory memory;
  raft::SnapshotWriter out(memory, behaviour);
  try {
    co_await image->write(out);
  } catch (const std::exception& thrown) {
    blame("StateImage::write()", thrown);
  }
  co_await out.finish();
  SavedState state{.behaviour = behaviour};
  raft::SnapshotReader in(memory);
  while (auto record = co_await in.read_encoded()) state.records.push_back(*std::move(record));
  co_return state;
}

Task<std::optional<SavedState>> Replica::save(std::uint64_t behaviour) {
  std::unique_ptr<raft::StateImage> taken = co_await image();
  co_return co_await write(std::move(taken), behaviour);
}

Task<> Replica::restore(const SavedState& state) {
  SnapshotInMemory memory;
  raft::SnapshotWriter out(memory);
  for (const auto& record : state.records) co_await out.write_encoded(record);
  co_await out.finish();
  raft::SnapshotReader in(memory, state.behaviour);
  try {
    co_await machine_->restore(in);
    co_await commit(0);
  } catch (const std::exception& thrown) {
    blame("restoring a snapshot", thrown);
  }
}

std::string mistake_found_by(const std::function<Task<>()>& check) {
  sim::Simulation world(1);
  world.trace().keep_last(1);
  sim::Host& host = world.add_host("model");
  host.options().log_sink = [](std::string_view /*line*/) {};
  host.start([&check] { return check(); });
  if (!world.run_until([&] { return !host.running(); }, std::chrono::hours(24 * 365 * 50)))
    return "the state machine hangs";
  return host.failure() == nullptr ? "" : describe_exception(host.failure());
}

}  // namespace coracle::service_detail
