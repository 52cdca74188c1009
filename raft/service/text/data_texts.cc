#include <coracle/raft/service/text/data_texts.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include <coracle/net/json.h>
#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/quote.h>

namespace coracle::service_detail {
namespace {

constexpr std::size_t kPageTextBytes = 120;
constexpr std::size_t kDecodedBytesMax = std::size_t{256} << 10;  // more would hold up a server

// Many a state machine takes the packed request as its command.
bool is_request_of(const Method& method, std::span<const std::byte> command) {
  const Object request = make_object(method.request);
  net::Unpacker in(command);
  try {
    return method.encode && method.request.unpack(in, request.get()) &&
           std::ranges::equal(std::span<const std::byte>(method.encode(request.get(), {})),
                              command);
  } catch (const std::exception&) {
    return false;
  }
}

std::string text_of_entry(const raft::Entry& entry,
                          const EntryTexts::DescribeCommand& describe) try {
  if (const auto command = command_in(entry)) {
    return command->size() > kDecodedBytesMax ? fmt::format("({} KB)", command->size() / 1000)
                                              : describe(*command);
  }
  switch (entry.kind) {
    case raft::EntryKind::no_op: return "(empty)";
    case raft::EntryKind::configuration: return "(members)";
    case raft::EntryKind::tick: return "(clock)";
    default: return fmt::format("({})", to_string(entry.kind));
  }
} catch (const std::exception& thrown) {
  return thrown.what();
}

}  // namespace

std::optional<std::span<const std::byte>> command_in(const raft::Entry& entry) {
  const std::span<const std::byte> data = entry.data;
  switch (entry.kind) {
    case raft::EntryKind::command: return data;
    case raft::EntryKind::session_command:
      return data.subspan(std::min(data.size(), raft::kSessionCommandBytes));
    case raft::EntryKind::keyed_command:
      return raft::decode_keyed(data).value_or(raft::KeyedCommand()).command;
    default: return std::nullopt;
  }
}

const Method* take_request(const Definition& service, std::span<const std::byte>& command) {
  net::Unpacker in(command);
  if (const Method* method = service.state == nullptr ? nullptr : take_method(service, in)) {
    command = in.rest();
    return method;
  }
  const auto fits = [command](const Method& method) { return is_request_of(method, command); };
  if (std::ranges::count_if(service.methods, fits) != 1) return nullptr;
  return &*std::ranges::find_if(service.methods, fits);
}

std::string text_of_bytes(std::span<const std::byte> bytes) {
  return quote(raft::SharedBytes(bytes).text(), std::string::npos);
}

std::string text_of(std::span<const std::byte> packed, const Type& type) try {
  return to_text(Value(type, object_in(packed, type).get()).packed(), type.shape());
} catch (const std::runtime_error&) {
  return text_of_bytes(packed);
}

std::string text_of(const Method& method, std::span<const std::byte> request) {
  return method.name + " " + text_of(request, method.request);
}

std::string text_of_command(const Definition& service, std::span<const std::byte> command) {
  if (service.describe_command) return service.describe_command(raft::SharedBytes(command));
  const Method* const method = take_request(service, command);
  return method == nullptr ? text_of_bytes(command) : text_of(*method, command);
}

std::string text_of(const raft::MapCommand& command) {
  using Kind = raft::MapCommand::Kind;
  if (command.kind == Kind::get || command.kind == Kind::remove)
    return (command.kind == Kind::get ? "get " : "delete ") + command.key;
  const std::string condition =
      command.kind == Kind::compare_and_set ? " if " + command.expected.value_or("absent") : "";
  return command.key + (command.kind == Kind::append ? "+=" : "=") + command.value + condition;
}

std::string text_of(const raft::ReplicatedMap& map) {
  std::string text;
  for (const auto& [key, value] : map.all()) {
    if (text.size() > kPageTextBytes) break;
    text.append(text.empty() ? "" : " ")
        .append(key, 0, kPageTextBytes)
        .append("=")
        .append(value, 0, kPageTextBytes);
  }
  return text.empty() ? "no keys" : text;
}

std::string text_of_map_command(std::span<const std::byte> command) {
  const std::optional<raft::MapCommand> decoded = raft::decode_map_command(command);
  return decoded ? text_of(*decoded) : text_of_bytes(command);
}

std::string summary_of(const Definition& service, const raft::StateMachine& machine) try {
  if (service.describe_state) return for_page(service.describe_state(machine));
  if (const auto* map = dynamic_cast<const raft::ReplicatedMap*>(&machine))
    return for_page(text_of(*map));
  if (!service.has_struct()) return {};
  std::vector<std::byte> packed;
  net::Packer out(packed);
  out.give_up_beyond(kDecodedBytesMax);
  service.state->pack(out, struct_in(machine));
  if (packed.size() > kDecodedBytesMax / 8) return std::string(kTooLargeToShow);
  return for_page(to_text(packed, service.state->shape()));
} catch (const net::Packer::TooLong&) {
  return std::string(kTooLargeToShow);
} catch (const std::exception& thrown) {
  return for_page(thrown.what());
}

std::string for_page(std::string_view text) {
  std::string shown;
  append_printable(shown, text, kPageTextBytes);
  shorten(shown, kPageTextBytes);
  return shown;
}

void EntryTexts::keep(raft::LogPosition position, std::string text, std::int64_t log_time) {
  constexpr std::size_t kTextsMax = 2000;
  if (texts_.size() >= kTextsMax) texts_.erase(texts_.begin());
  texts_[position] = {std::move(text), log_time};
}

void EntryTexts::add(raft::LogIndex index, const raft::Entry& entry) {
  const raft::LogPosition position{.term = entry.term, .index = index};
  const auto known = texts_.find(position);
  if (known == texts_.end() || known->second.second != entry.log_time)
    keep(position, for_page(text_of_entry(entry, describe_)), entry.log_time);
}

std::vector<std::string> EntryTexts::of(const raft::Log& log) {
  std::vector<std::string> texts;
  for (raft::LogIndex index = log.last().index;
       index > log.beginning().index && texts.size() < kCommandsPictured; --index) {
    if (index >= log.first_cached()) add(index, log.entry(index));
    const auto known = texts_.find(log.at(index));
    texts.push_back(known == texts_.end() ? "" : known->second.first);
  }
  return texts;
}

void EntryTexts::complete(ServerPicture& picture) {
  raft::LogPosition position{.index = picture.last};
  for (std::string& text : picture.commands) {
    for (const auto& [first, term] : picture.log) {
      if (first <= position.index) position.term = term;
    }
    if (texts_.contains(position)) {
      text = texts_[position].first;
    } else if (!text.empty()) {
      keep(position, text, 0);
    }
    --position.index;
  }
}

}  // namespace coracle::service_detail
