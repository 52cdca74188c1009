#include <coracle/raft/service/sim/report.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include <coracle/net/json.h>
#include <coracle/raft/client_codec.h>
#include <coracle/raft/service/commands/entry_json.h>
#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::size_t kShownBytes = 300;

std::string shortened(std::string_view text) {
  std::string shown;
  append_printable(shown, text, 2 * kShownBytes);
  shorten(shown, kShownBytes);
  return shown;
}

SharedBytes joined_pieces(const SavedState& state) {
  std::string bytes;
  for (const auto& record : state.records)
    bytes += std::get<0>(unpacked<std::tuple<std::string>>(record));
  return SharedBytes(bytes);
}

std::string text_of_state(const Definition& service, const SavedState& state) {
  if (service.state != nullptr) return text_of(joined_pieces(state), *service.state);
  std::string text;
  for (const auto& record : state.records) text += text_of(record, TypeOf<net::Packed>::kType);
  return text;
}

// That of a StateMachine is the list of its records.
std::string json_of_state(const Definition& service, const std::optional<SavedState>& state) {
  if (!state) return "null";
  if (service.state != nullptr) return json_of(joined_pieces(*state), service.state->shape());
  std::string list;
  for (const auto& record : state->records)
    list += (list.empty() ? "" : ",") + json_of(record, TypeOf<net::Packed>::kType.shape());
  return "[" + list + "]";
}

std::string line_of(const Definition& service, const Logged& command, Progress progress) {
  std::string line = "\n    " + name_of(command);
  if (progress == Progress::begun) return line;
  return line + " -> " + shortened(text_of_result(service, command, command.done.result));
}

struct HistoryLine {
  LogIndex entry = 0;
  std::chrono::milliseconds steady_ms{};
  std::string command;
  std::string reply;
  std::string effects;
};
CORACLE_FIELDS(HistoryLine, entry, steady_ms, command, reply, effects)

}  // namespace

std::string text_of(const Refused& refused) {
  return fmt::format("refused ({}) {}", refused.status(), refused.what());
}

bool is_refusal(std::string_view reply) { return reply.starts_with("refused ("); }

bool is_same_reply(std::string_view one, std::string_view other) {
  const auto code_in = [](std::string_view refusal) {
    return refusal.substr(0, refusal.find(": ")).substr(refusal.find(')'));
  };
  return is_refusal(one) && is_refusal(other) ? code_in(one) == code_in(other) : one == other;
}

std::string text_of_result(const Definition& service, const Logged& command,
                           const SharedBytes& result) try {
  const Method* const method = service.find(command.method);
  if (method == nullptr) return text_of_bytes(result);
  if (const auto refused = refusal_in(*method, result)) return text_of(*refused);
  return text_of(reply_for(*method, result), method->reply);
} catch (const Refused& refused) {
  return text_of(refused);
}

std::string text_of(const Definition& service, const CommandEffects& effects) {
  std::string text;
  for (const auto& [key, after, command] : effects.timers) {
    text += after ? fmt::format("sets {} to {} in {}; ", quote(key),
                                text_of_command(service, command), print_duration(*after))
                  : "cancels " + quote(key) + "; ";
  }
  for (const auto& [key, data] : effects.events) {
    text +=
        fmt::format("publishes {} {}; ", quote(key),
                    service.event == nullptr ? text_of_bytes(data) : text_of(data, *service.event));
  }
  return text.empty() ? "none" : text.substr(0, text.size() - 2);
}

std::string name_of(const Logged& command) {
  return fmt::format("entry {} ({})", command.at.index, shortened(command.text));
}

std::string name_of(const Method& method, const SharedBytes& request) {
  return shortened(text_of(method, request));
}

std::string contrast(std::string_view what, std::string_view one, std::string_view other) {
  if (one == other) return {};
  const auto same = static_cast<std::size_t>(std::ranges::mismatch(one, other).in1 - one.begin());
  const std::size_t begin = same - std::min(same, kShownBytes / 2);
  return fmt::format("\n  {0}:\n    {1}{2}\n    {1}{3}", what, begin > 0 ? "..." : "",
                     shortened(one.substr(begin)), shortened(other.substr(begin)));
}

std::string contrast(const Definition& service, const Logged& command, const Done& one,
                     const Done& other, std::string_view sides) {
  const std::string both = " (" + std::string(sides) + ")";
  std::string text = contrast("the reply" + both, text_of_result(service, command, one.result),
                              text_of_result(service, command, other.result));
  text += contrast("timers and events" + both, text_of(service, one.effects),
                   text_of(service, other.effects));
  if (!one.state || !other.state || one.state == other.state) return text;
  const std::string states = contrast("the state" + both, text_of_state(service, *one.state),
                                      text_of_state(service, *other.state));
  return text + (states.empty() ? "\n  the bytes of the state differ" : states);
}

std::string latest_of(const Definition& service, std::span<const Logged> log) {
  std::string text(log.empty() ? "" : kLatestCommands);
  for (const Logged& command : log.last(std::min(log.size(), kCommandsShown)))
    text += line_of(service, command, Progress::done);
  return text;
}

std::string history_line(const Definition& service, std::span<const Logged> log,
                         const Logged& command, Progress progress) {
  const Duration since_first =
      command.steady_time - (log.empty() ? command : log.front()).steady_time;
  HistoryLine line{command.at.index, std::chrono::floor<std::chrono::milliseconds>(since_first),
                   command.text, "none: apply() has not returned", "none"};
  if (progress == Progress::done) {
    line.reply = text_of_result(service, command, command.done.result);
    line.effects = text_of(service, command.done.effects);
  }
  return net::print_json(line) + "\n";
}

std::string with_states(const Definition& service, std::string_view line,
                        const std::optional<SavedState>& before,
                        const std::optional<SavedState>& after) {
  return fmt::format("{},\"state_before\":{},\"state_after\":{}}}\n",
                     line.substr(0, line.rfind('}')), json_of_state(service, before),
                     json_of_state(service, after));
}

void keep_for_crash(const Definition& service, std::span<const Logged> log, const Logged& command,
                    Progress progress) {
  CrashReport::set_command(
      command.at.index, line_of(service, command, progress),
      CrashReport::writes_history() ? history_line(service, log, command, progress) : "");
}

void name_timer(const Definition& service, std::string_view key, Logged& entry) {
  entry.method.clear();
  entry.timer = key;
  entry.text = "timer " + quote(*entry.timer) + ": " + text_of_command(service, entry.data);
  net::Unpacker in(entry.data);
  if (const Method* method = service.state == nullptr ? nullptr : take_method(service, in))
    entry.method = method->name;
}

}  // namespace coracle::raft::service_detail
