// `coracle promote`: makes a read replica a voter.
#include <memory>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>

namespace coracle::raft::service_detail {
namespace {

Task<> promote_learner(const MemberFlags& parsed) {
  const MemberFlags flags = co_await parsed.with_cluster();
  Client client = flags.client();
  co_await client.promote_learner(flags.id);
  co_await show_members(flags);
}

}  // namespace

void add_promote(Flags& program) {
  Flags command = program.add_command("promote", "Makes a read replica (a learner) a voter");
  const auto flags = std::make_shared<MemberFlags>();
  flags->timeout = kCatchUpTimeout;
  command.add("id", flags->id, "Its id").required();
  flags->add_to(command);
  run_when_chosen(command, flags, promote_learner);
  command.explain(
      "It votes once it has caught up. The cluster needs a majority for that: without one, see\n"
      "docs/operate/restore.md. The command may be repeated. If it fails after `members` shows "
      "the\n"
      "server as joining, the server still becomes a voter.");
}

}  // namespace coracle::raft::service_detail
