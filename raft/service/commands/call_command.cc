// `call`: any command or query of the service, with JSON.
#include <spdlog/fmt/fmt.h>

#include <iostream>
#include <iterator>
#include <memory>

#include <coracle/net/json.h>
#include <coracle/raft/read_flags.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service_client.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

struct CallFlags : ServersFlags {
  std::string method;
  std::string request = "{}";
  ReadFlags read;
};

// Returns    a line for each, with the defaults of its fields.
std::string list_methods(const Definition& service) {
  std::string text;
  for (const Method& method : service.methods) {
    if (!method.is_for_clients()) continue;
    const SharedBytes defaults = Value(method.request, make_object(method.request).get()).packed();
    text += fmt::format("\n  {} {}", method.name, to_text(defaults, method.request.shape()));
    if (!method.about.empty()) text += "\n      " + method.about;
    for (const DeclaredRefusal& refusal : method.refusals)
      text += fmt::format("\n      Refused with {}: {}", refusal.code, refusal.about);
  }
  return text;
}

Task<> call_and_print(const Definition& service, Client& client, const CallFlags& flags) {
  const ParsedCall call = parse_call(service, flags.method, flags.request);
  const Method& method = *call.method;
  Freshness seen;
  SharedBytes reply;
  if (const std::optional<ReadBounds> bounds = flags.read.bounds()) {
    if (method.kind != Method::Kind::query)
      throw FlagError("--local", method.name + " is a command: only a query can be a local read");
    reply = co_await call_packed_locally(client, method, call.request, *bounds, &seen);
  } else {
    WatchPosition* const position = flags.read.shows_position() ? &seen.position : nullptr;
    reply = co_await call_packed(client, method, call.request, position);
  }
  fmt::print("{}\n{}", to_text(reply, method.reply.shape()), flags.read.position_line(seen));
}

Task<int> call_once(const Definition& service, const CallFlags& flags) {
  ClientOptions options = flags.options();
  options.limits.message_bytes_max = kServersDecideBytes;
  Client client(flags.addresses(), options);
  co_return co_await exit_code_of(client, call_and_print(service, client, flags));
}

}  // namespace

ParsedCall parse_call(const Definition& service, const std::string& name, const std::string& json,
                      const char* name_flag, const char* json_flag) {
  const Method* const method = service.find(name);
  if (method == nullptr || method->kind == Method::Kind::timer) {
    throw FlagError(name_flag,
                    "there is no " + quote(name) + ". There are:" + list_methods(service));
  }
  SharedBytes request;
  try {
    request = to_packed(json, method->request.shape());
    static_cast<void>(checked_request(request, *method));
  } catch (const net::JsonError& error) {
    throw FlagError(json_flag, error.what());
  } catch (const Refused& refused) {
    throw FlagError(json_flag, refused.message());
  }
  return {.method = method, .request = request};
}

Task<std::string> call_with_json(const Definition& service, Client& client, std::string name,
                                 std::string json) {
  const ParsedCall call = parse_call(service, name, json);
  const SharedBytes reply = co_await call_packed(client, *call.method, call.request);
  co_return to_text(reply, call.method->reply.shape());
}

void add_call(Flags& program, const Definition& service) {
  Flags command =
      program.add_command("call", "Calls a command or query, and prints its reply as JSON");
  const auto flags = std::make_shared<CallFlags>();
  command.add("method", flags->method, "Its name").required();
  command.add("request", flags->request, "Its fields, as JSON; - reads standard input");
  flags->add_to(command).one_word();
  flags->read.add_to(command);
  command.on_chosen([flags, &service] {
    if (flags->request == "-") flags->request.assign(std::istreambuf_iterator<char>(std::cin), {});
    return run_command(call_once(service, *flags));
  });
  command.explain(
      "Commands and queries, with the defaults of their fields:" + list_methods(service) +
      "\n\nA command never takes effect more than once, even if it has to be sent several "
      "times.\n" +
      kExitCodesOfCalls);
}

}  // namespace coracle::raft::service_detail
