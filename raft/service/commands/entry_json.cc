#include <coracle/raft/service/commands/entry_json.h>

#include <spdlog/fmt/fmt.h>

#include <coracle/net/json.h>
#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/log/skipped_entry.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/service/text/data_texts.h>
#include <coracle/raft/service/text/json.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::raft::service_detail {
namespace {

std::string json_string(std::string_view bytes) {
  std::string text;
  append_printable(text, bytes, std::string::npos);
  return Json(text).print();
}

}  // namespace

std::string json_of(std::span<const std::byte> packed, const Shape& shape) try {
  return to_text(or_nil(packed), shape);
} catch (const std::runtime_error&) {
  return json_string(SharedBytes(packed).text());
}

std::string json_of(const Refused& refused) {
  return Json{{"error", refused.code()}, {"message", refused.message()}}.print();
}

EntryJson::EntryJson(const Definition& service, LogIndex index, const Entry& entry)
    : service_(service) {
  add("index", std::to_string(index));
  add("term", std::to_string(entry.term));
  add("time", json_string(print_wall_time(WallTime(Duration(entry.log_time)))));
  add("kind", json_string(to_string(entry.kind)));
  const Entry original = original_of(entry).value_or(entry);
  if (original.kind == EntryKind::keyed_command) {
    const std::string key = decode_keyed(original.data).value_or(KeyedCommand()).key;
    const std::size_t own = key.rfind('\n') + 1;  // HTTP puts the client's subject before it
    if (own > 1) add("client", json_string(key.substr(0, own - 1)));
    add("key", json_string(key.substr(own)));
  }
  if (const auto command = command_in(original)) add_command(*command);
}

void EntryJson::add(std::string_view name, std::string_view json) {
  fields_ += fmt::format("{}\"{}\":{}", fields_.empty() ? "" : ",", name, json);
}

void EntryJson::add_command(std::span<const std::byte> command) {
  const SharedBytes bytes(command);
  method_ = take_request(service_, command);
  if (service_.describe_command && service_.state == nullptr) {
    try {
      return add("command", json_string(service_.describe_command(bytes)));
    } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): as if there were none
    }
  }
  if (method_ == nullptr) return add("bytes", json_string(bytes.text()));
  add("command", json_string(method_->name));
  add("request", json_of(command, method_->request.shape()));
  const Caller caller = service_.state == nullptr ? Caller() : recorded_caller(bytes);
  if (caller != Caller()) add("caller", json_string(caller.to_string()));
}

void EntryJson::add_timer(std::string_view key, std::span<const std::byte> command) {
  add("timer", json_string(key));
  add_command(command);
}

void EntryJson::add_outcome(const SharedBytes& result, const CommandEffects& effects) {
  try {
    if (method_ != nullptr) {
      add("reply", json_of(reply_for(*method_, result), method_->reply.shape()));
    } else if (const auto json =
                   service_.json_of_result ? service_.json_of_result(result) : std::nullopt) {
      add("reply", *json);
    } else {
      add("reply", json_string(result.text()));
    }
  } catch (const Refused& refused) {
    add("refused", json_of(refused));
  }
  std::string events;
  for (const auto& [key, data] : effects.events) {
    events += fmt::format(R"(,{{"key":{},"value":{}}})", json_string(key),
                          service_.event == nullptr ? json_string(data.text())
                                                    : json_of(data, service_.event->shape()));
  }
  if (!events.empty()) add("events", "[" + events.substr(1) + "]");
  std::string timers;
  for (const auto& [key, after, command] : effects.timers) {
    timers += fmt::format(R"(,{{"key":{},"after_ns":{}}})", json_string(key),
                          after ? std::to_string(after->count()) : "null");
  }
  if (!timers.empty()) add("timers", "[" + timers.substr(1) + "]");
}

void EntryJson::print() const { fmt::print("{{{}}}\n", fields_); }

}  // namespace coracle::raft::service_detail
