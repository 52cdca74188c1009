// `coracle add`: adds a server to a running cluster.
#include <spdlog/fmt/fmt.h>

#include <cerrno>
#include <memory>
#include <vector>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>
#include <coracle/runtime/error.h>

namespace coracle::raft::service_detail {
namespace {

struct AddFlags : MemberFlags {
  bool is_learner = false;
};

Task<> add_server(const AddFlags& parsed) {
  const MemberFlags flags = co_await parsed.with_cluster();
  const ServerStatus status = co_await meet_server(flags, flags.address);
  Client client = flags.client();
  const std::vector<MemberInfo> members = co_await client.members();
  for (const MemberInfo& member : members) {
    if (member.id != flags.id || member.role == "joining" || !is_new(status)) continue;
    throw Error(
        EEXIST, "add",
        fmt::format("server {} (it is a member, at {}, but the one at {} is new: choose another "
                    "id, or replace the member: `{} replace {} {}`)",
                    flags.id, member.address, flags.address, program_name(), flags.id,
                    flags.address));
  }
  warn_of_loopback_members(flags, flags.address, members);
  if (parsed.is_learner) {
    co_await client.add_learner(flags.id, flags.address);
  } else {
    co_await client.add_server(flags.id, flags.address);
  }
  co_await show_members(flags);
}

}  // namespace

void add_add(Flags& program) {
  Flags command = program.add_command("add", "Adds a server to a running cluster");
  const auto flags = std::make_shared<AddFlags>();
  flags->timeout = kCatchUpTimeout;
  command.add("id", flags->id, "Its id").required();
  command.add("address", flags->address, "HOST:PORT where the others reach it").required();
  command.add("--learner", flags->is_learner,
              "Adds a read replica, which does not vote until it is promoted");
  flags->add_to(command);
  run_when_chosen(command, flags, add_server);
  command.explain(named(
      "Start the server first, with the same binary as the others, and a new data directory:\n"
      "`coracle serve --join`, or your own service with Options::joins. It votes once it has\n"
      "caught up. If there is a member with this id, only its address changes.\n"
      "The command may be repeated."));
}

}  // namespace coracle::raft::service_detail
