// Writes a random script: the faults that were drawn, and what must hold after the repair.
#include <coracle/raft/sim/random_script_text.h>

#include <spdlog/fmt/fmt.h>
#include <spdlog/fmt/ranges.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>

#include <coracle/net/stream.h>
#include <coracle/raft/sim/random_script.h>
#include <coracle/runtime/duration_text.h>

namespace coracle::raft::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSlowestWrite = 3ms;  // of a healthy simulated disk

// How long connections take to recover: TCP retransmits after roughly as long as the link was cut;
// or the transport gives the connection up after 2 s, and dials again within 2 s.
constexpr Duration kReconnection = 4s;

// `operator renew A auto` leaves the work to the server.
bool has_operator(const std::string& script) {
  return std::ranges::any_of(std::array{"replace", "transfer", "verify"}, [&](const char* what) {
    return script.find(std::string("operator ") + what) != std::string::npos;
  });
}

// Through all faults, read replicas must have kept their role, and servers that join by themselves
// must have become members. Then all servers vote again.
std::string await_voters(const std::vector<ServerId>& all, std::vector<ServerId> newcomers,
                         std::vector<ServerId> replicas) {
  std::string text;
  if (!replicas.empty()) {
    std::ranges::sort(replicas);
    text += fmt::format(
        "run until operator done within 60s\nrun until on {0}: read_replicas={0} within 60s\n",
        list_of(replicas));
  }
  for (const ServerId id : replicas) {
    text += fmt::format("operator promote {}\n", id);
    newcomers.push_back(id);
  }
  if (newcomers.empty()) return text;
  return text +
         fmt::format("run until on {}: voters={} within 60s\n", list_of(newcomers), list_of(all));
}

}  // namespace

std::string list_of(const std::vector<ServerId>& servers) {
  return fmt::format("{}", fmt::join(servers, ","));
}

std::string milliseconds(Duration span) { return fmt::format("{}ms", span / 1ms); }

