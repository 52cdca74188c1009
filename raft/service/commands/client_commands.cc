// The subcommands of Service::add_client_command(), and the exit codes that they share with `call`.
#include <spdlog/fmt/fmt.h>

#include <memory>
#include <utility>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service_client.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/shielded.h>

namespace coracle::raft::service_detail {

Task<int> exit_code_of(Client& client, Task<> calling) {
  constexpr int kOutcomeIsUnknown = 2;
  constexpr int kWasRefused = 3;
  int exit_code = 0;
  try {
    co_await std::move(calling);
  } catch (const Refused& refused) {
    std::string why;
    append_printable(why, refused.what(), 2000);
    fmt::print(stderr, "{}: refused: {}\n", program_name(), why);
    exit_code = kWasRefused;
  } catch (const OutcomeUnknown& unknown) {
    fmt::print(stderr, "{}: {}\n", program_name(), unknown.what());
    co_return kOutcomeIsUnknown;
  } catch (const Canceled&) {
    if (!client.has_sent_write()) throw;  // so it never takes effect
    fmt::print(stderr, "{}: interrupted: the command may have taken effect, or may still do so\n",
               program_name());
    co_return kOutcomeIsUnknown;
  }
  co_await shielded(kCleanupTimeout, client.close());  // an interrupt no longer changes the result
  co_return exit_code;
}

void add_client_commands(Flags& program, const Definition& service) {
  for (const ClientCommand& own : service.client_commands) {
    Flags command = program.add_command(own.name, own.about);
    if (own.add_flags) own.add_flags(command);
    const auto flags = std::make_shared<ServersFlags>();
    Flags ours = command.giving_way();
    flags->add_to(ours).one_word();
    command.on_chosen([flags, &own, &service] {
      const ClientSetup setup = flags->setup();
      return run_command(own.act(service, setup));
    });
    command.explain(kExitCodesOfCalls);
  }
}

}  // namespace coracle::raft::service_detail
