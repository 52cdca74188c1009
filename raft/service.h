// A replicated service as a whole program (docs/guide/service.md). Link Coracle::service.
//
//   struct Add { int amount = 0; };
//   CORACLE_FIELDS(Add, amount)
//   struct Counter {
//     std::int64_t value = 0;
//     std::int64_t apply(Add add, raft::Step&) { return value += add.amount; }
//   };
//   CORACLE_FIELDS(Counter, value)
//
//   int main(int argc, char** argv) {
//     raft::Service<Counter> counter("counter");
//     counter.command<Add>("add");
//     return counter.main(argc, argv);
//   }
#pragma once

#include <algorithm>
#include <concepts>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coracle/net/fields.h>
#include <coracle/raft/command.h>
#include <coracle/raft/long_read.h>
#include <coracle/raft/migrations.h>
#include <coracle/raft/program.h>
#include <coracle/raft/state_table.h>

namespace coracle::raft {

// The answer "no" to a command or query, which throws it. Nothing is rolled back, so a command
// must check first, and change the state afterwards. A timer's command has nobody to say no to.
class Refused : public std::runtime_error {
 public:
  // `code` is for programs, such as "lease_lost", and `message` for people. `status` is for HTTP;
  // one that is not from 400 to 599 counts as 500.
  explicit Refused(std::string_view code, std::string_view message = {}, int status = 409);

  [[nodiscard]] const std::string& code() const { return code_; }
  [[nodiscard]] const std::string& message() const { return message_; }
  [[nodiscard]] int status() const { return status_; }

 private:
  std::string code_;
  std::string message_;
  int status_;
};

// The Command (command.h) that is being applied, with structs instead of bytes. If the service has
// not added the type of a timer or event, the command fails.
class Step : public Command {
 public:
  // For a unit test of apply(): `command.effects` gets the timers and events.
  explicit Step(const Program& service, const Command& command = {})
      : Step(service.definition(), command) {}

  template <class Request>
  void set_timer(std::string_view key, TimeSpan after, const Request& request) const {
    set_timer_to(key, after, service_detail::Value(request));
  }
  template <class Published>
  void publish(std::string_view key, const Published& event) const {
    publish_value(key, service_detail::Value(event));
  }

  // Who has sent the command; the same on every server. It is unknown in an entry that has not
  // recorded it: see docs/guide/callers.md.
  Caller caller = timer ? Caller::timer() : Caller();

  // Mechanism.
  Step(const service_detail::Definition& service, const Command& command)
      : Command(command), service_(service) {}

 private:
  void set_timer_to(std::string_view key, TimeSpan after, service_detail::Value request) const;
  void publish_value(std::string_view key, service_detail::Value event) const;

  const service_detail::Definition& service_;
};

// What an invariant sees besides the state: the timers that are set after a command, and the events
// that this command has published.
class TimersAndEvents {
 public:
  struct Timer {
    Duration due{};  // as Command::steady_time
    SharedBytes command{};
  };

  // Returns    the timers by their keys.
  [[nodiscard]] const std::map<std::string, Timer, std::less<>>& timers() const { return timers_; }
  [[nodiscard]] bool has_timer(std::string_view key) const { return timers_.contains(key); }
  // Returns    what Step::set_timer() was given; nothing without a timer of this key and type.
  template <class Request>
  [[nodiscard]] std::optional<Request> timer(std::string_view key) const {
    const auto packed = request_of(key, service_detail::TypeOf<Request>::kType);
    if (!packed) return std::nullopt;
    return service_detail::unpacked<Request>(*packed);
  }
  // Returns    the command's Command::steady_time.
  [[nodiscard]] Duration steady_time() const { return steady_time_; }

  // Returns    keys and events, in order. Published is the type that Service::events() names.
  //   Throws     std::logic_error for another type.
  template <class Published>
  [[nodiscard]] std::vector<std::pair<std::string, Published>> events() const {
    std::vector<std::pair<std::string, Published>> all;
    for (const auto& [key, data] : events_of(service_detail::TypeOf<Published>::kType))
      all.emplace_back(key, service_detail::unpacked<Published>(data));
    return all;
  }

  // Mechanism.
  explicit TimersAndEvents(const service_detail::Definition& service) : service_(service) {}
  void applied(const Command& command);

