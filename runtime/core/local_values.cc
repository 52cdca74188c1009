#include <coracle/runtime/core/local_values.h>

#include <algorithm>
#include <utility>

#include <coracle/runtime/core/loop.h>

namespace coracle::local_detail {

Values& running_values() { return Fiber::running().locals(); }

void Key::bind(std::shared_ptr<const void> value) const {
  Values& values = running_values();
  std::vector<Binding> list = values == nullptr ? std::vector<Binding>() : *values;
  const auto found = std::ranges::find(list, this, &Binding::key);
  Binding& binding = found == list.end() ? list.emplace_back() : *found;
  binding.key = this;
  binding.value = std::move(value);
  values = std::make_shared<const std::vector<Binding>>(std::move(list));
}

const void* Key::find() const {
  const Loop* const loop = Loop::current_or_null();
  const Fiber* const fiber = loop == nullptr ? nullptr : loop->running_fiber();
  if (fiber == nullptr || fiber->locals() == nullptr) return nullptr;
  const auto found = std::ranges::find(*fiber->locals(), this, &Binding::key);
  return found == fiber->locals()->end() ? nullptr : found->value.get();
}

}  // namespace coracle::local_detail
