#include <coracle/raft/sim/tight_disks.h>

#include <spdlog/fmt/fmt.h>

#include <chrono>
#include <cstdint>
#include <numeric>
#include <vector>

#include <coracle/raft/sim/random_script_text.h>

namespace coracle::raft::sim {

std::string draw_tight_disks(ServerId servers, Random& random) {
  std::vector<ServerId> all(servers);
  std::iota(all.begin(), all.end(), 1);
  const ServerId slow = 1 + random.below(servers);
  const ServerId asked = slow % servers + 1;
  const auto overwrite = [asked](std::uint64_t times) {
    return fmt::format("propose {} room0=1 bytes=4000 times={} every=20ms\nrun {}\n", asked, times,
                       milliseconds(std::chrono::milliseconds(20 * (times + 10))));
  };
  std::string text = fmt::format("stop {0}\nrun until down {0} within 10s\nrun 2s\n", slow);
  for (std::uint64_t key = 8 + random.below(8); key > 0; --key)
    text += fmt::format("propose {} room{}=1 bytes=4000\n", asked, key);
  text += overwrite(60);
  for (const ServerId id : all) text += fmt::format("disk {} tight\n", id);
  const std::uint64_t rate = 10'000 + random.below(100'000);
  for (const ServerId id : all) {
    if (id != slow) text += fmt::format("link {},{} bytes_per_second={}\n", slow, id, rate);
  }
  text += fmt::format("start {}\n{}link all\n", slow, overwrite(100 + random.below(200)));
  text += fmt::format(
      "run until agreed on {0} within 60s\nrun until applied equal on {0} within 30s\n"
      "propose {1} room0=2 as room\nrun until answer room is=done within 10s\n",
      list_of(all), asked);
  for (const ServerId id : all) text += fmt::format("disk {} heal\n", id);
  return text;
}

}  // namespace coracle::raft::sim
