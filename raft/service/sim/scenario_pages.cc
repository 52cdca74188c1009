#include <coracle/raft/service/sim/scenario_pages.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/whole_file.h>
#include <coracle/raft/service/page/page_index.h>
#include <coracle/raft/service/recorder/recording.h>
#include <coracle/raft/service/sim/script_process.h>
#include <coracle/raft/sim/script/scenario.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>

namespace coracle::raft::service_detail {
namespace {

// `raft/lessons/04_split_vote.txt` is called `04_split_vote`.
std::string name_of(std::string_view path) {
  const std::string_view file = path.substr(path.rfind('/') + 1);
  return std::string(file.substr(0, file.rfind('.')));
}

// It is in the folder `lessons`.
std::string folder_of(std::string_view path) {
  const std::size_t end = path.rfind('/');
  if (end == std::string_view::npos) return {};
  const std::string_view folder = path.substr(0, end);
  return std::string(folder.substr(folder.rfind('/') + 1));
}

// Its title is `4. Split vote`.
std::string title_of(std::string_view path) {
  std::string title = name_of(path);
  if (title == "-") return "Script";
  for (char& letter : title) {
    if (letter == '_') letter = ' ';
  }
  const std::size_t digits = std::min(title.find_first_not_of("0123456789"), title.size());
  std::string number = title.substr(0, digits);
  title.erase(0, digits);
  title.erase(0, title.find_first_not_of(' '));
  number.erase(0, number.find_first_not_of('0'));
  if (title.empty()) return number;
  title.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(title.front())));
  return number.empty() ? title : number + ". " + title;
}

// Plays a script, prints whether it passed, and writes its page. In a folder, that page leads to
// the index, and to the page of the script `next`, unless that is empty.
//   Returns    whether it passed.
Task<bool> write_scenario_page(std::string path, std::string text, std::string page,
                               std::optional<std::string> next) {
  Recording recording(title_of(path), text);
  if (next) recording.link_index();
  if (next && !next->empty()) recording.lead_to(name_of(*next) + ".html", title_of(*next));
  const PlayedScript played = co_await play_script(text, {}, &recording);
  const std::string failure = failure_of(played);
  const std::string html = recording.page();
  const bool has_passed = failure.empty();
  const char* const verdict = has_passed ? "passed" : "FAILED";
  try {
    co_await write_whole_file(page, html);
  } catch (const Error&) {
    fmt::print("{} {}\n{}", verdict, path, failure);
    throw;
  }
  fmt::print("{} {}: {}\n{}", verdict, path, page, failure);
  std::fflush(stdout);
  co_return has_passed;
}

// Reads the claim of a script, and checks that the script is valid.
//   Returns    nothing if it is not.
std::optional<std::string> claim_of(const std::string& path, const std::string& text) {
  try {
    return sim::Scenario(path == "-" ? "script" : path, text).claim();
  } catch (const sim::ScriptError& error) {
    fmt::print("FAILED {}\n{}\n", path, error.what());
    return std::nullopt;
  }
}

Task<int> write_folder(const std::vector<std::string>& paths,
                       const std::map<std::string, std::string>& texts, std::string folder) {
  co_await make_directory(folder);
  co_await demand_own_page(folder + "index.html");
  for (const std::string& path : paths) co_await demand_own_page(folder + name_of(path) + ".html");
  std::vector<IndexEntry> entries;
  std::size_t passed = 0;
  for (std::size_t i = 0; i < paths.size(); ++i) {
    const std::string& path = paths[i];
    const std::string& text = texts.at(path);
    const std::optional<std::string> claim = claim_of(path, text);
    if (!claim) continue;
    const std::string file = name_of(path) + ".html";
    const std::string next = i + 1 < paths.size() ? paths[i + 1] : "";
    const bool holds = co_await write_scenario_page(path, text, folder + file, next);
    passed += holds ? 1 : 0;
    entries.push_back({.group = folder_of(path),
                       .title = title_of(path),
                       .claim = *claim,
                       .file = file,
                       .passed = holds});
  }
  const std::string index = folder + "index.html";
  const std::string html = index_page(entries);
  co_await write_whole_file(index, html);
  fmt::print("index: {}\n{} passed, {} failed\n", index, passed, paths.size() - passed);
  co_return passed == paths.size() ? 0 : 1;
}

void check_names(const std::vector<std::string>& paths) {
  std::set<std::string> names{"index"};
  for (const std::string& path : paths) {
    if (names.insert(name_of(path)).second) continue;
    throw FlagError("--html", "each page needs its own name, but `" + path +
                                  "` would replace another one: rename the script");
  }
}

}  // namespace

int write_scenario_pages(const std::vector<std::string>& paths,
                         const std::map<std::string, std::string>& texts, const std::string& to) {
  if (to.ends_with('/')) {
    check_names(paths);
    return run_command(write_folder(paths, texts, to));
  }
  if (paths.size() > 1) {
    throw FlagError("--html", "several scripts need a folder: write `" + to + "/`");
  }
  const std::string& path = paths.front();
  if (!claim_of(path, texts.at(path))) return 1;
  const bool passed = run_command(write_scenario_page(path, texts.at(path), to, std::nullopt));
  return passed ? 0 : 1;
}

}  // namespace coracle::raft::service_detail
