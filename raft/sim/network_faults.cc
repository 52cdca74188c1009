#include <coracle/raft/sim/network_faults.h>

#include <spdlog/fmt/fmt.h>

#include <array>
#include <string_view>
#include <vector>

#include <coracle/raft/sim/random_script_text.h>

namespace coracle::raft::sim {
namespace {

// In each, {0} is a server, {1} another one, {2} a random choice, and {3} all but {0}.
constexpr std::string_view kOutageOfDns = R"(lookups all {2}
isolate all
run 5s
heal
run until agreed within 8s
lookups all heal
)";

constexpr std::string_view kNewAddress = R"(renumber {0}
run 14s
run until agreed within 5s
)";

constexpr std::string_view kMixedTimeouts = R"(crash {0}
timing {0} timeout=2-4s heartbeat={2}
start {0}
run until up {0} within 30s
run until agreed within 10s
operator transfer {0}
run until operator done within 60s
run 1s
mark
run 10s
expect no event became_candidate
)";

// Without probes, this election would wait 2 s for a connection to be given up.
constexpr std::string_view kForgottenConnections = R"(operator transfer {0}
run until operator done within 60s
forget {3} -> {3}
run 8s
crash {0}
run until agreed within 1s
start {0}
run until up {0} within 30s
run until agreed within 5s
)";

constexpr std::string_view kLossyLeader = R"(run 30s
write {1} lossy=1 as lossy
run until answer lossy is=done within 30s
link all
run 4s
run until agreed within 10s
)";

}  // namespace

std::string draw_network_faults(ServerId servers, Random& random) {
  std::string text;
  ServerId one = kNobody;
  // Returns    whether this script gets the next fault.
  const auto draws_next = [&] {
    one = 1 + random.below(servers);
    return random.below(3) > 0;
  };
  const auto add = [&](std::string_view lines, std::array<std::string_view, 2> choices = {}) {
    std::vector<ServerId> others;
    for (ServerId step = 1; step < servers; ++step)
      others.push_back((one + step - 1) % servers + 1);
    text += fmt::format(fmt::runtime(lines), one, others.front(), choices[random.below(2)],
                        list_of(others));
  };
  text += "run until agreed within 10s\nrun 3s\n";  // until all links are connected
  if (draws_next()) add(kOutageOfDns, {"fail", "hang"});
  if (draws_next()) add(kForgottenConnections);
  if (draws_next()) {
    add("try elect {0}\n");
    for (ServerId other = 1; other <= servers; ++other) {
      if (other != one) text += fmt::format("link {},{} loss=0.1\n", one, other);
    }
    add(kLossyLeader);
  }
  if (draws_next()) add(kNewAddress);
  if (draws_next()) add(kMixedTimeouts, {"200ms", "1s"});
  add("write {0} network=1 as served\nrun until answer served is=done within 10s\n");
  return text;
}

}  // namespace coracle::raft::sim