 private:
  [[nodiscard]] std::optional<std::span<const std::byte>> request_of(
      std::string_view key, const service_detail::Type& type) const;
  [[nodiscard]] const std::vector<CommandEffects::Published>& events_of(
      const service_detail::Type& type) const;

  const service_detail::Definition& service_;
  std::map<std::string, Timer, std::less<>> timers_;
  std::vector<CommandEffects::Published> events_;
  Duration steady_time_{};
};

template <class Data>
class ServerOf;  // service_server.h
template <class Data>
class ServiceClient;  // service_client.h
template <class Data>
class ServiceSimulation;  // service_simulation.h

// Data is the replicated state: a struct with CORACLE_FIELDS, a DatabaseState (database_state.h),
// or any StateMachine.
//
// Each command and query has a struct with CORACLE_FIELDS of its own, and a name of letters,
// digits, `_` and `-`, which is its RPC method and its HTTP route. A name or struct that is taken
// fails a check. A reply may have any type with a codec.
template <class Data>
class Service : public Program {
  static constexpr bool kIsMachine = std::is_base_of_v<StateMachine, Data>;
  static constexpr bool kIsDatabase = std::is_base_of_v<DatabaseState, Data>;
  static constexpr bool kCanMigrate = requires(Data& data) {
    { data.migrations } -> std::same_as<Migrations&>;
  };
  using Kind = service_detail::Method::Kind;

 public:
  // ---- If the state is a struct or a DatabaseState ----

  // The cluster records `name`, and keeps servers with another name out. It must never change.
  explicit Service(std::string_view name)
    requires(!kIsMachine && !kIsDatabase)
      : Program(name, service_detail::TypeOf<Data>::kType) {
    find_migrations();
  }
  explicit Service(std::string_view name)
    requires kIsDatabase
      : Service(name,
                [](const std::string& directory) { return std::make_unique<Data>(directory); }) {}
  // See Program::MakeMachine.
  Service(std::string_view name,
          std::function<std::unique_ptr<Data>(const std::string& directory)> open)
    requires kIsDatabase
      : Program(name, OpenDatabase(std::move(open)),
                [](DatabaseState& state) -> void* { return &static_cast<Data&>(state); }) {
    find_migrations();
  }

  // Adds `Reply Data::apply(Request, Step&)`. The log records `name`, so it must never change.
  template <class Request>
  ServiceMethod command(std::string_view name)
    requires(!kIsMachine)
  {
    return add_apply<Request>(name, Kind::command);
  }
  // The same for a command that only Step::set_timer() can cause.
  template <class Request>
  ServiceMethod timer(std::string_view name)
    requires(!kIsMachine)
  {
    return add_apply<Request>(name, Kind::timer);
  }
  // Adds `Reply Data::query(Request) const`. Queries are linearizable, and do not go into the log.
  // Commands wait for a query, but not for a LongRead or a whole StateTable that it returns.
  // It may have `const Caller&` as its second parameter.
  template <class Request>
  ServiceMethod query(std::string_view name)
    requires(!kIsMachine)
  {
    static_assert(
        service_detail::HasQuery<Data, Request> && !service_detail::HasApply<Data, Request>,
        "the state needs `Reply query(Request) const`, and no apply() for this type");
    return add_member<Request>(name, Kind::query);
  }

  // Sets StateMachine::newest_behaviour(). Raise it whenever a command does something else than
  // before, and keep the old rules for a lower Command::behaviour.
  void version(std::uint64_t newest)
    requires(!kIsMachine)
  {
    set_version(newest);
  }

  // Adds the function that brings the state to this version (docs/guide/modeling-your-state.md).
  // Once the upgrade is finalized, and earlier migrations have finished, all servers call it at the
  // same entries. It must be deterministic, and has one of two forms, also as a member of Data:
  //
  //   void migrate(Data&, Step&)
  //   std::optional<Cursor> migrate(Data&, const std::optional<Cursor>& after, Step&)
  //
  // The first is called once. The second migrates one record, and returns where it is, as any type
  // that can be a field. It is called again with that cursor, until it returns nothing. Commands
  // and queries run after each part of at most `calls_per_part` calls; on a server that catches up,
  // after at most 16 parts.
  //
  // If it throws, nothing is rolled back, and the same call is repeated every five seconds.
  //   Requires   a member `raft::Migrations migrations` in Data; a version from 2 on that has no
  //              migration yet.
  template <class Migrate>
  void migration(std::uint64_t version, Migrate migrate, std::uint32_t calls_per_part = 1000)
    requires(!kIsMachine);

