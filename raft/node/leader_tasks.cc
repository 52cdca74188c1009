#include <coracle/raft/node/leader_tasks.h>

#include <utility>

#include <coracle/raft/proposal_errors.h>
#include <coracle/runtime/core/scope_guard.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

Task<SharedBytes> Leadership::propose(SharedBytes command) const {
  return proposer_->propose_in_term(std::move(command), term_);
}

Task<> LeaderTasks::run(Function task) {
  for (Term last = 0; !node_.ended;) {
    if (term_ <= last) {
      co_await changed_.wait();
      continue;
    }
    last = term_;
    try {
      co_await run_once(task, last);
    } catch (const NotLeader&) {
      if (term_ == last) throw;
    } catch (const OutcomeUnknown&) {
      if (term_ == last) throw;
    }
  }
}

Task<> LeaderTasks::run_once(const Function& task, Term term) {
  co_await task_group([&](TaskGroup& scope) -> Task<> {
    if (term_ != term) co_return;
    const auto place = running_.insert(running_.end(), &scope);
    const ScopeGuard at_end([&] { running_.erase(place); });
    const std::uint64_t token = node_.applier.fencing_token_at(first_index_);
    co_await task(Leadership(proposer_, term, token));
  });
}

void LeaderTasks::update() {
  const State& state = node_.state;
  const bool leads = !node_.ended && !node_.stops && state.role() == Role::leader &&
                     state.applied_index() >= state.leading().first_index;
  const Term term = leads ? state.term() : 0;
  if (leads) first_index_ = state.leading().first_index;
  if (std::exchange(term_, term) == term && !node_.ended) return;
  for (TaskGroup* scope : running_) scope->cancel();
  changed_.notify_all();
}

}  // namespace coracle::raft
