// Everything that a Program has been told, and the way of a request through it.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/machine/machine_call.h>
#include <coracle/raft/service.h>
#include <coracle/raft/state_machine.h>

namespace coracle::raft::service_detail {

// The prefix of Refused::code() in RPC, so that no code of a service means something to clients.
inline constexpr std::string_view kRefusedPrefix = "refused.";
inline constexpr std::string_view kForbidden = "forbidden";
// The code for any other exception of a command or query.
inline constexpr std::string_view kThrew = "internal_error";

// Owns a value of any type.
using Object = std::unique_ptr<void, void (*)(void*)>;

[[nodiscard]] inline Object make_object(const Type& type) { return {type.make(), type.destroy}; }
//   Throws     as unpack_or_throw().
[[nodiscard]] Object object_in(std::span<const std::byte> bytes, const Type& type);
// The same for bytes from a client.
//   Throws     Refused (400), also for unknown fields.
[[nodiscard]] Object checked_request(std::span<const std::byte> bytes, const Method& method);
// Returns    the bytes of a packed reply as one value.
[[nodiscard]] std::span<const std::byte> or_nil(std::span<const std::byte> reply);

// One MessagePack value, as a parameter or result of RPC.
struct Encoded {
  SharedBytes bytes;
};

struct DemoCommand {
  std::string usage;
  std::string about;
  Program::DemoAction act;
};

struct ClientCommand {
  std::string name;
  std::string about;
  std::function<Task<int>(const Definition&, const ClientSetup&)> act;
  std::function<void(Flags&)> add_flags;
};

struct Invariant {
  std::string rule;
  std::function<bool(const StateMachine& before, const StateMachine& after,
                     const TimersAndEvents& effects)>
      holds;
};

// The packed reply to a query, or the work that is left to get it.
struct BegunAnswer {
  SharedBytes reply{};
  RestOfQuery rest{};
};

struct Definition {
  // Return     nullptr if there is no such method.
  [[nodiscard]] const Method* find(std::string_view method) const;
  [[nodiscard]] const Method* find(const Type& request) const;

  // Returns    the packed reply to a query. `call` learns its name, and counts an exception.
  //   Throws     Refused.
  //   Borrows    everything until it returns.
  [[nodiscard]] Task<SharedBytes> answer(const Method& method, StateMachine& machine,
                                         const void* request, const Caller& caller,
                                         MachineCall* call = nullptr) const;
  // The same in two steps, of which only the first reads the state machine.
  [[nodiscard]] Task<BegunAnswer> begin_answer(const Method& method, StateMachine& machine,
                                               const void* request, const Caller& caller,
                                               MachineCall* call) const;
  [[nodiscard]] Task<SharedBytes> finish_answer(const Method& method, BegunAnswer& begun,
                                                MachineCall* call) const;

  // Returns    a request as a command for the log.
  //   Throws     Refused.
  [[nodiscard]] SharedBytes command_for(const Method& method, const void* request,
                                        const Caller& caller) const;

  // Returns    whether anything but `allows` may refuse a caller.
  [[nodiscard]] bool has_caller_rules() const;
  // Returns    whether it has permit(), permit_watch() or accept_tokens().
  [[nodiscard]] bool restricts_clients() const;
  // Returns    whether it has rules that only a server with TLS can enforce.
  [[nodiscard]] bool needs_certificates() const { return allows || restricts_clients(); }
  // Returns    whether a query has permit(), but the events, which may show the same, have no rule.
  [[nodiscard]] bool lacks_watch_rule() const;
  //   Throws     Refused, for whatever the rule throws.
  [[nodiscard]] bool may_watch(const Caller& caller, std::string_view prefix) const;

  [[nodiscard]] bool has_struct() const { return state != nullptr && !open_database; }

  std::string name;
  std::string about;
  std::string version_line;
  bool handles_any_data = false;  // in `backup` and `restore`
  Program::MakeMachine make_machine;
  std::list<Method> methods;
  const Type* event = nullptr;

  const Type* state = nullptr;  // of a struct; net::Packed for a DatabaseState
  std::function<std::shared_ptr<DatabaseState>(const std::string&)> open_database;
  void* (*data_in)(DatabaseState&) = nullptr;
  std::uint64_t version = 1;
  bool runs_on_thread = false;
  Migrations& (*migrations_in)(void* state) = nullptr;  // if the state has that member
  Duration pause_between_parts{};                       // of a migration, for the simulator
  std::uint64_t retired = 1;  // the data must have finished the migrations up to this version
  std::multimap<std::uint64_t, std::uint64_t> without_migration;  // first and last versions
  std::set<std::pair<std::string, std::string>> renamed_fields;   // old and new names

  // Set if a function of `on_start` needs a ServerOf<Data>.
  std::shared_ptr<ServiceServer> (*make_server)(const Definition&, Node&, StateMachine&,
                                                net::RpcServer&,
                                                const net::HttpServerOptions&) = nullptr;
  std::vector<std::function<void(ServiceServer&)>> on_start;
  std::vector<std::function<void(Options&)>> configure;
  std::vector<std::function<void(DiskLogOptions&)>> configure_log;
  std::vector<std::function<void(net::HttpServerOptions&)>> configure_api;
  std::vector<std::function<void(net::RpcServerOptions&)>> configure_rpc;
  std::function<bool(std::string_view client, std::string_view method)> allows;
  std::function<bool(const Caller&, std::string_view prefix)> permits_watch;
  std::function<Task<std::optional<TokenOwner>>(ServiceServer&, const std::string&)> verify_token;
  bool records_callers = false;
  Duration key_lifetime = std::chrono::hours(1);

  std::vector<std::function<void(Flags&)>> add_flags;
  std::vector<std::function<void(Flags&)>> add_commands;
  std::vector<ClientCommand> client_commands;
  std::vector<DemoCommand> demo_commands;
  std::function<std::string(const SharedBytes&)> describe_command;
  std::function<std::string(const StateMachine&)> describe_state;
  std::function<std::optional<std::string>(const SharedBytes&)> json_of_result;

  std::function<ServiceRequest(const StateMachine&, Random&)> draw;
  std::vector<Invariant> invariants;
  bool simulates_on_start = false;
  std::vector<std::function<void(SimulationPlan&)>> on_simulation;
  std::function<std::unique_ptr<sim::Workload>()> make_workload;
};

//   Throws     Refused, for whatever the method's rule throws.
[[nodiscard]] bool is_permitted(const Method& method, const Caller& caller, const void* request);

// Returns    the packed reply in the result of a command.
//   Throws     Refused.
[[nodiscard]] SharedBytes reply_for(const Method& method, SharedBytes result);

}  // namespace coracle::raft::service_detail

template <>
struct coracle::net::Codec<coracle::raft::service_detail::Encoded> {
  static void pack(Packer& out, const raft::service_detail::Encoded& value) {
    out.packed(raft::service_detail::or_nil(value.bytes));
  }
  static bool unpack(Unpacker& in, raft::service_detail::Encoded& value) {
    std::span<const std::byte> view;
    if (!in.packed(view)) return false;
    value.bytes = raft::SharedBytes(view);
    return true;
  }
};
