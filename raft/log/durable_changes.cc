#include <coracle/raft/log/durable_changes.h>

#include <coracle/runtime/check.h>

namespace coracle::raft {

ChangeNumber DurableChanges::add(decltype(Change::what) what, TimePoint now) {
  if (is_durable(awaited_)) stored_ = now;
  if (!std::holds_alternative<KnownStart>(what)) awaited_ = last_ + 1;
  to_store_.push_back({.number = ++last_, .what = std::move(what)});
  return last_;
}

void DurableChanges::durable_up_to(ChangeNumber change, TimePoint now) {
  CORACLE_CHECK(change <= last_, "a change must be made before it becomes durable");
  CORACLE_CHECK(change >= durable_, "a durable change must stay durable");
  durable_ = change;
  stored_ = now;
}

}  // namespace coracle::raft
