// --json and --html, for commands whose result is a text.
#pragma once

#include <functional>
#include <string>

#include <coracle/runtime/flags.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

class ResultFiles {
 public:
  using Content = std::function<std::string()>;

  //   Borrows    this object until `command` has been parsed.
  void add_to(Flags& command, const std::string& html_help);

  //   Throws     FlagError or Error if a file could not be written at the end.
  [[nodiscard]] Task<> demand_folders() const;
  // Prints the text, unless the JSON takes its place, and makes and writes the files that were
  // asked for.
  //   Borrows    both functions until it returns.
  [[nodiscard]] Task<> write(std::string text, const Content& json, const Content& html) const;

 private:
  std::string json_;
  std::string html_;
};

}  // namespace coracle::raft::service_detail
