#include <coracle/net/rpc/rpc_message.h>

#include <array>
#include <limits>

#include <coracle/runtime/check.h>

namespace coracle::net {
namespace {

constexpr std::uint64_t kIdMax = std::numeric_limits<std::uint32_t>::max();

// An array of 4 elements, the type of a request, and an id in its longest form.
constexpr std::array<std::byte, 7> kRequestWithoutId{std::byte{0x94}, std::byte{0x00},
                                                     std::byte{0xce}};

const char* name_of(MessageKind kind) {
  switch (kind) {
    case MessageKind::request: return "request";
    case MessageKind::response: return "response";
    case MessageKind::notification: return "notification";
  }
  return "message";
}

constexpr std::uint32_t elements_of(MessageKind kind) {
  return kind == MessageKind::notification ? 3 : 4;
}

bool unpack_id(Unpacker& in, std::uint32_t& id) {
  std::uint64_t wide = 0;
  if (!in.integer(wide, kIdMax)) return in.fail_in("message id");
  id = static_cast<std::uint32_t>(wide);
  return true;
}

bool unpack_call(Unpacker& in, RpcMessage& message) {
  if (!in.string(message.method)) return in.fail_in("method");
  static constexpr std::array kNoParameters = {std::byte{0x90}};
  in.accept_other_languages();
  const bool has_none = in.take_empty();
  if (!has_none && !in.expect(ValueType::array)) return in.fail_in("parameters");
  message.params = has_none ? std::span<const std::byte>(kNoParameters) : in.rest();
  return true;
}

void begin(Packer& out, MessageKind kind) {
  out.array(elements_of(kind));
  out.integer(static_cast<std::uint64_t>(kind));
}

}  // namespace

bool unpack_message(Unpacker& in, RpcMessage& message) {
  message = {};
  std::uint32_t elements = 0;
  if (!in.array(elements)) return in.fail_in("message");
  std::uint64_t type = 0;
  if (!in.integer(type, 2)) return in.fail_in("message type");
  message.kind = static_cast<MessageKind>(type);
  if (elements != elements_of(message.kind)) {
    return in.fail(std::string("a ") + name_of(message.kind) + " has " +
                   std::to_string(elements_of(message.kind)) + " elements, got " +
                   std::to_string(elements));
  }
  switch (message.kind) {
    case MessageKind::request: return unpack_id(in, message.id) && unpack_call(in, message);
    case MessageKind::notification: return unpack_call(in, message);
    case MessageKind::response:
      if (!unpack_id(in, message.id) || !in.packed(message.error)) return false;
      message.result = in.rest();
      return true;
  }
  return false;
}

std::optional<std::uint32_t> request_id_of(std::span<const std::byte> bytes) {
  constexpr auto kRequest = static_cast<std::uint64_t>(MessageKind::request);
  Unpacker in(bytes);
  std::uint32_t elements = 0;
  std::uint64_t type = 0;
  std::uint32_t id = 0;
  if (!in.array(elements) || elements != elements_of(MessageKind::request)) return std::nullopt;
  if (!in.integer(type, kRequest) || !unpack_id(in, id)) return std::nullopt;
  return id;
}

void begin_request(Packer& out, std::uint32_t id, std::string_view method, std::size_t params) {
  begin(out, MessageKind::request);
  out.integer(std::uint64_t{id});
  out.string(method);
  out.array(params);
}

void begin_request_without_id(Packer& out, std::string_view method, std::size_t params) {
  out.packed(kRequestWithoutId);
  out.string(method);
  out.array(params);
}

void set_request_id(std::span<std::byte> request, std::uint32_t id) {
  CORACLE_CHECK(request.size() > kRequestWithoutId.size(),
                "the request must have been made with begin_request_without_id()");
  for (std::size_t i = 0; i < 4; ++i) {
    request[kRequestWithoutId.size() - 1 - i] = static_cast<std::byte>(id >> 8 * i);
  }
}

void begin_notification(Packer& out, std::string_view method, std::size_t params) {
  begin(out, MessageKind::notification);
  out.string(method);
  out.array(params);
}

void begin_result(Packer& out, std::uint32_t id) {
  begin_fault(out, id);
  out.nil();
}

void begin_fault(Packer& out, std::uint32_t id) {
  begin(out, MessageKind::response);
  out.integer(std::uint64_t{id});
}

bool check_param_count(std::string_view method, std::size_t present, std::size_t required,
                       std::size_t known, std::string& why) {
  if (present >= required && present <= known) return true;
  why = std::string("`").append(method).append("` takes ");
  if (required != known) why += std::to_string(required) + " to ";
  why += std::to_string(known) + (known == 1 ? " parameter, got " : " parameters, got ");
  why += std::to_string(present);
  return false;
}

namespace codec_detail {

bool begin_params(Unpacker& in, std::string_view method, std::size_t required, std::size_t known,
                  std::uint32_t& present, std::string& why) {
  if (in.array(present)) return check_param_count(method, present, required, known, why);
  why = "parameters: " + in.take_error();
  return false;
}

bool fail_in_param(Unpacker& in, std::string_view method, std::size_t number, std::string& why) {
  in.fail_in("parameter " + std::to_string(number) + " of `" + std::string(method) + "`");
  why = in.take_error();
  return false;
}

}  // namespace codec_detail

}  // namespace coracle::net
