#include <coracle/raft/timing_flags.h>

namespace coracle::raft {

void TimingFlags::add_to(Flags& command) {
  command.add(
      "--election-timeout", election_timeout_,
      "Election timeout: a follower that hears no leader for this long starts an election. "
      "The first in line waits for the lower end of this range: see docs/operate/timeouts.md");
  command.add("--heartbeat", heartbeat_,
              "Heartbeat interval: how often the leader contacts the followers");
  command
      .add("--quick-failover", quick_,
           "Short timeouts (40-80ms, with heartbeats every 10ms), for servers in one data center "
           "that have processor time to spare")
      .excludes("--election-timeout")
      .excludes("--heartbeat");
  command.add("--random-timeouts", random_,
              "Each election timeout is a random value from the range, and none grows when the "
              "servers are slow");
  command.add("--plain", plain_,
              "Raft exactly as in the paper, without pre-vote and quorum checks");
}

void TimingFlags::change(const raft::Timing& timing) {
  election_timeout_ = {.shortest = timing.timeout_min, .longest = timing.timeout_max};
  heartbeat_ = timing.heartbeat;
  quick_ = false;
}

raft::Options TimingFlags::options() const {
  raft::Options options = plain_ ? raft::Options::plain() : raft::Options();
  options.timing = {heartbeat_, election_timeout_.shortest, election_timeout_.longest};
  if (quick_) options.timing = raft::Timing::quick();
  if (random_) options.adaptive_timeouts = false;
  const std::string fault = raft::validate(options);
  if (!fault.empty()) throw FlagError("--election-timeout, --heartbeat", fault);
  return options;
}

std::vector<std::string> TimingFlags::arguments() const {
  std::vector<std::string> arguments{"--election-timeout", print_duration_range(election_timeout_),
                                     "--heartbeat", print_duration(heartbeat_)};
  if (quick_) arguments = {"--quick-failover"};
  if (random_) arguments.emplace_back("--random-timeouts");
  if (plain_) arguments.emplace_back("--plain");
  return arguments;
}

}  // namespace coracle::raft