  // Says that this version, or those up to `last`, have never had a migration. If the state has
  // `migrations`, each version from 2 on needs migration(), this, or retire_migrations().
  void no_migration(std::uint64_t version, std::uint64_t last = 0)
    requires kCanMigrate
  {
    add_versions_without_migration(version, std::max(version, last));
  }
  // Takes the place of migration() for this version, and of all that is said of earlier versions.
  // The binary then refuses data that has not finished that migration.
  //   Requires   a version that had a migration.
  void retire_migrations(std::uint64_t version)
    requires kCanMigrate
  {
    set_retired(version);
  }

  // Says that a stored field has a new name. That is needed only if its struct has another field
  // with the old name: without it, the binary takes the field for moved, and refuses the data.
  void renamed_field(std::string_view old_name, std::string_view new_name)
    requires(!kIsMachine)
  {
    add_renamed_field(old_name, new_name);
  }

  // By default, the log records who has sent each command, for Step::caller, `log` and `replay`.
  // With false, the log has no identities, and no command may depend on Step::caller.
  void record_callers(bool records = true)
    requires(!kIsMachine)
  {
    set_records_callers(records);
  }

  // Has a worker thread call apply() and query(), one at a time: for those that take milliseconds.
  void run_on_thread()
    requires(!kIsMachine)
  {
    set_runs_on_thread();
  }

  // ---- If the state is a StateMachine ----

  explicit Service(std::string_view name)
    requires kIsMachine
      : Service(name, [](const std::string&) { return std::make_unique<Data>(); }) {}
  // See Program::MakeMachine.
  Service(std::string_view name,
          std::function<std::unique_ptr<Data>(const std::string& directory)> make)
    requires kIsMachine
      : Program(name, std::move(make)) {}

  // Adds a command. `SharedBytes encode(const Request&)` makes its bytes for the log, and `Reply
  // decode(const SharedBytes&)` reads the state machine's result. Both may throw Refused. To
  // record who has sent it, give `encode` a second parameter `const Caller&`.
  template <class Request, class Encode, class Decode>
  ServiceMethod command(std::string_view name, Encode encode, Decode decode)
    requires kIsMachine;

  // Adds a query: `read(Data&, const Request&)` returns a reply, a Task of one, or a LongRead. It
  // runs as in Node::read_state(), so this server applies nothing meanwhile. It may have
  // `const Caller&` as its third parameter.
  template <class Request, class Read>
  ServiceMethod query(std::string_view name, Read read)
    requires kIsMachine;

  // ---- For both ----

  // Names the type of the events that commands publish, and adds `GET /events`. For several kinds
  // of events, name a std::variant (codec.h), and publish its alternatives.
  template <class Published>
  void events() {
    set_events(service_detail::TypeOf<Published>::kType);
  }

  // Program::on_start() also takes a function of ServerOf<Data>&, which knows the types of replies.
  using Program::on_start;
  template <class Extend>
    requires(!std::invocable<Extend&, ServiceServer&>)
  void on_start(Extend extend) {
    set_server_type(ServerOf<Data>::make);
    Program::on_start(
        [extend](ServiceServer& server) mutable { extend(static_cast<ServerOf<Data>&>(server)); });
  }

  // So does Program::accept_tokens().
  template <class Verify>
  void accept_tokens(Verify verify) {
    if constexpr (std::invocable<Verify&, const std::string&> ||
                  std::invocable<Verify&, ServiceServer&, const std::string&>) {
      Program::accept_tokens(std::move(verify));
    } else {
      set_server_type(ServerOf<Data>::make);
      Program::accept_tokens(
          [verify = std::move(verify)](ServiceServer& server, const std::string& token) mutable {
            return verify(static_cast<ServerOf<Data>&>(server), token);
          });
    }
  }

  // Adds a subcommand with the flags --servers, --timeout and --tls, and those of `add_flags`. It
  // runs `Task<> act(ServiceClient<Data>&)` (service_client.h), and has the exit codes of `call`.
  template <class Act>
  void add_client_command(std::string_view name, std::string_view about, Act act,
                          std::function<void(Flags& command)> add_flags = {}) {
    add_client_action(
        name, about,
        [act = std::move(act)](const service_detail::Definition& service,
                               const ClientSetup& setup) mutable {
          return ServiceClient<Data>::run_command(service, setup, std::ref(act));
        },
        std::move(add_flags));
  }

