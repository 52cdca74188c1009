// `elections`: why the leader changed.
#include <spdlog/fmt/fmt.h>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>
#include <coracle/raft/service/commands/result_files.h>
#include <coracle/raft/service/elections/account_page.h>
#include <coracle/raft/service/elections/account_text.h>

namespace coracle::raft::service_detail {
namespace {

struct ElectionsFlags {
  ServersFlags cluster;
  ResultFiles files;
};

Task<> explain_elections(const ElectionsFlags& flags) {
  co_await flags.files.demand_folders();
  const ServerReports reports = co_await ask_for_reports(
      flags.cluster.addresses(), flags.cluster.timeout, flags.cluster.tls.encryption());
  const std::vector<Account> accounts = accounts_of(reports);
  const std::vector<std::string> attempts = failed_attempts_of(reports);
  const std::vector<std::string> caveats = caveats_of(reports);

  std::string text = accounts.empty() ? "No server remembers a leader change.\n\n" : "";
  std::vector<Json> changes;
  for (const Account& account : accounts) {
    text += describe(account, reports) + "\n";
    changes.push_back(to_json(account, reports));
  }
  for (const std::string& line : attempts) text += line + "\n";
  for (const std::string& line : caveats) text += line + "\n";
  if (text.ends_with("\n\n")) text.pop_back();
  const Json all{{"elections", changes}, {"attempts", attempts}, {"notes", caveats}};
  const ResultFiles::Content json = [&] { return all.print(2) + "\n"; };
  const ResultFiles::Content page = [&] {
    std::vector<std::string> notes = attempts;
    notes.insert(notes.end(), caveats.begin(), caveats.end());
    return page_of(accounts, reports, "Why the leader changed", {{"notes", notes}});
  };
  co_await flags.files.write(text, json, page);
}

}  // namespace

void add_elections(Flags& program) {
  Flags command = program.add_command("elections", "Says when and why the leader has changed");
  const auto flags = std::make_shared<ElectionsFlags>();
  flags->cluster.timeout = kStatusTimeout;
  flags->cluster.add_to(command);
  flags->files.add_to(command, "Writes a page that replays the elections");
  command.explain(
      "Asks all members, and prints an account of each leader change, the newest last. A server\n"
      "remembers its last 100 elections until it restarts. docs/operate/elections.md explains the\n"
      "causes. Exit codes: 0 at least one server answered; 1 none did.");
  run_when_chosen(command, flags, explain_elections);
}

}  // namespace coracle::raft::service_detail
