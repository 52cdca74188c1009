// `coracle scenario --html`: pages that replay scripts.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace coracle::raft::service_detail {

// Plays scripts, and writes a page for each that replays it, even if it fails. `texts` has their
// contents by path. One script is written to the file `to`; if `to` ends with `/`, it is a folder
// that gets one page for each script, and an index.html that lists them with their claims.
//   Returns    the exit code: 0 if all scripts passed.
//   Throws     FlagError if there are several scripts, but `to` is a file. Error when the disk
//              fails.
[[nodiscard]] int write_scenario_pages(const std::vector<std::string>& paths,
                                       const std::map<std::string, std::string>& texts,
                                       const std::string& to);

}  // namespace coracle::raft::service_detail
