// `coracle transfer`: has another server take over from the leader.
#include <spdlog/fmt/fmt.h>

#include <cerrno>
#include <charconv>
#include <cstdint>
#include <memory>
#include <string>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>
#include <coracle/runtime/error.h>

namespace coracle::raft::service_detail {
namespace {

// In `transfer --servers A 2`, the list of servers has taken the id, which is never an address.
MemberFlags with_id_from_servers(MemberFlags flags) {
  if (flags.id != 0 || flags.servers.size() < 2) return flags;
  const std::string& last = flags.servers.back();
  const char* const end = last.data() + last.size();
  std::uint64_t id = 0;
  if (std::from_chars(last.data(), end, id).ptr != end || id == 0) return flags;
  flags.id = id;
  flags.servers.pop_back();
  return flags;
}

Task<> transfer_leadership(const MemberFlags& parsed) {
  const MemberFlags meant = with_id_from_servers(parsed);
  const MemberFlags flags = co_await meant.with_cluster();
  Client client = flags.client();
  const ServerId leader = co_await client.transfer_leadership(flags.id);
  fmt::print("leader={}\n", leader);
  if (flags.id != 0 && leader != flags.id) {
    throw Error(
        EAGAIN, "transfer leadership",
        fmt::format("to server {} (another one leads; see the log of {})", flags.id, leader));
  }
}

}  // namespace

void add_transfer(Flags& program) {
  Flags command = program.add_command("transfer", "Transfers leadership to another server");
  const auto flags = std::make_shared<MemberFlags>();
  command.add("id", flags->id, "Which one (default: the follower best fit to lead)");
  flags->add_to(command);
  run_when_chosen(command, flags, transfer_leadership);
}

}  // namespace coracle::raft::service_detail
