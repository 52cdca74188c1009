// The frames of a WebSocket. The result must not depend on how the bytes are split; without
// compression, it must be that of wslay.
#include <wslay/wslay.h>

#include <algorithm>
#include <string>
#include <vector>

#include <coracle/net/websocket/frames.h>
#include <coracle/runtime/check.h>

namespace {

using namespace coracle::net;

constexpr std::size_t kMessageBytesMax = 50'000;
// Opcodes and payloads, up to a close frame or a fault.
using Messages = std::vector<std::pair<int, std::string>>;

Messages read_ours(std::string bytes, const FrameReader::Rules& rules, std::size_t piece) {
  FrameReader reader(rules);
  Messages all;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    for (auto input = std::span(bytes).subspan(at, std::min(piece, bytes.size() - at));
         !input.empty();) {
      switch (reader.read(input)) {
        case FrameReader::Found::nothing: break;
        case FrameReader::Found::text: all.emplace_back(1, reader.take_message()); break;
        case FrameReader::Found::binary: all.emplace_back(2, reader.take_message()); break;
        case FrameReader::Found::ping: all.emplace_back(9, reader.control()); break;
        case FrameReader::Found::pong: all.emplace_back(10, reader.control()); break;
        case FrameReader::Found::close:  // wslay does not know the codes 1012 to 1014
          if (reader.code() < 1012 || reader.code() > 1014)
            all.emplace_back(8, close_payload(reader.code(), reader.control()));
          return all;
        case FrameReader::Found::fault: return all;
      }
    }
  }
  return all;
}

Messages read_with_wslay(std::string_view bytes, bool is_server) {
  struct State {
    std::string_view rest;
    Messages all;
  } state{bytes, {}};
  wslay_event_callbacks callbacks{};
  callbacks.recv_callback = [](wslay_event_context_ptr context, std::uint8_t* into,
                               std::size_t room, int, void* own) -> ssize_t {
    std::string_view& rest = static_cast<State*>(own)->rest;
    const std::size_t count = rest.copy(reinterpret_cast<char*>(into), room);
    rest.remove_prefix(count);
    wslay_event_set_error(context, WSLAY_ERR_WOULDBLOCK);
    return count > 0 ? static_cast<ssize_t>(count) : -1;
  };
  callbacks.on_msg_recv_callback = [](wslay_event_context_ptr,
                                      const wslay_event_on_msg_recv_arg* got, void* own) {
    if (got->opcode == 8 && got->msg_length == 1) return;  // wslay accepts half a close code
    static_cast<State*>(own)->all.emplace_back(got->opcode,
                                               std::string(got->msg, got->msg + got->msg_length));
  };
  wslay_event_context_ptr context = nullptr;
  (is_server ? wslay_event_context_server_init : wslay_event_context_client_init)(
      &context, &callbacks, &state);
  wslay_event_config_set_max_recv_msg_length(context, kMessageBytesMax);
  for (std::size_t calls = 0; calls < 4; ++calls) wslay_event_recv(context);
  wslay_event_context_free(context);
  return state.all;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2) return 0;
  const FrameReader::Rules rules{(data[0] & 1) != 0, (data[0] & 2) != 0, (data[0] & 4) != 0,
                                 kMessageBytesMax, size};
  const std::string bytes(data + 2, data + size);
  const auto mask = rules.is_masked ? std::optional(MaskKey{1, data[0], 3, data[1]}) : std::nullopt;
  const auto framed = [&](Opcode opcode) {
    return make_frame(opcode, bytes, mask, rules.may_be_compressed ? 9 + data[1] % 7 : 0);
  };
  for (const std::string& input : {bytes, framed(Opcode::text)}) {
    const Messages ours = read_ours(input, rules, input.size());
    CORACLE_CHECK(ours == read_ours(input, rules, 1 + data[1]), "pieces must not matter");
    CORACLE_CHECK(rules.may_be_compressed || ours == read_with_wslay(input, rules.is_masked),
                  "wslay must agree");
  }
  CORACLE_CHECK(read_ours(framed(Opcode::binary), rules, 1 + data[1]) == Messages({{2, bytes}}),
                "a frame must be read back");
  return 0;
}
