// Records what a program says about its service.
#include <coracle/raft/service.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <set>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/log/log_clock.h>
#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/service/typed/migration_commands.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft {
namespace {

using service_detail::Definition;
using service_detail::Method;
using service_detail::Type;

// Routes and RPC methods of every server.
constexpr std::array<std::string_view, 8> kTakenNames = {
    "events", "healthz", "readyz", "observe", "break_link", "stall", "silence", "speak"};

bool is_plain_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-';
  });
}

bool has_own_codec(const service_detail::Shape& shape, std::set<const void*>& seen) {
  if (!seen.insert(&shape).second) return false;
  return shape.kind == service_detail::Shape::Kind::any ||
         std::ranges::any_of(shape.parts, [&](auto part) { return has_own_codec(part(), seen); });
}

}  // namespace

Refused::Refused(std::string_view code, std::string_view message, int status)
    : std::runtime_error(std::string(code).append(message.empty() ? "" : ": ").append(message)),
      code_(code),
      message_(message),
      status_(status >= 400 && status <= 599 ? status : 500) {}

void Step::set_timer_to(std::string_view key, TimeSpan after, service_detail::Value request) const {
  const Method* const method = service_.find(request.type);
  if (method == nullptr || method->kind == Method::Kind::query) {
    throw std::logic_error("the service must add timer<" + std::string(request.type.shape().title) +
                           ">()");
  }
  if (method->since > behaviour)
    throw std::logic_error("a timer for " + method->name +
                           " must wait for its version: look at service_version()");
  watch_for_loss(request);
  Command::set_timer(key, after, service_.command_for(*method, request.address, Caller()));
}

void Step::publish_value(std::string_view key, service_detail::Value event) const {
  const Type& named =
      service_.event != nullptr ? *service_.event : service_detail::TypeOf<void>::kType;
  if (named.id == event.type.id) return Command::publish(key, event.packed());
  const service_detail::Shape& shape = named.shape();
  for (std::size_t at = 0;
       shape.kind == service_detail::Shape::Kind::variant && at < shape.parts.size(); ++at) {
    if (&shape.part(at) != &event.type.shape()) continue;
    return Command::publish(
        key, pack(std::pair(shape.names[at], service_detail::Encoded{event.packed()})));
  }
  const std::string title(event.type.shape().title);
  throw std::logic_error("the service must name the type of this event, with events<" +
                         (title.empty() ? "T" : title) + ">() or in a variant");
}

void TimersAndEvents::applied(const Command& command) {
  steady_time_ = command.steady_time;
  events_ = command.effects->events;
  if (command.timer) timers_.erase(std::string(*command.timer));
  for (const auto& [key, after, data] : command.effects->timers) {
    timers_.erase(key);
    if (after) timers_[key] = {Duration(time_after(steady_time_.count(), *after)), data};
  }
}

std::optional<std::span<const std::byte>> TimersAndEvents::request_of(std::string_view key,
                                                                      const Type& type) const {
  if (service_.state == nullptr)
    throw std::logic_error("a StateMachine must decode the commands in timers() itself");
  const auto found = timers_.find(key);
  if (found == timers_.end()) return std::nullopt;
  net::Unpacker in(found->second.command);
  const Method* const method = take_method(service_, in);
  if (method == nullptr || method->request.id != type.id) return std::nullopt;
  return in.rest();
}

const std::vector<CommandEffects::Published>& TimersAndEvents::events_of(const Type& type) const {
  if (service_.event != nullptr && service_.event->id != type.id)
    throw std::logic_error("events<T>() must name the same type as that of the service");
  return events_;
}

ServiceRequest::ServiceRequest(service_detail::Value value)
    : type(&value.type), packed(value.packed()) {}

ServiceMethod& ServiceMethod::describe(std::string_view text) {
  method_.about = text;
  return *this;
}

ServiceMethod& ServiceMethod::refuses(std::string_view code, std::string_view when, int status) {
  method_.refusals.push_back({.code = std::string(code),
                              .about = std::string(when),
                              .status = Refused(code, when, status).status()});
  return *this;
}

