#include <array>
#include <source_location>

#include "tests/net/grpc/interop.h"

namespace coracle::net {
namespace {

constexpr std::array kSent{27182, 8, 1828, 45904};
constexpr std::array kWished{31415, 9, 2653, 58979};

void demand(bool holds, std::source_location place = std::source_location::current()) {
  if (!holds) throw std::runtime_error("wrong in line " + std::to_string(place.line()));
}

bool has_zeros(const std::optional<proto::Piece>& piece, int bytes) {
  return piece && piece->payload().body() == std::string(static_cast<std::size_t>(bytes), '\0');
}

proto::StreamRequest wish_for(int wished, int sent) {
  auto request = with_zeros<proto::StreamRequest>(sent);
  request.add_wishes()->set_size(wished);
  return request;
}

template <class T>
Task<> demand_status(std::string_view status, Task<T> call) {
  const std::string outcome = co_await outcome_of(std::move(call));
  if (!outcome.starts_with(status)) throw std::runtime_error(outcome);
}

template <class AnyStream>
Task<> demand_end(AnyStream& stream) {
  stream.close_send();
  const auto more = co_await stream.receive();
  demand(!more);
}

struct Cases {
  Task<> empty_unary() { co_await client.EmptyCall(Empty()); }

  Task<> large_unary() {
    auto request = with_zeros<proto::UnaryRequest>(271828);
    request.set_size(314159);
    const proto::Piece reply = co_await client.UnaryCall(request, call);
    demand(has_zeros(reply, 314159));
  }

  Task<> client_streaming() {
    auto stream = co_await client.StreamingInputCall();
    for (const int bytes : kSent) co_await stream.send(with_zeros<proto::Piece>(bytes));
    const proto::Total total = co_await stream.finish();
    demand(total.size() == 74922);
  }

  Task<> server_streaming() {
    proto::StreamRequest request;
    for (const int bytes : kWished) request.add_wishes()->set_size(bytes);
    auto stream = co_await client.StreamingOutputCall(request);
    for (const int bytes : kWished) {
      const auto reply = co_await stream.receive();
      demand(has_zeros(reply, bytes));
    }
    co_await demand_end(stream);
  }

  Task<> ping_pong() {
    auto stream = co_await client.FullDuplexCall(call);
    for (std::size_t at = 0; at < kSent.size(); ++at) {
      co_await stream.send(wish_for(kWished[at], kSent[at]));
      const auto reply = co_await stream.receive();
      demand(has_zeros(reply, kWished[at]));
    }
    co_await demand_end(stream);
  }

  Task<> empty_stream() {
    auto stream = co_await client.FullDuplexCall();
    co_await demand_end(stream);
  }

  Task<> custom_metadata() {
    call.metadata.add("x-grpc-test-echo-initial", "test_initial_metadata_value");
    call.metadata.add("x-grpc-test-echo-trailing-bin", "\xab\xab\xab");
    const auto is_echoed = [this] {
      return call.headers.find("x-grpc-test-echo-initial") == "test_initial_metadata_value" &&
             call.trailers.find("x-grpc-test-echo-trailing-bin") == "\xab\xab\xab";
    };
    co_await large_unary();
    demand(is_echoed());
    auto stream = co_await client.FullDuplexCall(call);
    co_await stream.send(wish_for(314159, 271828));
    co_await stream.finish();
    demand(is_echoed());
  }

  Task<> get_status(std::string message) {
    proto::UnaryRequest unary;
    unary.mutable_status()->set_code(2);
    unary.mutable_status()->set_message(message);
    proto::StreamRequest request;
    *request.mutable_status() = unary.status();
    const std::string first = co_await outcome_of(client.UnaryCall(unary));
    auto stream = co_await client.FullDuplexCall();
    co_await stream.send(request);
    const std::string second = co_await outcome_of(stream.finish());
    demand(first == "UNKNOWN: " + message && second == first);
  }
  Task<> status_code_and_message() { return get_status("test status message"); }
  Task<> special_status_message() {
    return get_status(
        "\t\ntest with whitespace\r\nand Unicode BMP \u263a and non-BMP \U0001f608\t\n");
  }

  Task<> unimplemented_method() {
    return demand_status("UNIMPLEMENTED", client.UnimplementedCall({}));
  }
  Task<> unimplemented_service() {
    return demand_status("UNIMPLEMENTED",
                         proto::UnimplementedServiceClient(channel).UnimplementedCall({}));
  }

  Task<> cancel_after_begin() {
    auto stream = co_await client.StreamingInputCall();
    stream.cancel();
    co_await demand_status("CANCELLED", stream.finish());
  }

  Task<> cancel_after_first_response() {
    auto stream = co_await client.FullDuplexCall();
    co_await stream.send(wish_for(kWished[0], kSent[0]));
    co_await stream.receive();
    stream.cancel();
    co_await demand_status("CANCELLED", stream.receive());
  }

  Task<> wait_in_vain() {
    auto stream = co_await client.FullDuplexCall(call);
    co_await stream.send(with_zeros<proto::StreamRequest>(kSent[0]));
    co_await stream.receive();
  }
  Task<> timeout_on_sleeping_server() {
    call.timeout = std::chrono::milliseconds(1);
    return demand_status("DEADLINE_EXCEEDED", wait_in_vain());
  }

  Task<> gzip() {
    call.compresses = true;
    co_await large_unary();
    co_await ping_pong();
  }

  GrpcChannel& channel;
  proto::TestServiceClient client{channel};
  GrpcCall call{};
};

constexpr std::array kCases{&Cases::empty_unary,
                            &Cases::large_unary,
                            &Cases::client_streaming,
                            &Cases::server_streaming,
                            &Cases::ping_pong,
                            &Cases::empty_stream,
                            &Cases::custom_metadata,
                            &Cases::status_code_and_message,
                            &Cases::special_status_message,
                            &Cases::unimplemented_method,
                            &Cases::unimplemented_service,
                            &Cases::cancel_after_begin,
                            &Cases::cancel_after_first_response,
                            &Cases::timeout_on_sleeping_server,
                            &Cases::gzip};

}  // namespace

Task<std::string> run_interop_cases(GrpcChannel& channel) {
  std::string failures;
  int passed = 0;
  for (std::size_t at = 0; at < kCases.size(); ++at) {
    try {
      Cases cases{channel};
      co_await (cases.*kCases[at])();
      ++passed;
    } catch (const std::exception& error) {
      failures += "case " + std::to_string(at) + ": " + error.what() + "\n";
    }
  }
  co_return failures + std::to_string(passed) + " passed";
}

}  // namespace coracle::net
