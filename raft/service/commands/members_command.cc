// `coracle members`: who belongs to a running cluster.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <memory>

#include <coracle/raft/client/operator_methods.h>
#include <coracle/raft/log/version_rules.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

using client_detail::MemberReport;

struct MembersFlags : MemberFlags {
  bool shows_health = false;
};

// `committed`: the highest commit index that any member has reported.
std::string_view health_of(const MemberReport& report, LogIndex committed) {
  if (!report.status) return "silent";
  if (is_too_old(report.status->known_release)) return "too_old";
  if (is_new(*report.status) && report.status->cluster == 0) return "empty";
  if (!report.status->objection.empty()) return "refused";
  return report.status->applied_index < committed ? "behind" : "up";
}

class ReportsCall final : public client_detail::Call {
 public:
  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    reports = co_await server.call_reserved<std::vector<MemberReport>>("member_statuses");
  }
  [[nodiscard]] bool is_forwarded() const override { return true; }

  std::vector<MemberReport> reports;
};

// Under load every follower lags a little. So a member is behind only if it still lacks those
// entries a moment later.
Task<> show_health(const MemberFlags& flags) {
  constexpr Duration kUsualLagMax = std::chrono::milliseconds(500);
  Client client = flags.client();
  ReportsCall call;
  co_await call.read_with(client, "ask the members");
  LogIndex committed = 0;
  for (const MemberReport& report : call.reports) {
    if (report.status) committed = std::max(committed, report.status->commit_index);
  }
  const auto lags = [&](const MemberReport& each) {
    return health_of(each, committed) == "behind";
  };
  if (std::ranges::any_of(call.reports, lags)) {
    co_await sleep_for(kUsualLagMax);
    co_await call.read_with(client, "ask the members");
  }
  for (const MemberReport& report : call.reports) {
    fmt::print("{} health={} ", describe_member(report.member), health_of(report, committed));
    if (const std::optional<ServerStatus>& status = report.status) {
      fmt::print("leader={} term={} applied={} last_index={}\n",
                 status->leader == kNobody ? "none" : std::to_string(status->leader), status->term,
                 status->applied_index, status->last_index);
    } else {
      fmt::print("reason={}\n", quote(report.trouble, 300));
    }
  }
}

Task<> list_members(const MembersFlags& parsed) {
  const MemberFlags flags = co_await parsed.with_cluster();
  if (parsed.shows_health) co_return co_await show_health(flags);
  co_await show_members(flags);
}

}  // namespace

void add_members(Flags& program) {
  Flags command = program.add_command("members", "Lists the members of a cluster");
  const auto flags = std::make_shared<MembersFlags>();
  command.add("--health", flags->shows_health,
              "Has one server ask all members that it knows, and shows who is up, behind, silent, "
              "empty, refused or too old. Works without a leader");
  flags->add_to(command);
  run_when_chosen(command, flags, list_members);
}

}  // namespace coracle::raft::service_detail
