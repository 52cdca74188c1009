// The name by which messages and help texts call this program.
#pragma once

#include <string>

namespace coracle::service_detail {

// Program::main() sets it, before there are threads.
[[nodiscard]] inline std::string& program_name() {
  static std::string name = "coracle";
  return name;
}

// Returns    the text, with this program's name in each command such as `coracle add`.
[[nodiscard]] inline std::string named(std::string text) {
  const std::string ours = "`coracle ";
  for (auto at = text.find(ours); at != std::string::npos; at = text.find(ours, at + 1)) {
    text.replace(at, ours.size(), "`" + program_name() + " ");
  }
  return text;
}

}  // namespace coracle::service_detail
