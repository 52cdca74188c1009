#include <coracle/raft/service/commands/result_files.h>

#include <spdlog/fmt/fmt.h>

#include <coracle/raft/service/commands/whole_file.h>

namespace coracle::raft::service_detail {

void ResultFiles::add_to(Flags& command, const std::string& html_help) {
  command.add("--json", json_,
              "Also writes the result to this file as JSON; with `-`, prints only JSON");
  command.add("--html", html_, html_help + " to this file");
}

Task<> ResultFiles::demand_folders() const {
  if (html_ == "-" || (html_ == json_ && !html_.empty()))
    throw FlagError("--html", "needs a file of its own");
  co_await demand_folder_of(json_);
  co_await demand_folder_of(html_);
}

Task<> ResultFiles::write(std::string text, const Content& json, const Content& html) const {
  fmt::print("{}", json_ == "-" ? json() : text);
  if (!json_.empty() && json_ != "-") co_await write_whole_file(json_, json());
  if (!html_.empty()) co_await write_whole_file(html_, html());
}

}  // namespace coracle::raft::service_detail
