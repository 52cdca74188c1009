// Messages, timeouts, statuses and metadata of gRPC. The first byte is the size of the pieces.
#include <cstdint>

#include <coracle/net/grpc/wire.h>
#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/check.h>

namespace {

using namespace coracle;
using namespace coracle::net;

constexpr std::size_t kBytesMax = 10'000;

std::string messages_in(std::string_view input, std::size_t piece) try {
  GrpcFrameReader reader(kBytesMax);
  std::string all;
  while (!input.empty()) {
    input.remove_prefix(reader.add(input.substr(0, piece)));
    if (!reader.is_whole()) continue;
    const std::string message = reader.take(HttpHeaders("grpc-encoding: gzip\r\n"));
    CORACLE_CHECK(message.size() <= kBytesMax, "a message must keep to its limit");
    all += message + "|";
  }
  return all;
} catch (const GrpcError& error) {
  return error.what();
}

void read_headers(const std::string& value) try {
  const std::string lines = "grpc-message: " + value + "\r\na-bin: " + value +
                            "\r\ngrpc-status: " + value.substr(0, 2) + "\r\n";
  static_cast<void>(grpc_status_in(HttpHeaders(lines), 200));
  static_cast<void>(GrpcMetadata(HttpHeaders(lines)).all());
  const Duration time = parse_grpc_timeout(value);
  const std::string printed = print_grpc_timeout(time);
  CORACLE_CHECK(printed.size() <= 9 && parse_grpc_timeout(printed) >= time,
                "a timeout must not shrink");
} catch (const GrpcError&) {
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0 || size > 1000) return 0;
  const std::string text(data + 1, data + size);
  CORACLE_CHECK(messages_in(text, size) == messages_in(text, 1 + data[0] % 32),
                "pieces must not matter");
  std::string frame = std::string(kGrpcPrefixBytes, '\0') + text;
  write_grpc_prefix(frame, /*is_compressed=*/false);
  compress_grpc_frame(frame);
  CORACLE_CHECK(messages_in(frame, size) == text + "|", "a message must be read back");
  frame[data[0] % frame.size()] ^= 1;
  messages_in(frame, size);
  const HttpHeaderList status = grpc_status_headers({GrpcCode::aborted, text});
  CORACLE_CHECK(grpc_status_in(status.view(), 200)->message() == text,
                "a status must be read back");
  GrpcMetadata metadata;
  metadata.add("a-bin", text);
  CORACLE_CHECK(metadata.find("a-bin") == text, "metadata must be read back");
  if (is_header_value(text)) read_headers(text);
  return 0;
}
