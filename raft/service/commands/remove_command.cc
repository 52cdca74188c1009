// `coracle remove`: removes a server from a running cluster.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <memory>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>

namespace coracle::raft::service_detail {
namespace {

// The command may be repeated, so that is no error. But the id may be mistyped.
bool is_unknown_to_leader(ServerId id, const ServerStatuses& answers) {
  return std::ranges::any_of(answers, [id](const std::optional<ServerStatus>& status) {
    return status && status->role == "leader" && status->id != id &&
           std::ranges::count(status->members, id, &MemberStatus::id) == 0;
  });
}

// If the only server that this command knows is removed, nobody can list the members afterwards.
Task<> remove_server(const MemberFlags& parsed) {
  const MemberFlags flags = co_await parsed.with_cluster();
  Client client = flags.client();
  std::vector<MemberInfo> members;
  if (flags.answers.size() == 1 && flags.answers.front().value_or(ServerStatus()).id == flags.id)
    members = co_await client.members();
  co_await client.remove_server(flags.id);
  if (is_unknown_to_leader(flags.id, flags.answers))
    fmt::print(stderr, "Server {} was not a member.\n", flags.id);
  if (members.empty()) co_return co_await show_members(flags);
  for (const MemberInfo& member : members) {
    if (member.id != flags.id) fmt::print("{}\n", describe_member(member));
  }
}

}  // namespace

void add_remove(Flags& program) {
  Flags command = program.add_command("remove", "Removes a server from a running cluster");
  const auto flags = std::make_shared<MemberFlags>();
  command.add("id", flags->id, "Its id").required();
  flags->add_to(command);
  run_when_chosen(command, flags, remove_server);
  command.explain(
      "It may be down. If it runs, it exits with status 78 and says why; if it leads, another\n"
      "server takes over first. The command may be repeated.");
}

}  // namespace coracle::raft::service_detail
