#include <coracle/raft/sim/local_client_port.h>

#include <chrono>
#include <system_error>
#include <utility>

#include <coracle/raft/node/internals.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/raft/sim/hosted_service.h>
#include <coracle/raft/state/state.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::sim {

std::string_view to_string(ClientAnswer::Kind kind) {
  switch (kind) {
    case ClientAnswer::Kind::done: return "done";
    case ClientAnswer::Kind::not_leader: return "not_leader";
    case ClientAnswer::Kind::disk_full: return "disk_full";
    case ClientAnswer::Kind::unknown: return "unknown";
    case ClientAnswer::Kind::expired: return "expired";
    case ClientAnswer::Kind::refused: return "refused";
  }
  return "?";
}

void LocalClientPort::ask(ClientRequest request, Answered answered) {
  waiting_.push_back({.request = std::move(request), .answered = std::move(answered)});
  asked_.notify_one();
}

Task<> LocalClientPort::run(TaskGroup& group) {
  group.spawn("while_leading", &LocalClientPort::note_leaderships, this);
  for (;;) {
    while (waiting_.empty()) co_await asked_.wait();
    group.spawn("client", &LocalClientPort::serve, this, std::move(waiting_.front()));
    waiting_.pop_front();
  }
}

Task<> LocalClientPort::note_leaderships() {
  return node_.while_leading([this](Leadership leadership) -> Task<> {
    const State& state = NodeInternals::of(node_).state();
    const LogIndex applied = state.applied_index();
    CORACLE_CHECK(applied >= state.log().beginning().index &&
                      state.log().at(applied).term >= leadership.term(),
                  "a leader must apply all entries of earlier terms before its task starts (R6)");
    leadership_ = leadership;
    co_return;
  });
}

Task<> LocalClientPort::serve(Waiting waiting) {
  ClientAnswer given;
  try {
    given = co_await answer(waiting.request);
  } catch (const NotLeader& refused) {
    given.kind = ClientAnswer::Kind::not_leader;
    given.leader = refused.leader();
  } catch (const SessionExpired&) {
    given.kind = ClientAnswer::Kind::expired;
  } catch (const OutcomeUnknown&) {
    given.kind = ClientAnswer::Kind::unknown;
  } catch (const Error& refused) {
    const bool is_full = refused.code() == std::errc::no_space_on_device;
    given.kind = is_full ? ClientAnswer::Kind::disk_full : ClientAnswer::Kind::refused;
    given.why = refused.what();
  }
  waiting.answered(given);
}

Task<ClientAnswer> LocalClientPort::answer(ClientRequest request) {
  ClientAnswer given;
  given.kind = ClientAnswer::Kind::done;
  if (const auto* opened = std::get_if<AskedSession>(&request)) {
    given.session = co_await node_.open_session(opened->idle_max);
  } else if (const auto* read = std::get_if<AskedRead>(&request)) {
    const auto look = [&] {
      if (map_ != nullptr) given.value = map_->find(read->key);
    };
    given.asked_at = now();
    if (read->local) {
      given.freshness = co_await node_.read_local_state(look, *read->local);
    } else {
      co_await node_.read_barrier();
      look();
    }
  } else if (const auto* transfer = std::get_if<AskedTransfer>(&request)) {
    given.leader = co_await node_.transfer_leadership(transfer->to);
  } else {
    given.result = co_await write(std::get<AskedCommand>(request));
    given.freshness.position = node_.position_of_own_commands();
  }
  co_return given;
}

Task<MapResult> LocalClientPort::write(AskedCommand asked) {
  constexpr std::size_t kBurstBytesMax = std::size_t{256} << 10;  // scripts count on small commands
  const std::optional<Leadership> leadership = asked.decides ? leadership_ : std::nullopt;
  if (asked.decides && !leadership) throw NotLeader("decide", NodeInternals::of(node_).leader());
  if (leadership) asked.command.value = std::to_string(leadership->term());
  if (asked.after > Duration::zero()) co_await sleep_for(asked.after);
  if (asked.is_random) {
    const auto command = co_await service_->random_command(asked.insists || asked.session);
    if (command && command->size() * asked.repetition <= kBurstBytesMax) {
      co_await propose(*command, asked, leadership);
    } else if (asked.session) {
      co_await node_.keep_session(asked.session->session);
    }
    co_return MapResult();
  }
  const SharedBytes result = co_await propose(encode(asked.command), asked, leadership);
  const std::optional<MapResult> decoded = decode_map_result(result);
  const bool may_be_too_new = asked.command.time_to_live > Duration::zero();
  CORACLE_CHECK(decoded || may_be_too_new, "a map command must have a map result");
  co_return decoded.value_or(MapResult());
}

Task<SharedBytes> LocalClientPort::propose(SharedBytes command, const AskedCommand& asked,
                                           std::optional<Leadership> leadership) {
  if (leadership) return leadership->propose(std::move(command));
  if (asked.insists) return insist_on(std::move(command));
  if (!asked.waits) return node_.try_propose(std::move(command), asked.session);
  if (asked.session) return node_.propose(std::move(command), *asked.session);
  return node_.propose(std::move(command));
}

// As raft::Client does, but without a timeout.
Task<SharedBytes> LocalClientPort::insist_on(SharedBytes command) {
  SessionCommand once{.sequence = 1, .lowest_unanswered = 1};
  for (;;) {
    try {
      if (once.session == 0) once.session = co_await node_.open_session(std::chrono::hours(1));
      co_return co_await node_.propose(command, once);
    } catch (const NotLeader&) {       // NOLINT(bugprone-empty-catch)
    } catch (const OutcomeUnknown&) {  // NOLINT(bugprone-empty-catch)
    }
    co_await sleep_for(std::chrono::milliseconds(10));
  }
}

}  // namespace coracle::raft::sim
