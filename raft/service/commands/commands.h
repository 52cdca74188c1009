// The commands of every program. To add one, write NAME_command.cc with a function add_NAME().
// Declare that function here, call it in commands.cc, and list the file in raft/CMakeLists.txt. If
// it asks a cluster for something, add it to tests/apps/interrupted_test.cc, too. Then run
// docs/tools/cli.py. docs/internals/architecture.md follows a command to its server.
#pragma once

#include <string>
#include <string_view>

#include <coracle/raft/client.h>
#include <coracle/raft/identity/cluster_version.h>
#include <coracle/raft/service/typed/definition.h>
#include <coracle/runtime/run_command.h>

namespace coracle::raft::service_detail {

// Program::main(). `add_simulations` adds the commands that need the simulator.
//   Returns    the exit code.
using AddCommands = void (*)(Flags& program, const Definition& service);
int run_program(const Program& service, int argc, char** argv, AddCommands add_simulations);

// Each adds one command to `program`: its flags, its help, and what it does.
void add_serve(Flags& program, const Program& service);
void add_demo(Flags& program, const Definition& service);
void add_call(Flags& program, const Definition& service);
void add_members(Flags& program);
void add_add(Flags& program);
void add_remove(Flags& program);
void add_replace(Flags& program);
void add_transfer(Flags& program);
void add_status(Flags& program);
void add_scenario(Flags& program, const Definition& service);
void add_simulate(Flags& program, const Definition& service);
void add_backup(Flags& program, const Definition& service);
void add_restore(Flags& program, const Definition& service);
void add_certificates(Flags& program);
void add_log(Flags& program, const Definition& service);
void add_replay(Flags& program, const Definition& service);
void add_verify(Flags& program);
void add_elections(Flags& program);
void add_measure(Flags& program);
void add_promote(Flags& program);
void add_watch(Flags& program, const Definition& service);
void add_client_commands(Flags& program, const Definition& service);

// A limit for messages that is so high that the servers' limits decide.
inline constexpr std::size_t kServersDecideBytes = std::size_t{1} << 30;
inline constexpr const char* kExitCodesOfCalls =
    "Exit codes: 0 done; 1 not done; 2 unknown: it may have taken effect; 3 the service has "
    "refused it.";

// Returns    what decides which data the program can serve. For that, it makes a StateMachine, but
//            opens no DatabaseState.
[[nodiscard]] ClusterVersion binary_of(const Definition& service);

// For `log` and `replay`.
//   Throws     FlagError if it is a file; Error if it cannot be listed.
[[nodiscard]] Task<> demand_data_directory(std::string directory);

struct ParsedCall {
  const Method* method = nullptr;
  SharedBytes request{};  // packed
};
//   Throws     FlagError for a wrong name or request, about these flags.
[[nodiscard]] ParsedCall parse_call(const Definition& service, const std::string& name,
                                    const std::string& json, const char* name_flag = "method",
                                    const char* json_flag = "request");

// Calls a command or query, as `call` does.
//   Returns    the reply as JSON.
//   Throws     FlagError for a wrong name or request; what ServiceClient::call() throws.
[[nodiscard]] Task<std::string> call_with_json(const Definition& service, Client& client,
                                               std::string name, std::string json);

}  // namespace coracle::raft::service_detail