  // For the simulator: `ServiceRequest draw(const Data&, Random&)` makes a random command or query.
  // It sees the state of some server, which may be out of date.
  template <class Draw>
  void random_request(Draw draw) {
    set_draw([draw](const StateMachine& machine, Random& random) -> ServiceRequest {
      return draw(state_in(machine), random);
    });
  }

  // For the simulator: `bool holds(const Data&)` must be true after each command, and `bool
  // holds(const Data& before, const Data& after)` across each command. Either may have
  // `const TimersAndEvents&` as its last parameter: name that type, not `auto`.
  template <class Holds>
  void invariant(std::string_view rule, Holds holds) {
    add_rule(
        rule,
        [holds]([[maybe_unused]] const StateMachine& before, const StateMachine& after,
                [[maybe_unused]] const TimersAndEvents& effects) -> bool {
          if constexpr (std::invocable<const Holds&, const Data&>) {
            return holds(state_in(after));
          } else if constexpr (std::invocable<const Holds&, const Data&, const Data&>) {
            return holds(state_in(before), state_in(after));
          } else if constexpr (std::invocable<const Holds&, const Data&, const TimersAndEvents&>) {
            return holds(state_in(after), effects);
          } else {
            return holds(state_in(before), state_in(after), effects);
          }
        });
  }

  // For the simulator: calls `prepare(ServiceSimulation<Data>&)` (service_simulation.h) before each
  // run, to add hosts, requests and checks. It may be called more than once for a seed.
  template <class Prepare>
  void on_simulation(Prepare prepare) {
    add_preparation([prepare](service_detail::SimulationPlan& plan) {
      ServiceSimulation<Data> simulation(plan);
      prepare(simulation);
    });
  }

  // For the web UI of `demo` and `simulate`: `std::string describe(const Data&)` sums up the state
  // in a few words. It runs on the loop, after apply(). By default, a struct is shown as JSON.
  template <class Describe>
  void describe_state(Describe describe) {
    set_state_text([describe](const StateMachine& machine) -> std::string {
      return describe(state_in(machine));
    });
  }

  // Returns    the state in ServiceServer::machine(). Read it within Node::read_state(). A struct
  //            without run_on_thread() may also be read between a barrier of Node and the next
  //            await.
  [[nodiscard]] static const Data& state_in(const StateMachine& machine) {
    if constexpr (kIsMachine) {
      return static_cast<const Data&>(machine);
    } else {
      return *static_cast<const Data*>(service_detail::struct_in(machine));
    }
  }

