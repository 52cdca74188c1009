// `coracle remove`: removes a server from a running cluster.
#include <memory>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>

namespace coracle::service_detail {
namespace {

Task<> remove_server(const MemberFlags& flags) {
  co_await flags.check_servers();
  raft::Client client = flags.client();
  co_await client.remove_server(flags.id);
  co_await show_members(flags);
}

}  // namespace

void add_remove(Flags& program) {
  Flags command = program.add_command("remove", "Removes a server from a running cluster");
  const auto flags = std::make_shared<MemberFlags>();
  command.add("id", flags->id, "Its id").required();
  flags->add_to(command);
  run_when_chosen(command, flags, remove_server);
  command.explain(
      "It may be down. If it runs, it exits with status 78 and says why; if it leads, another "
      "server\n"
      "takes over first. The command may be repeated.");
}

}  // namespace coracle::service_detail