std::string RandomScript::text(const std::set<std::size_t>& without) const {
  std::multimap<Duration, const Line*> lines;  // those of one time stay in their order
  std::map<ServerId, Duration> stopped;
  ServerId hidden = kNobody;
  ServerId imaged = kNobody;
  std::string preamble;
  std::string finale;
  std::vector<ServerId> newcomers;
  std::vector<ServerId> replicas;
  for (std::size_t i = 0; i < faults_.size(); ++i) {
    if (without.contains(i)) continue;
    const Fault& fault = faults_[i];
    if (fault.stops != kNobody && fault.stops_at < time_) stopped[fault.stops] = fault.stops_at;
    if (fault.hides != kNobody) hidden = fault.hides;
    if (fault.imaged != kNobody) imaged = fault.imaged;
    if (fault.rejoins != kNobody) newcomers.push_back(fault.rejoins);
    if (fault.replica != kNobody) replicas.push_back(fault.replica);
    finale += fault.finale;
    preamble += fault.preamble;
    for (const Line& line : fault.lines) lines.emplace(line.at, &line);
  }

  const Timing& timing = options_.timing;
  std::string text =
      fmt::format("# Drawn from seed {}.\ncluster {} seed={}", seed_, servers_, seed_);
  if (is_service_) text += " service";
  if (is_new_) text += " new";
  if (uses_dns_) text += " dns";
  if (release_ != kNewestRelease) text += fmt::format(" release={}", release_);
  if (!options_.pre_vote) text += " plain";
  if (options_.snapshot_log_bytes < Options().snapshot_log_bytes) {
    text += fmt::format(" snapshot_bytes={}", options_.snapshot_log_bytes);
  }
  if (options_.replication.batch_bytes < Replication().batch_bytes) {
    text += fmt::format(" batch_bytes={}", options_.replication.batch_bytes);
  }
  if (options_.apply_timeout > 0ms)
    text += " apply_timeout=" + milliseconds(options_.apply_timeout);
  if (options_.command_wait_max != Options().command_wait_max)
    text += " command_wait=" + milliseconds(options_.command_wait_max);
  text += fmt::format(" timeout={} heartbeat={}\n",
                      print_duration_range({timing.timeout_min, timing.timeout_max}),
                      print_duration(timing.heartbeat));
  text += preamble;
  if (release_ == 0) text += fmt::format("log {} 1,1,2\n", list_of(all_));
  if (clients_ > 0) text += fmt::format("clients {} rate={}\n", clients_, operations_per_second_);
  for (const auto& [at, line] : lines) {
    const auto stop = stopped.find(line->starts);
    if (at >= time_ || (stop != stopped.end() && at > stop->second)) continue;
    text += fmt::format("at {} {}\n", milliseconds(at), line->text);
  }

  std::vector<ServerId> whole;
  std::vector<ServerId> broken;
  for (ServerId id = 1; id <= servers_; ++id) {
    (stopped.contains(id) ? broken : whole).push_back(id);
  }
  const std::string all_whole = list_of(whole);
  const std::string limit = print_duration(10 * timing.timeout_max + 10 * kSlowestWrite);
  const std::string long_enough = print_duration(20 * timing.timeout_max);
  text += fmt::format("at {} repair\n", print_duration(time_));
  if (falls_silent_) text += "clients stop\n";
  if (!broken.empty()) text += fmt::format("crash {}\n", list_of(broken));
  // A server that is ending because of a fault may need this long, until its streams have lingered.
  text += fmt::format("start {0}\nrun {1}\nstart {0}\nrun {2}\n", all_whole,
                      print_duration(kGracefulStop + net::kLinger + (is_service_ ? kApiDrain : 0s)),
                      print_duration(kReconnection));
  text += await_voters(all_, newcomers, replicas);
  if (!cut_longer_.empty() && broken.empty()) {  // else there might be no connected majority
    for (const std::string& links : cut_longer_) text += "cut " + links + "\n";
    for (int round = 0; round < 2; ++round) {
      text += fmt::format("run until agreed on majority within {}\nrun {}\n", limit, long_enough);
    }
    text += fmt::format("heal\nrun {}\n", print_duration(kReconnection));
  }
  if (has_operator(text)) text += "run until operator done within 60s\n";
  // A preferred server would take over at some time, unless an operator has chosen the leader.
  const std::string hold_leader =
      preamble.find("priority") == std::string::npos
          ? ""
          : fmt::format("operator transfer {}\nrun until operator done within 60s\n",
                        whole.front());
  text += hold_leader;
  text += fmt::format(
      "run until agreed on {0} within {1}\nmark\nrun {2}\n"
      "expect no event became_leader\nexpect agreed on {0}\n",
      all_whole, limit, long_enough);
  if (!is_service_ && text.find("ttl=") != std::string::npos) {
    text += fmt::format("run until map on {}: lease0=none lease1=none lease2=none within 10s\n",
                        all_whole);
  }
  if (text.find(" watch ") != std::string::npos) {
    text += fmt::format("watch {}\nrun until watched within 10s\nwatch stop\n", all_whole);
  }
  if (hidden != kNobody && broken.empty()) text += fmt::format("clone {} hidden\n", hidden);
  if (text.find("clone") != std::string::npos) {
    // A copy ends at its first refusal. Its original must run until all peers have asked it.
    text +=
        fmt::format("run until clones done within 10s\nrun 1s\nexpect agreed on {}\n", all_whole);
  }
  if (hidden != kNobody && broken.empty()) {
    text += fmt::format(
        "crash {0}\nclones restart\nrun 1s\nstart {0}\nrun until clones done within 1s\n"
        "run until agreed on {1} within {2}\n",
        hidden, all_whole, limit);
  }
  if (release_ != kNewestRelease && broken.empty()) text += upgrade_all(limit);
  if (imaged != kNobody && broken.empty()) text += hold_leader + put_back_image(imaged, limit);
  const bool all_compare = broken.empty() && !is_service_ && servers_ > 1;
  text += fmt::format("operator verify{}\nrun until operator done within 60s\n",
                      all_compare ? " all" : "");

  const bool restores =
      restore_.from != kNobody && !without.contains(faults_.size() - 1) && broken.empty();
  const std::string rest =
      (restores ? restore_all(limit) + "operator verify\nrun until operator done within 60s\n"
                : "") +
      (broken.empty() ? finale : "");
  if (clients_ == 0 && !is_service_) return text + rest;
  constexpr std::string_view kAnswers = "run until clients done within 15s\n";
  if (falls_silent_) {
    text += fmt::format("run until applied equal on {} within 5s\n", all_whole);
  } else if (clients_ > 0) {
    text += "clients stop\n";
  }
  if (clients_ > 0) text += kAnswers;
  text += fmt::format("clients finish {1}\n{0}expect linearizable\n", kAnswers, all_whole);
  return text + rest;
}

// One server after the other is replaced, or gets the newest binary. Then the upgrade is finalized.
std::string RandomScript::upgrade_all(const std::string& limit) const {
  const std::string finalized = fmt::format("run until on {}: release={} behaviour=2 within 10s\n",
                                            list_of(all_), kNewestRelease);
  if (!replacements_.empty()) return replacements_ + finalized;
  std::string text;
  for (const ServerId server : all_) {
    text += fmt::format(
        "program {0}{1}\nstop {0}\nrun until down {0} within 10s\nstart {0}\n"
        "run until agreed on {2} within {3}\n",
        server, kNewestProgram, list_of(all_), limit);
  }
  return text + finalized;
}

