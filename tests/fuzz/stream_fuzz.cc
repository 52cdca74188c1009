// What a stranger may send to a MessagePack-RPC port: any bytes, in pieces of any size. The
// messages do not depend on the pieces, and a peer never uses more memory than for one message.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include <coracle/net/msgpack/describe_value.h>
#include <coracle/net/rpc/message_decoder.h>
#include <coracle/net/rpc/rpc_message.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/quote.h>

namespace {

using namespace coracle::net;

constexpr MessageLimits kLimits{.message_bytes_max = 4096, .nesting_max = 16};
constexpr std::size_t kTextBytesMax = 200;
constexpr std::size_t kDescriptionBytesMax = kTextBytesMax + 3;  // with `...`
constexpr std::size_t kQuotationBytesMax = kTextBytesMax + 7;    // with a last escape and `..."`

struct Nested {
  std::uint64_t number = 0;
  std::optional<std::string> text;
  static auto fields(auto& self) { return std::tie(self.number, self.text); }
};

// A description must not forge log lines.
void check_text(const std::string& text, std::size_t bytes_max) {
  CORACLE_CHECK(text.size() <= bytes_max, "a description must be short");
  CORACLE_CHECK(std::ranges::none_of(text, [](char c) { return (c >= 0 && c < ' ') || c == 127; }),
                "a description must have no control characters");
}

// Handles a message as a server and a client do.
void use(const RpcMessage& message) {
  std::string why;
  std::string text;
  std::optional<std::string> missing;
  std::optional<Nested> nested;
  static_cast<void>(unpack_params(message.params, "texts", std::tie(text, missing, nested), why));
  std::int64_t integer = 0;
  double real = 0;
  bool flag = false;
  static_cast<void>(unpack_params(message.params, "numbers", std::tie(integer, real, flag), why));
  std::vector<Nested> list;
  std::map<std::string, std::vector<std::byte>> table;
  static_cast<void>(unpack_params(message.params, "containers", std::tie(list, table), why));
  static_cast<void>(unpack_result(message.result, "table", table, why));
  check_text(describe_value(message.params, kTextBytesMax), kDescriptionBytesMax);
  check_text(describe_value(message.error, kTextBytesMax), kDescriptionBytesMax);
  check_text(coracle::quote(message.method, kTextBytesMax), kQuotationBytesMax);
}

struct Received {
  std::vector<std::string> methods;
  std::string malformed;
  friend bool operator==(const Received&, const Received&) = default;
};

// Returns    the messages of a stream that arrives in pieces of these sizes, repeated.
Received receive(std::span<const std::byte> stream, std::span<const std::uint8_t> sizes) {
  Received received;
  MessageDecoder decoder(kLimits);
  RpcMessage message;
  for (std::size_t piece = 0;; ++piece) {
    Decoded decoded = decoder.next(message);
    for (; decoded == Decoded::message; decoded = decoder.next(message)) {
      use(message);
      received.methods.emplace_back(message.method);
    }
    if (decoded == Decoded::malformed) {
      static_cast<void>(decoder.malformed_request());
      received.malformed = decoder.malformed();
      return received;
    }
    if (stream.empty()) return received;
    const std::size_t bytes = std::min<std::size_t>(1 + sizes[piece % sizes.size()], stream.size());
    decoder.receive(stream.first(bytes));
    stream = stream.subspan(bytes);
    CORACLE_CHECK(decoder.memory() <= 4 * kLimits.message_bytes_max, "the buffer must be bounded");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t kSizes = 4;
  constexpr std::array<std::uint8_t, 1> kLongPieces{255};
  if (size < kSizes) return 0;
  const auto stream = std::as_bytes(std::span(data + kSizes, size - kSizes));
  CORACLE_CHECK(receive(stream, kLongPieces) == receive(stream, std::span(data, kSizes)),
                "the messages must not depend on how the stream is split");
  return 0;
}
