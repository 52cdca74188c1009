// `coracle members`: who belongs to a running cluster.
#include <memory>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>

namespace coracle::service_detail {
namespace {

Task<> list_members(const MemberFlags& flags) {
  co_await flags.check_servers();
  co_await show_members(flags);
}

}  // namespace

void add_members(Flags& program) {
  Flags command = program.add_command("members", "Lists the members of a cluster");
  const auto flags = std::make_shared<MemberFlags>();
  flags->add_to(command);
  run_when_chosen(command, flags, list_members);
}

}  // namespace coracle::service_detail
