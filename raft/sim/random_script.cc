#include <coracle/raft/sim/random_script.h>

#include <algorithm>
#include <cmath>

#include <coracle/raft/sim/network_faults.h>
#include <coracle/raft/sim/random_planner.h>
#include <coracle/raft/sim/tight_disks.h>
#include <coracle/runtime/random.h>

namespace coracle::raft::sim {

RandomScript::RandomScript(const RandomSetup& setup)
    : seed_(setup.seed), servers_(setup.servers), time_(setup.time), is_service_(setup.is_service) {
  for (ServerId id = 1; id <= servers_; ++id) all_.push_back(id);
  Random random(setup.seed);
  const auto one_in = [&random](std::uint64_t n) { return random.below(n) == 0; };
  if (one_in(6)) options_ = Options::plain();
  if (one_in(4)) {
    options_.timing = {.heartbeat = 100ms, .timeout_min = 300ms, .timeout_max = 1000ms};
  }
  // Mostly small, so that a run of 10 s takes dozens of snapshots.
  if (!one_in(8)) options_.snapshot_log_bytes = 1 + random.below(std::size_t{8} << 10);
  // The header of a snapshot alone has 4 KiB, so most are then sent in several pieces.
  if (one_in(2)) options_.replication.batch_bytes = 500 + random.below(std::size_t{8} << 10);
  if (setup.operations_per_second > 0) {
    clients_ = 2 + random.below(5);
    const double share = one_in(3) ? 0.1 : one_in(2) ? 0.5 : 1;
    operations_per_second_ =
        std::max(std::round(setup.operations_per_second * share * 1000) / 1000, 0.001);
    falls_silent_ = one_in(2);
  }
  is_new_ = setup.time > Planner::kFounding && one_in(6);
  const bool only_upgrades = setup.kinds.size() == 1;
  if (setup.kinds.contains(FaultKind::upgrade) && setup.migrates && setup.seed % 2 == 1) {
    release_ = kNewestRelease - 1;  // also in the first seeds, which run in two processes
  } else if (setup.kinds.contains(FaultKind::upgrade) && (one_in(3) || only_upgrades)) {
    release_ = is_new_ || !one_in(4) ? 1 + random.below(kNewestRelease - 1) : 0;
  }
  Planner planner(setup, random, release_);
  if (is_new_) faults_ = planner.draw_founding();
  const std::vector<Fault> conversions = planner.draw_conversions();
  faults_.insert(faults_.end(), conversions.begin(), conversions.end());
  if (!setup.kinds.empty()) {
    const std::vector<Fault> later = planner.draw_faults(is_new_ ? Planner::kFounding : 0ms);
    faults_.insert(faults_.end(), later.begin(), later.end());
  }
  if (release_ != kNewestRelease && servers_ > 2 && one_in(2))
    replacements_ = planner.draw_replacements();
  if (setup.kinds.contains(FaultKind::image) && servers_ > 2 &&
      (setup.kinds.size() == 1 || one_in(12))) {
    faults_.push_back({.kind = FaultKind::image, .imaged = 1 + random.below(servers_)});
  }
  const bool only_restores = setup.kinds.size() == 1;
  if (setup.kinds.contains(FaultKind::restore) && (only_restores || one_in(4))) {
    faults_.push_back({.kind = FaultKind::restore});
    restore_ = planner.draw_restore();
  }
  const bool may_cut = setup.kinds.contains(FaultKind::cut) && options_.pre_vote;
  if (may_cut && servers_ > 2 && one_in(4)) cut_longer_ = planner.draw_partial_partition();
  const auto add_before_restore = [this](const Fault& fault) {
    faults_.insert(faults_.end() - (restore_.from == kNobody ? 0 : 1), fault);
  };
  if (setup.kinds.contains(FaultKind::clone)) {
    const std::vector<Fault> clones =
        planner.draw_clones(is_new_ ? Planner::kFounding : 0ms, faults_);
    for (const Fault& clone : clones) add_before_restore(clone);
  }
  if (setup.kinds.contains(FaultKind::apply) && one_in(2)) options_.apply_timeout = 500ms;
  if (setup.kinds.contains(FaultKind::priority) && (setup.kinds.size() == 1 || one_in(5))) {
    add_before_restore({.kind = FaultKind::priority, .preamble = planner.draw_priorities()});
  }
  // Without pre-vote, the slow follower causes elections, and then batches that fill many of the
  // simulator's small segments. A real segment is as large as Options::proposal_bytes_max.
  const bool may_fill = setup.kinds.contains(FaultKind::space) && !is_service_ && servers_ > 2 &&
                        options_.pre_vote &&
                        options_.snapshot_log_bytes < Options().snapshot_log_bytes;
  if (may_fill && (setup.kinds.size() == 1 || one_in(8)))
    add_before_restore({.kind = FaultKind::space, .finale = draw_tight_disks(servers_, random)});
  const bool may_slow_down =
      setup.kinds.contains(FaultKind::slowness) && options_.adaptive_timeouts;
  if (may_slow_down && (setup.kinds.size() == 1 || one_in(5))) {
    // Snapshots with such a value are sent in pieces of a batch.
    const std::size_t bytes_max =
        std::min<std::size_t>(1'000'000, 16 * options_.replication.batch_bytes);
    add_before_restore({.kind = FaultKind::slowness, .finale = planner.draw_slowness(bytes_max)});
  }
  if (setup.kinds.contains(FaultKind::database) && (setup.kinds.size() == 1 || one_in(3))) {
    const Fault databases = draw_databases(random);
    if (!is_service_) add_before_restore(databases);
  }
  if (setup.kinds.contains(FaultKind::service) && (setup.kinds.size() == 1 || one_in(2))) {
    for (const Fault& fault : draw_service(random)) add_before_restore(fault);
  }
  if (setup.kinds.contains(FaultKind::clients) && setup.has_outside) {
    for (const Fault& fault : draw_outside(random)) add_before_restore(fault);
  }
  if (setup.kinds.contains(FaultKind::overload) && (setup.kinds.size() == 1 || one_in(3))) {
    if (one_in(2)) options_.command_wait_max = 50ms;
    add_before_restore(draw_overload(random));
  }
  if (setup.kinds.contains(FaultKind::readers) && (setup.kinds.size() == 1 || one_in(6)))
    add_before_restore(draw_reader(random));
  if (setup.kinds.contains(FaultKind::service) && one_in(2)) {
    const Line line{.at = random.between(0ms, time_) / 1ms * 1ms, .text = "operator verify"};
    add_before_restore({.kind = FaultKind::service, .lines = {line}});
  }
  if (setup.kinds.contains(FaultKind::service) && !one_in(4))
    add_before_restore(draw_local_reads(random));
  // Other finales leave the cluster slow.
  const bool is_whole_at_end =
      std::ranges::all_of(faults_, [](const Fault& fault) { return fault.finale.empty(); });
  uses_dns_ = setup.kinds.contains(FaultKind::network) && servers_ > 2 && options_.pre_vote &&
              is_whole_at_end && (setup.kinds.size() == 1 || one_in(4));
  if (uses_dns_)
    add_before_restore(
        {.kind = FaultKind::network, .finale = draw_network_faults(servers_, random)});
}

std::size_t servers_of_seed(std::uint64_t seed) { return 3 + 2 * (seed % 3); }

}  // namespace coracle::raft::sim
