#include <coracle/raft/service/text/data_texts.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include <coracle/net/json.h>
#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::size_t kPageTextBytes = 120;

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

}  // namespace

std::optional<std::span<const std::byte>> command_in(const Entry& entry) {
  const std::span<const std::byte> data = entry.data;
  switch (entry.kind) {
    case EntryKind::command: return data;
    case EntryKind::session_command:
      return data.subspan(std::min(data.size(), kSessionCommandBytes));
    case EntryKind::keyed_command: return decode_keyed(data).value_or(KeyedCommand()).command;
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
  return quote(SharedBytes(bytes).text(), std::string::npos);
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
  if (service.describe_command) return service.describe_command(SharedBytes(command));
  const Method* const method = take_request(service, command);
  return method == nullptr ? text_of_bytes(command) : text_of(*method, command);
}

std::string summary_of(const Definition& service, const StateMachine& machine) try {
  if (service.describe_state) return for_page(service.describe_state(machine));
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

}  // namespace coracle::raft::service_detail