 private:
  void find_migrations() {
    if constexpr (kCanMigrate)
      set_migrations(
          [](void* state) -> Migrations& { return static_cast<Data*>(state)->migrations; });
  }
  template <class Request, class Reply>
  service_detail::Method& add(std::string_view name, Kind kind) {
    static_assert(net::fields_detail::Named<Request>,
                  "write CORACLE_FIELDS(Name, fields...) after this struct, in its namespace");
    return add_method(name, kind, service_detail::TypeOf<Request>::kType,
                      service_detail::TypeOf<Reply>::kType);
  }
  template <class Request>
  ServiceMethod add_apply(std::string_view name, Kind kind) {
    static_assert(service_detail::HasApply<Data, Request>,
                  "the state needs `Reply apply(Request, raft::Step&)`");
    return add_member<Request>(name, kind);
  }
  template <class Request>
  ServiceMethod add_member(std::string_view name, Kind kind) {
    static_assert(!service_detail::IsCoroutine<service_detail::ReturnedBy<Data, Request>>,
                  "apply() and query() must not be coroutines, because all servers must do the "
                  "same without waiting for anything: return the reply itself. Call other systems "
                  "from a route or a task, in on_start()");
    service_detail::Method& method =
        add<Request, service_detail::ReplyOf<Data, Request>>(name, kind);
    using Returned = service_detail::ReturnedBy<Data, Request>;
    constexpr bool kIsQuery = !service_detail::HasApply<Data, Request>;
    if constexpr (kIsQuery && service_detail::kHasRest<Returned>) {
      method.begin_query = [](StateMachine& machine, void* request, const Caller& caller) {
        return service_detail::rest_of_query(
            service_detail::call_query(state_in(machine), *static_cast<Request*>(request), caller));
      };
    } else {
      method.run = service_detail::run_method<Data, Request>;
      if constexpr (kIsQuery && !std::is_void_v<Returned>)
        method.ask = service_detail::ask_query<Data, Request>;
    }
    return ServiceMethod(method);
  }
};

// ---- Mechanism ----

template <class Data>
template <class Migrate>
void Service<Data>::migration(std::uint64_t version, Migrate migrate, std::uint32_t calls_per_part)
  requires(!kIsMachine)
{
  static_assert(
      kCanMigrate,
      "the state needs a member `raft::Migrations migrations`, as a new field at its end");
  if constexpr (std::is_invocable_v<const Migrate&, Data&, Step&>) {
    static_assert(std::is_void_v<std::invoke_result_t<const Migrate&, Data&, Step&>>,
                  "a migration without a cursor is called once, and must return void");
    add_migration(version, calls_per_part, service_detail::TypeOf<void>::kType,
                  [migrate](void* state, void* /*cursor*/, Step& step) {
                    std::invoke(migrate, *static_cast<Data*>(state), step);
                    return true;
                  });
  } else {
    static_assert(std::is_invocable_v<const Migrate&, Data&, std::nullopt_t, Step&>,
                  "a migration must be `void (State&, raft::Step&)`, or `std::optional<Cursor> "
                  "(State&, const std::optional<Cursor>& after, raft::Step&)`");
    using Cursor = std::invoke_result_t<const Migrate&, Data&, std::nullopt_t, Step&>;
    static_assert(net::is_optional<Cursor>,
                  "a migration with a cursor must return a std::optional of the next cursor");
    add_migration(version, calls_per_part, service_detail::TypeOf<Cursor>::kType,
                  [migrate](void* state, void* cursor, Step& step) {
                    Cursor& at = *static_cast<Cursor*>(cursor);
                    at = std::invoke(migrate, *static_cast<Data*>(state), std::as_const(at), step);
                    return !at.has_value();
                  });
  }
}

template <class Data>
template <class Request, class Encode, class Decode>
ServiceMethod Service<Data>::command(std::string_view name, Encode encode, Decode decode)
  requires kIsMachine
{
  using Reply = std::remove_cvref_t<std::invoke_result_t<const Decode&, const SharedBytes&>>;
  service_detail::Method& method = add<Request, Reply>(name, Kind::command);
  method.encode = [encode](const void* request, const Caller& caller) -> SharedBytes {
    return service_detail::offer_caller(caller, encode, *static_cast<const Request*>(request));
  };
  method.decode = [decode](const SharedBytes& result) {
    if constexpr (std::is_void_v<Reply>) {
      decode(result);
      return SharedBytes();
    } else {
      return service_detail::Value(decode(result)).packed();
    }
  };
  return ServiceMethod(method);
}

template <class Data>
template <class Request, class Read>
ServiceMethod Service<Data>::query(std::string_view name, Read read)
  requires kIsMachine
{
  const auto ask = [read](StateMachine& machine, const void* request,
                          const Caller& caller) -> decltype(auto) {
    return service_detail::offer_caller(caller, read, static_cast<Data&>(machine),
                                        *static_cast<const Request*>(request));
  };
  using Result = std::invoke_result_t<decltype(ask), StateMachine&, const void*, const Caller&>;
  using Returned = std::remove_cvref_t<Result>;
  using Reply = typename service_detail::ValueOfTask<Returned>::type;
  service_detail::Method& method =
      add<Request, typename service_detail::ReplyIn<Reply>::type>(name, Kind::query);
  if constexpr (service_detail::kHasRest<Returned>) {
    method.begin_query = [ask](StateMachine& machine, const void* request, const Caller& caller) {
      return service_detail::rest_of_query(ask(machine, request, caller));
    };
  } else {
    method.read = [ask](StateMachine& machine, const void* request,
                        const Caller& caller) -> Task<SharedBytes> {
      if constexpr (std::is_same_v<Reply, Result>) {
        const Reply reply = ask(machine, request, caller);
        co_return co_await pack_aside(service_detail::Value(reply));
      } else if constexpr (std::is_same_v<Reply, Returned>) {  // a reference: its target may change
        co_return service_detail::Value(ask(machine, request, caller)).packed();
      } else {
        const Reply reply = co_await ask(machine, request, caller);
        co_return co_await pack_aside(service_detail::Value(reply));
      }
    };
  }
  return ServiceMethod(method);
}

}  // namespace coracle::raft
