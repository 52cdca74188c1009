// A baseline is what a released program has done in simulated runs. A later program must do the
// same with those commands, or it would differ from servers that still run the release, and from
// its own past when it applies its log again.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/raft/service/sim/replica.h>

namespace coracle::raft::service_detail {

using RunLogs = std::vector<std::vector<Logged>>;

// Returns    the content of a baseline's file.
[[nodiscard]] std::string make_baseline(const Definition& service, RunLogs runs);

// Returns    one baseline with the runs of all these.
//   Requires   at least one, and all from this program.
[[nodiscard]] std::string join_baselines(const std::vector<std::string>& contents);

// Who has made a baseline.
enum class Author : std::uint8_t { release, same_program };

// `seed` is that of the first run, if this program is the author.
//   Returns    the first difference; an empty text if there is none.
[[nodiscard]] std::string check_baseline(const Definition& service, std::string_view content,
                                         Author author = Author::release, std::uint64_t seed = 0);

// Returns    the names of the commands that a baseline lacks, or only has as refusals.
[[nodiscard]] std::set<std::string> commands_without_success(const Definition& service,
                                                             std::string_view content);

// Returns    whether image() has given nothing after most commands.
[[nodiscard]] bool mostly_lacks_states(std::string_view content);

}  // namespace coracle::raft::service_detail
