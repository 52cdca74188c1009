// `coracle replace`: replaces a server that has lost its disk.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <string>
#include <vector>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/client/one_cluster.h>
#include <coracle/raft/identity/cluster_version.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>
#include <coracle/runtime/error.h>

namespace coracle::raft::service_detail {
namespace {

// The leader meets the new server only after the old one has been removed. So this asks the first
// listed member that answers what the leader will demand.
Task<> check_program(const MemberFlags& flags, const ServerStatus& newcomer) {
  const Binary binary{.knows = newcomer.known_release,
                      .state_machine = newcomer.state_machine,
                      .state_machine_kind = newcomer.state_machine_kind};
  for (const net::HostPort& server : flags.addresses()) {
    ServerStatus member;
    try {
      member = co_await ask_status(server, kStatusTimeout, flags.tls.encryption());
    } catch (const Error&) {
      continue;  // it may be the server that has failed
    }
    if (member.leader == kNobody || clusters_differ(flags.cluster, member.cluster)) continue;
    const std::string refusal =
        why_cannot_join(binary, member.release, member.state_machine, member.state_machine_kind);
    if (refusal.empty()) co_return;
    throw Error(
        EINVAL, "replace",
        fmt::format("server {} (the new one {}; nothing has been changed)", flags.id, refusal));
  }
}

// `old` was a member before the server at `address` was found to be new. Anything may have happened
// since: that server may have replaced the member by itself. So the leader compares directories.
Task<> exchange_member(Client& client, const MemberInfo& old, ServerId id,
                       const std::string& address) {
  const bool is_another = old.role == "voter" || (old.role == "joining" && old.address != address);
  if (old.role == "learner" || (is_another && old.directory == 0))
    co_return co_await client.replace_server(id, address);
  if (is_another) co_await client.remove_server(id, old.directory);  // also while it runs
  co_await client.add_server(id, address);
  co_await client.promote_learner(id);  // in between, it may have joined by itself as a learner
}

// May be repeated: a server that is joining already is not removed again.
Task<> replace_server(const MemberFlags& parsed) {
  const MemberFlags flags = co_await parsed.with_cluster();
  Client client = flags.client();
  const std::vector<MemberInfo> members = co_await client.members();
  const auto found = std::ranges::find(members, flags.id, &MemberInfo::id);
  const MemberInfo old = found == members.end() ? MemberInfo() : *found;
  const std::string address = flags.address.empty() ? old.address : flags.address;
  if (address.empty()) {
    throw FlagError("address",
                    fmt::format("{} is not a member, so its address is needed", flags.id));
  }
  const ServerStatus status = co_await meet_server(flags, address);
  if ((old.role == "voter" || (old.role == "learner" && address != old.address)) &&
      !is_new(status)) {
    throw Error(EEXIST, "replace",
                fmt::format("server {} (the one at {} is a member already, and not new; nothing "
                            "has been changed. Start it with --join and an empty directory first)",
                            flags.id, address));
  }
  if (is_new(status)) co_await check_program(flags, status);
  warn_of_loopback_members(flags, address, members);
  try {
    if (is_new(status) || old.role == "learner") {
      co_await exchange_member(client, old, flags.id, address);
    } else {
      co_await client.add_server(flags.id, address);
    }
  } catch (...) {  // also when it is interrupted: from now on, the address may be needed
    fmt::print(stderr, "To continue, repeat: {} replace {} {}\n", program_name(), flags.id,
               address);
    throw;
  }
  co_await show_members(client);  // it knows the leader, also if the only listed server is gone
}

}  // namespace

void add_replace(Flags& program) {
  Flags command = program.add_command("replace", "Replaces a server that has lost its disk");
  const auto flags = std::make_shared<MemberFlags>();
  flags->timeout = kCatchUpTimeout;
  command.add("id", flags->id, "Its id").required();
  command.add("address", flags->address,
              "HOST:PORT of the new one, if it differs from the old one's");
  flags->add_to(command);
  run_when_chosen(command, flags, replace_server);
  command.explain(
      "Start the new server first, with the same id, `--join`, and a new data directory. This\n"
      "command removes the old one from the cluster and adds the new one, with the same role.\n"
      "Stop a read replica before you replace it.");
}

}  // namespace coracle::raft::service_detail
