#include <coracle/runtime/combinators.h>

#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle::combinator_detail {

void finish_branches(TaskGroup& group, bool complete) {
  group.rethrow_failure();
  if (complete) return;
  CORACLE_CHECK(group.canceled(), "a branch that was not canceled must return or throw");
  runtime_detail::Scope::throw_canceled(group.opener());
}

void finish_race(TaskGroup& group, bool has_winner) {
  if (!has_winner) return finish_branches(group, /*complete=*/false);
  try {
    group.rethrow_failure();
  } catch (const Error& error) {
    log_warn("branch_failed error={}", quote(error.what()));
  }
}

}  // namespace coracle::combinator_detail
