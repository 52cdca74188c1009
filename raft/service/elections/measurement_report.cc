#include <coracle/raft/service/elections/measurement_report.h>

#include <spdlog/fmt/fmt.h>
#include <spdlog/fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>

#include <coracle/raft/service/elections/account_page.h>
#include <coracle/raft/service/elections/account_text.h>
#include <coracle/runtime/duration_text.h>

namespace coracle::raft::service_detail {
namespace {

using namespace std::chrono_literals;

constexpr std::array<std::pair<std::string_view, double>, 4> kPercentiles{
    {{"p50", 0.5}, {"p90", 0.9}, {"p99", 0.99}, {"max", 1}}};
// Timeouts have a margin for the tail already, and a pulled cable must not change the advice.
constexpr double kUsualShare = 0.9;
constexpr std::uint64_t kSamplesMin = 20;
constexpr std::uint64_t kDotsMax = 200;  // of a row in the page

Duration duration_of(double milliseconds) {
  return std::chrono::round<Duration>(std::chrono::duration<double, std::milli>(milliseconds));
}

std::string printed_ms(Duration span) { return print_milliseconds(in_milliseconds(span)) + " ms"; }

// How the followers have noticed decides how long a pause is.
std::string_view kind_of(const MeasurementReport::Pause& pause) {
  if (pause.elections.empty()) return "no election";
  const std::string_view cause = cause_in_page(pause.elections.front().finding);
  if (cause == "kill") return "leader ended";
  if (pause.elections.front().finding.cause == Cause::unreachable) return "unreachable";
  if (cause == "cut") return "lost majority";
  if (cause == "stop" || cause == "transfer") return "transfer";
  return cause == "other" ? "other election" : "leader silent";
}

Json figures_of(const std::string& name, const Distribution& times) {
  std::vector<Json::Field> fields{{"name", name}, {"count", times.count()}};
  for (const auto& [label, share] : kPercentiles) fields.push_back({label, times.quantile(share)});
  return fields;
}

Json to_json(const Timing& timing) {
  return {{"heartbeat", in_milliseconds(timing.heartbeat)},
          {"timeout_min", in_milliseconds(timing.timeout_min)},
          {"timeout_max", in_milliseconds(timing.timeout_max)},
          {"flags", flags_for(timing)}};
}

}  // namespace

MeasurementReport::MeasurementReport(const MeasurePlan& plan, const Measurement& measurement)
    : plan_(plan), measurement_(measurement) {
  find_pauses();
  make_rows();
}

// A short leader change may fall between two probes.
void MeasurementReport::find_pauses() {
  const std::vector<Probe>& probes = measurement_.probes;
  const std::int64_t slack = std::max<Duration>(plan_.interval, 10ms) / 1us;
  std::map<const Probe*, std::vector<Account>> found;
  for (Account& account : accounts_of(measurement_.reports)) {
    if (account.at < probes.front().began) continue;
    const auto first = std::ranges::lower_bound(probes, account.at - slack, {}, &Probe::ended);
    const auto end = std::ranges::upper_bound(probes, account.at + slack, {}, &Probe::began);
    if (first >= end) continue;
    found[&*std::ranges::max_element(first, end, {}, &Probe::took)].push_back(std::move(account));
  }
  const Duration pause_min = measurement_.pause_min();
  for (const Probe& probe : probes) {
    if (probe.took() >= pause_min) found[&probe];
  }
  for (auto& [probe, elections] : found)
    pauses_.push_back({*probe, std::move(elections), delays_during(*probe)});
}

// The longest of each link and disk.
std::vector<std::string> MeasurementReport::delays_during(const Probe& probe) const {
  std::map<std::string, Duration> longest;
  const auto& all = measurement_.delays;
  const auto end = all.upper_bound(probe.ended + 1'000'000);
  for (auto each = all.upper_bound(probe.began); each != end; ++each) {
    const auto& [name, took] = each->second;
    if (each->first - took / 1us < probe.ended) longest[name] = std::max(longest[name], took);
  }
  std::vector<std::string> texts;
  texts.reserve(longest.size());
  for (const auto& [name, took] : longest) texts.push_back(name + " took " + printed_ms(took));
  return texts;
}

void MeasurementReport::make_rows() {
  rows_ = {{"commit", measurement_.commits}, {"linearizable read", measurement_.reads}};
  for (const auto& [link, times] : measurement_.round_trips)
    rows_.push_back({round_trip_name(link.first, link.second), times});
  for (const auto& [server, times] : measurement_.syncs)
    rows_.push_back({sync_name(server), times});
  std::map<std::string_view, Distribution> kinds;
  for (const Pause& pause : pauses_) kinds[kind_of(pause)].add(pause.probe.took());
  for (const auto& [kind, times] : kinds) rows_.push_back({fmt::format("pause: {}", kind), times});
  std::erase_if(rows_, [](const Row& row) { return row.times.count() == 0; });
}

// Learners do not count, because no election waits for them.
std::optional<Speeds> MeasurementReport::speeds() const {
  const auto voters = ids_with_role(measurement_.reports.best_informed().told.members, "voter");
  const auto votes = [&voters](ServerId id) { return std::ranges::count(voters, id) > 0; };
  Duration slowest{};
  std::optional<Duration> round_trip;
  std::optional<Duration> sync;
  const auto add = [&slowest](std::optional<Duration>& usual, const Distribution& times) {
    slowest = std::max(slowest, duration_of(times.quantile(1)));
    if (times.count() < kSamplesMin) return;
    usual = std::max(usual.value_or(Duration()), duration_of(times.quantile(kUsualShare)));
  };
  for (const auto& [link, times] : measurement_.round_trips) {
    if (votes(link.second)) add(round_trip, times);
  }
  for (const auto& [server, times] : measurement_.syncs) {
    if (votes(server)) add(sync, times);
  }
  for (const auto& [probe, elections, delays] : pauses_) {
    if (elections.empty() || elections.front().finding.cause == Cause::paused)
      slowest = std::max(slowest, probe.took());
  }
  if (!round_trip || !sync) return std::nullopt;
  return Speeds{.round_trip = *round_trip, .sync = *sync, .slowest = slowest};
}

std::vector<std::string> MeasurementReport::advice() const {
  const std::optional<Speeds> found = speeds();
  if (!found) return {"No advice on timeouts: too few round trips and syncs are known."};
  const Timing recommended = recommended_for(*found);
  std::vector<std::string> lines{
      fmt::format(
          "The slowest link takes {} for a round trip, the slowest disk {} for a sync (p90).",
          printed_ms(found->round_trip), printed_ms(found->sync)),
      fmt::format("For these, your setting {}: {}",
                  fits(timing(), *found) ? "fits" : "is too short", flags_for(timing())),
      "Recommended: " + flags_for(recommended)};
  if (recommended == Timing::quick()) {
    lines.emplace_back(
        "Use that only if no packets are lost and no process ever stalls for 30 ms.");
  } else if (fits(Timing::quick(), {.round_trip = found->round_trip, .sync = found->sync})) {
    lines.push_back("--quick-failover does not fit, because of a stall of " +
                    printed_ms(found->slowest) + ".");
  }
  const auto stalls = std::ranges::count_if(pauses_, [](const Pause& pause) {
    return !pause.elections.empty() && pause.elections.front().finding.cause == Cause::paused;
  });
  if (stalls > 0) {
    lines.push_back(
        fmt::format("Leaders that did not run have caused {} of the pauses. Unless you stopped "
                    "them, find out why, or raise the timeout.",
                    stalls));
  }
  return lines;
}

std::vector<std::string> MeasurementReport::notes() const {
  std::vector<std::string> lines{
      "The probes change nothing, so the service's own apply() and database are not included."};
  std::ranges::copy(caveats_of(measurement_.reports), std::back_inserter(lines));
  std::ranges::copy(measurement_.notes, std::back_inserter(lines));
  return lines;
}

std::string MeasurementReport::heading() const {
  const std::vector<Probe>& probes = measurement_.probes;
  return fmt::format("Probed every {} for {:.1f} s, from {}", print_duration(plan_.interval),
                     static_cast<double>(probes.back().ended - probes.front().began) / 1e6,
                     measurement_.reports.date_of(probes.front().began));
}

std::vector<std::string> MeasurementReport::pause_lines() const {
  std::vector<std::string> lines;
  for (const auto& [probe, elections, delays] : pauses_) {
    std::string text = fmt::format("{}  {}{}", measurement_.reports.date_of(probe.began),
                                   probe.is_answered ? "" : "over ", printed_ms(probe.took()));
    for (const Account& account : elections) {
      text += fmt::format("{}  {}  cause={}", &account == &elections.front() ? "" : ";",
                          change_of(account), to_string(account.finding.cause));
    }
    if (elections.empty())
      text += fmt::format("  no election{}{}", delays.empty() ? "" : ": ", fmt::join(delays, ", "));
    lines.push_back(std::move(text));
  }
  return lines;
}

std::string MeasurementReport::text() const {
  std::string text = heading() + fmt::format(".\n\n{:24}{:>8}", "milliseconds", "count");
  for (const auto& [label, share] : kPercentiles) text += fmt::format("{:>8}", label);
  for (const auto& [name, times] : rows_) {
    text += fmt::format("\n{:24}{:>8}", name, times.count());
    for (const auto& [label, share] : kPercentiles)
      text += fmt::format("{:>8}", print_milliseconds(times.quantile(share)));
  }
  text += pauses_.empty() ? "\n\nWrites did not pause.\n" : "\n\nWrites paused:\n";
  for (const std::string& line : pause_lines()) text += line + "\n";
  for (const std::vector<std::string>& paragraph : {advice(), notes()}) {
    text += "\n";
    for (const std::string& line : paragraph) text += line + "\n";
  }
  return text;
}

std::string MeasurementReport::json() const {
  const ServerReports& reports = measurement_.reports;
  std::vector<Json> rows;
  rows.reserve(rows_.size());
  for (const auto& [name, times] : rows_) rows.push_back(figures_of(name, times));
  std::vector<Json> pauses;
  for (const auto& [probe, accounts, delays] : pauses_) {
    std::vector<Json> elections;
    elections.reserve(accounts.size());
    for (const Account& account : accounts) elections.push_back(to_json(account, reports));
    pauses.push_back({{"date", reports.date_of(probe.began)},
                      {"milliseconds", in_milliseconds(probe.took())},
                      {"has_ended", probe.is_answered},
                      {"elections", elections},
                      {"delays", delays}});
  }
  const std::optional<Speeds> found = speeds();
  const Json all{{"date", reports.date_of(measurement_.probes.front().began)},
                 {"interval", in_milliseconds(plan_.interval)},
                 {"longest_wait", in_milliseconds(measurement_.longest_wait)},
                 {"times", rows},
                 {"pauses", pauses},
                 {"setting", to_json(timing())},
                 {"setting_fits", found ? Json(fits(timing(), *found)) : Json(nullptr)},
                 {"recommended_setting", found ? to_json(recommended_for(*found)) : Json(nullptr)},
                 {"notes", notes()}};
  return all.print(2) + "\n";
}

std::string MeasurementReport::page() const {
  std::vector<Json> series;
  for (const auto& [name, times] : rows_) {
    const std::uint64_t count = std::min(times.count(), kDotsMax);
    std::vector<Json> dots;
    for (std::uint64_t dot = 1; dot <= count; ++dot)
      dots.emplace_back(times.quantile(static_cast<double>(dot) / static_cast<double>(count)));
    series.push_back(figures_of(name, times));
    series.back().update({{"times", dots}});
  }
  std::vector<std::string> sentences = advice();
  std::ranges::copy(notes(), std::back_inserter(sentences));
  std::vector<Account> accounts;
  for (const Pause& pause : pauses_)
    std::ranges::copy(pause.elections, std::back_inserter(accounts));
  const Json measured{{"series", series}, {"pauses", pause_lines()}, {"sentences", sentences}};
  return page_of(accounts, measurement_.reports, heading(), {{"measured", measured}});
}

}  // namespace coracle::raft::service_detail
