// `verify`: compares the whole state of all servers.
#include <spdlog/fmt/fmt.h>

#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/membership_flags.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

Task<int> verify_states(const MemberFlags& parsed) {
  constexpr int kIsIncomplete = 2;
  constexpr int kDiffers = 3;
  const MemberFlags flags = co_await parsed.with_cluster();
  Client client = flags.client();
  const StateVerification found = co_await client.verify();
  for (const auto& [id, digest, not_compared] : found.replicas) {
    if (digest) {
      fmt::print("member={} state={:016x} timers={:016x} sessions={:016x} keys={:016x}\n", id,
                 digest->state, digest->timers, digest->sessions, digest->keys);
    } else {
      fmt::print("member={} not_compared={}\n", id, quote(not_compared));
    }
  }
  const int status = found.passed() ? 0 : found.differs() ? kDiffers : kIsIncomplete;
  fmt::print("states={} entry={}\n",
             status == 0          ? "same"
             : status == kDiffers ? "differ"
                                  : "not_all_compared",
             found.index == 0 ? "none" : std::to_string(found.index));
  co_return status;
}

}  // namespace

void add_verify(Flags& program) {
  Flags command = program.add_command("verify", "Compares the whole state of all servers");
  const auto flags = std::make_shared<MemberFlags>();
  flags->timeout = kCatchUpTimeout;
  flags->add_to(command);
  command.explain(
      "All servers take an image of their state at the same entry, and hash it. A state that is a\n"
      "struct applies no commands while it takes the image, 5 ms for each MB outside tables. So\n"
      "this check runs only on request. docs/operate/bugs.md says what to do about a difference.\n"
      "Exit codes: 0 all are the same; 1 not done; 2 not all could be compared; 3 they differ.");
  run_when_chosen(command, flags, verify_states);
}

}  // namespace coracle::raft::service_detail