// The image is refused at each start, and does the real directory no harm.
std::string RandomScript::put_back_image(ServerId server, const std::string& limit) const {
  return fmt::format(
      "disk {0} copied\nmark\nrun 61s\nexpect no event became_leader\ncrash {0}\n"
      "disk {0} restored\nstart {0}\nrun until down {0} within 5s\n"
      "start {0}\nrun until down {0} within 1s\n"
      "disk {0} latest\nstart {0}\nrun until agreed on {1} within {2}\n",
      server, list_of(all_), limit);
}

// Returns the statements from the restore up to the start of all servers.
std::string RandomScript::restore_carelessly() const {
  const auto restore = [this](bool has_moved) {
    return fmt::format("restore {} from {}{}{}\n", list_of(restore_.servers), restore_.from,
                       restore_.only_snapshot ? " snapshot" : "", has_moved ? " moved" : "");
  };
  std::string text = restore(restore_.has_moved);
  for (const ServerId id : all_) {
    const bool is_empty = std::ranges::count(restore_.servers, id) == 0;
    if (is_empty || restore_.comes_late) text += fmt::format("disk {} lost\n", id);
  }
  const ServerId last = restore_.servers.back();
  if (restore_.comes_late) {  // they are never all there at the same time
    const ServerId slowest = last == servers_ ? servers_ - 1 : servers_;
    std::vector<ServerId> early = all_;
    std::erase(early, slowest);
    text += fmt::format(
        "mark\nstart {}\nrun 500ms\ncrash {}\nrun 200ms\nstart {}\nrun 2s\n"
        "expect no event founded_cluster\ncrash {}\n{}",
        list_of(early), last, slowest, list_of(restore_.servers), restore(false));
  }
  if (restore_.tries_older_binary && release_ != kNewestRelease) {
    text += fmt::format(
        "program {0} behaviour=1\nstart {0}\nrun until down {0} within 2s\nprogram {0}{1}\n", last,
        kNewestProgram);
  }
  return text;
}

// A service has opened its session after the copy was made: the new cluster does not know it, and
// must not mistake it for that of another client.
std::string RandomScript::restore_all(const std::string& limit) const {
  const auto agree = [&] {
    return fmt::format("start {0}\nrun until agreed on {0} within {1}\n", list_of(all_), limit);
  };
  std::string text = "propose 1 before=1 as before\nrun until answer before is=done within 10s\n";
  if (restore_.renewed != kNobody) {
    text +=
        fmt::format("operator renew {}\nrun until operator done within 30s\n", restore_.renewed);
  }
  text += fmt::format("run until applied equal on {} within 10s\n", list_of(all_));
  text += fmt::format("crash all\ndisk {} copied\n{}", restore_.from, agree());
  text +=
      "session 1 for 60s as old\nrun until answer old is=done within 10s\n"
      "propose 1 lost=1 session=old number=1 as lost\nrun until answer lost is=done within 10s\n";
  const ServerId later = restore_.from % servers_ + 1;
  text += fmt::format("crash all\ndisk {} copied\n{}", later, restore_carelessly());
  const bool is_mixed =
      restore_.other != kNobody && restore_.servers != std::vector{restore_.other};
  if (is_mixed) {
    text += fmt::format(
        "crash {0}\nrestore {0} from {1}\nmark\nstart all\nrun 3s\n"
        "expect no event founded_cluster\nexpect no event became_leader\n"
        "crash {0}\ndisk {0} lost\n",
        restore_.other, later);
  }
  text += restore_.crashes + "start all\nrun 1s\nspare all\n" + agree();
  text +=
      "session 1 for 60s as young\nrun until answer young is=done within 10s\n"
      "propose 1 new=1 session=old number=2 as late\nrun until answer late is=expired within 10s\n"
      "propose 1 found+=1; session=young number=1 as young1\n"
      "run until answer young1 is=done within 10s\n";
  // Until then, the cluster does not survive the failure of a server.
  text += fmt::format("run until on {0}: voters={0} within 10s\n", list_of(all_));
  text += fmt::format("run until applied equal on {} within 10s\n", list_of(all_));
  if (is_service_) return text;
  return text + fmt::format("expect map on {}: found=1; new=none lost=none{}\n", list_of(all_),
                            restore_.only_snapshot ? "" : " before=1");
}

}  // namespace coracle::raft::sim