ServiceMethod& ServiceMethod::since(std::uint64_t version) {
  CORACLE_CHECK(method_.run != nullptr && method_.kind != Method::Kind::query,
                "since() must be used for a command of a state that is a struct");
  method_.since = version;
  return *this;
}

ServiceMethod& ServiceMethod::internal() {
  method_.is_internal = true;
  return *this;
}

Program::Program(std::string_view name, MakeMachine make)
    : definition_(std::make_unique<Definition>()) {
  CORACLE_CHECK(is_plain_name(name),
                "the name of a service must consist of letters, digits, _ and -");
  definition_->name = name;
  definition_->about = "A replicated service: its server, its clients and its tools.";
  definition_->make_machine = std::move(make);
}

Program::Program(std::string_view name, const Type& state) : Program(name, MakeMachine()) {
  definition_->state = &state;
  definition_->records_callers = true;
  definition_->make_machine = [service = definition_.get()](const std::string& directory) {
    return std::make_unique<service_detail::StructMachine>(*service, directory);
  };
}

Program::Program(std::string_view name, OpenDatabase open, void* (*data_in)(DatabaseState&))
    : Program(name, service_detail::TypeOf<net::Packed>::kType) {
  definition_->open_database = std::move(open);
  definition_->data_in = data_in;
  set_runs_on_thread();
}

Program::Program(Program&& other) noexcept = default;
Program::~Program() = default;

Method& Program::add_method(std::string_view name, Method::Kind kind, const Type& request,
                            const Type& reply) {
  CORACLE_CHECK(is_plain_name(name),
                "the name " + quote(name) + " must consist of letters, digits, _ and -");
  CORACLE_CHECK(std::ranges::count(kTakenNames, name) == 0,
                "every server has " + quote(name) + ", so a method must have another name");
  CORACLE_CHECK(definition_->find(name) == nullptr, quote(name) + " must be added only once");
  CORACLE_CHECK(definition_->find(request) == nullptr,
                quote(name) + " must have a struct of its own");
  std::set<const void*> seen;
  return definition_->methods.emplace_back(
      Method{.name = std::string(name),
             .kind = kind,
             .request = request,
             .reply = reply,
             .has_own_codec = has_own_codec(request.shape(), seen)});
}

void Program::set_events(const Type& type) { definition_->event = &type; }

void Program::set_version(std::uint64_t version) {
  CORACLE_CHECK(version >= 1, "a version must be at least 1");
  definition_->version = version;
}

void Program::set_migrations(Migrations& (*in_state)(void*)) {
  definition_->migrations_in = in_state;
  definition_->methods.push_back(
      {.name = std::string(service_detail::kFirstVersionCommand),
       .kind = Method::Kind::timer,
       .request = service_detail::TypeOf<service_detail::FirstVersion>::kType,
       .reply = service_detail::TypeOf<void>::kType});
}

void Program::add_versions_without_migration(std::uint64_t first, std::uint64_t last) {
  definition_->without_migration.emplace(first, last);
}

void Program::set_retired(std::uint64_t version) {
  definition_->retired = std::max(definition_->retired, version);
}

void Program::add_renamed_field(std::string_view old_name, std::string_view new_name) {
  definition_->renamed_fields.emplace(old_name, new_name);
}

void Program::handle_any_data() { definition_->handles_any_data = true; }

void Program::add_migration(std::uint64_t version, std::uint32_t calls_per_part, const Type& cursor,
                            decltype(Method::migrate) migrate) {
  const std::string name = service_detail::name_of_migration(version);
  CORACLE_CHECK(version >= 2, "a migration must lead to a version from 2 on");
  CORACLE_CHECK(calls_per_part > 0, "a part of a migration must have at least one call");
  CORACLE_CHECK(definition_->find(name) == nullptr, "a version must have only one migration");
  definition_->methods.push_back(
      {.name = name,
       .kind = Method::Kind::timer,
       .request = service_detail::TypeOf<service_detail::MigrationPart>::kType,
       .reply = service_detail::TypeOf<void>::kType,
       .since = version,
       .migrate = std::move(migrate),
       .cursor = &cursor,
       .calls_per_part = calls_per_part});
}

void Program::set_runs_on_thread() { definition_->runs_on_thread = true; }

