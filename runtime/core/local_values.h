// The task-local values of a fiber, without their types. Internal to task_local.h.
#pragma once

#include <memory>
#include <string>
#include <vector>

namespace coracle::local_detail {

// Its address identifies it.
struct Key {
  const char* shown_as = nullptr;  // in log lines
  std::string (*print)(const void* value) = nullptr;

  // For the running fiber.
  void bind(std::shared_ptr<const void> value) const;
  [[nodiscard]] const void* find() const;
};

struct Binding {
  const Key* key;
  std::shared_ptr<const void> value;
};

// A list never changes, so a child inherits by copying the pointer, which is null without values.
using Values = std::shared_ptr<const std::vector<Binding>>;

[[nodiscard]] Values& running_values();

}  // namespace coracle::local_detail
