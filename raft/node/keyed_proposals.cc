// Commands with idempotency keys: on the server where they arrive, and on the leader. (R13)
#include <algorithm>
#include <cerrno>
#include <utility>

#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/log/little_endian.h>
#include <coracle/raft/log/skipped_entry.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/node/proposer.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run/limit_reports.h>

namespace coracle::raft {

Task<SharedBytes> Proposer::propose_once(SharedBytes command, IdempotencyKey key, Busy if_busy) {
  check_size(command);
  if (key.text.size() > IdempotencyKey::kBytesMax)
    throw Error(E2BIG, "propose", "(the idempotency key is too long)");
  if (!has_idempotency_keys(committed_release()))
    co_await reads_.confirm_read();  // this server may be behind
  if (!has_idempotency_keys(committed_release()))
    throw Error(EAGAIN, "propose", "(idempotency keys need cluster version 3: finish the upgrade)");
  // This server may repeat it, too.
  key.lifetime = std::max<Duration>(key.lifetime, std::chrono::minutes(1));
  KeyedCommand keyed = keyed_command_of(key, command);
  if (dates_keyed_commands(committed_release())) keyed.since = node_.applier.steady_time();
  for (const TimePoint began = now();;) {
    command = encode(keyed);
    keyed.command = command.view().last(keyed.command.size());
    const Done done = co_await propose_entry(EntryKind::keyed_command, command, if_busy);
    if (done.result.empty()) throw OutcomeUnknown("propose");
    const auto verdict = static_cast<KeyVerdict>(done.result.view().front());
    const std::span<const std::byte> rest = done.result.view().subspan(1);
    if (done.result.text().substr(1) == kSkippedResult) throw CommandSkipped();
    if (verdict == KeyVerdict::applied) co_return SharedBytes(rest);
    if (verdict == KeyVerdict::reused) throw IdempotencyKeyReused();
    if (verdict == KeyVerdict::dropped) {
      report_refusal("idempotency_bytes_max", "a retry whose result is dropped");
      throw ResultDropped();
    }
    if (done.was_repeated || now() - began > key.lifetime / 2) throw OutcomeUnknown("propose");
    if (verdict != KeyVerdict::too_late) {
      report_refusal("idempotency_bytes_max", "a new key");
      throw Error(EAGAIN, "propose",
                  "(there is no room for more idempotency keys until some expire)");
    }
    // This was its only attempt. It has waited, or this server had seen no entry for long.
    keyed.since = static_cast<std::int64_t>(ValueReader(rest).number<std::uint64_t>());
  }
}

// Only a version that is committed cannot be undone, so that every later leader knows it.
Release Proposer::committed_release() const {
  if (!state_.has_configuration()) return kUnnamedRelease;
  return state_.configurations()
      .at(std::max(state_.commit_index(), state_.log().beginning().index))
      .release;
}

// Changes the entry if the keys are short of Options::idempotency_bytes_max: it then drops old
// results, or only asks for the result of a known key. The entry is appended in any case, because
// it may be a retry, and keys age only with entries.
//
// An owner gets no new key once its keys take 16 times what is still free. So those that hold most
// are refused first, and leave room for the others.
SharedBytes Proposer::apply_key_limit(SharedBytes keyed_command) {
  constexpr std::size_t kShareFactor = 16;
  const IdempotencyKeys& keys = node_.applier.keys();
  const std::size_t bytes_max = state_.options().idempotency_bytes_max;
  const std::size_t free_bytes = bytes_max - std::min(bytes_max, keys.lasting_bytes());
  const bool is_full = keys.bytes() > bytes_max;
  if (!is_full && keys.lasting_bytes() / kShareFactor <= free_bytes) return keyed_command;
  KeyedCommand keyed = decode_keyed(keyed_command).value_or(KeyedCommand());
  const bool may_drop = is_full && drops_stored_results(state_.release());
  if ((is_full && !may_drop) || keys.lasting_bytes() > bytes_max ||
      keys.share_of_owner(keyed.key) / kShareFactor > free_bytes) {
    if (const std::uint64_t count = keys_full_.count())
      log_warn("node={} event=idempotency_keys_full count={}", state_.identity().self, count);
    keyed = keyed.only_asking();
  }
  const bool is_dropping =
      dropping_.term == state_.term() && dropping_.index > state_.applied_index();
  if (may_drop && !is_dropping)
    keyed.drops_until = keys.expiry_that_frees(keys.bytes() - bytes_max + bytes_max / 16);
  if (!keyed.drops_until) return encode(keyed);
  dropping_ = {.term = state_.term(), .index = state_.log().last().index + 1};
  if (const std::uint64_t count = replies_dropped_.count())
    log_warn("node={} event=idempotency_replies_dropped count={}", state_.identity().self, count);
  return encode(keyed);
}

}  // namespace coracle::raft