void Program::set_draw(std::function<ServiceRequest(const StateMachine&, Random&)> draw) {
  definition_->draw = std::move(draw);
}

void Program::add_rule(std::string_view rule, decltype(service_detail::Invariant::holds) holds) {
  definition_->invariants.push_back({std::string(rule), std::move(holds)});
}

void Program::add_preparation(std::function<void(service_detail::SimulationPlan&)> prepare) {
  definition_->on_simulation.push_back(std::move(prepare));
}

void Program::set_server_type(decltype(Definition::make_server) make) {
  definition_->make_server = make;
}

void Program::simulate_on_start() { definition_->simulates_on_start = true; }

void Program::on_start(std::function<void(ServiceServer&)> extend) {
  definition_->on_start.push_back(std::move(extend));
}

void Program::describe_commands(std::function<std::string(const SharedBytes&)> describe) {
  definition_->describe_command = std::move(describe);
}

void Program::set_state_text(std::function<std::string(const StateMachine&)> describe) {
  definition_->describe_state = std::move(describe);
}

void Program::configure_log(std::function<void(DiskLogOptions&)> change) {
  definition_->configure_log.push_back(std::move(change));
}

void Program::configure(std::function<void(Options&)> change) {
  definition_->configure.push_back(std::move(change));
}

void Program::configure_api(std::function<void(net::HttpServerOptions&)> change) {
  definition_->configure_api.push_back(std::move(change));
}

void Program::configure_rpc(std::function<void(net::RpcServerOptions&)> change) {
  definition_->configure_rpc.push_back(std::move(change));
}

void Program::authorize(std::function<bool(std::string_view, std::string_view)> allows) {
  CORACLE_CHECK(!definition_->allows, "authorize() must be called only once");
  definition_->allows = std::move(allows);
}

void Program::set_rule(const Type& request, decltype(Method::permits) rule) {
  const auto method = std::ranges::find_if(
      definition_->methods, [&](const Method& each) { return each.request.id == request.id; });
  CORACLE_CHECK(method != definition_->methods.end(),
                "a command or query must be added before its permit()");
  CORACLE_CHECK(!method->permits, quote(method->name) + " must have only one permit()");
  method->permits = std::move(rule);
}

void Program::permit_watch(std::function<bool(const Caller&, std::string_view)> rule) {
  CORACLE_CHECK(!definition_->permits_watch, "permit_watch() must be called only once");
  definition_->permits_watch = std::move(rule);
}

void Program::set_verify(decltype(Definition::verify_token) verify) {
  CORACLE_CHECK(!definition_->verify_token, "accept_tokens() must be called only once");
  definition_->verify_token = std::move(verify);
}

void Program::set_records_callers(bool records) { definition_->records_callers = records; }

void Program::keep_idempotency_keys(Duration lifetime) {
  CORACLE_CHECK(lifetime > Duration::zero(), "idempotency keys must be kept for some time");
  definition_->key_lifetime = lifetime;
}

void Program::describe(std::string_view text) { definition_->about = text; }

void Program::describe_version(std::string_view line) { definition_->version_line = line; }

void Program::add_flags(std::function<void(Flags&)> add) {
  definition_->add_flags.push_back(std::move(add));
}

void Program::add_commands(std::function<void(Flags&)> add) {
  definition_->add_commands.push_back(std::move(add));
}

void Program::add_client_action(std::string_view name, std::string_view about, ClientAction act,
                                std::function<void(Flags&)> add_flags) {
  definition_->client_commands.push_back({.name = std::string(name),
                                          .about = std::string(about),
                                          .act = std::move(act),
                                          .add_flags = std::move(add_flags)});
}

void Program::add_demo_command(std::string_view usage, std::string_view about, DemoAction act) {
  definition_->demo_commands.push_back({std::string(usage), std::string(about), std::move(act)});
}

void Program::set_workload(std::function<std::unique_ptr<sim::Workload>()> make) {
  definition_->make_workload = std::move(make);
}

void Program::set_result_json(
    std::function<std::optional<std::string>(const SharedBytes&)> json_of) {
  definition_->json_of_result = std::move(json_of);
}

}  // namespace coracle::raft
