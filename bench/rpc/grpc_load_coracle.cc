// The client of grpc/load.cc, with Coracle's gRPC.
#include <rpc/grpc/echo.coracle.h>

#include <chrono>
#include <deque>
#include <string>
#include <utility>

#include "bench/rpc/callers.h"

namespace {

using namespace coracle;
using bench::rpc::Message;

Task<std::string> echo(net::GrpcChannel& channel, const std::string& text) {
  Message request;
  request.set_text(text);
  net::GrpcCall call{.timeout = std::chrono::seconds(10)};
  Message answer = co_await bench::rpc::EchoClient(channel).Call(request, call);
  co_return std::move(*answer.mutable_text());
}

Task<> measure(const bench::rpc::LoadOptions& options) {
  std::deque<net::GrpcChannel> channels;
  for (std::size_t i = 0; i < options.connections; ++i)
    channels.emplace_back("127.0.0.1:" + std::to_string(options.port));
  co_await measure_calls(options, [&](std::size_t connection, const std::string& message) {
    return echo(channels[connection], message);
  });
}

}  // namespace

int main(int argc, char** argv) { return bench::rpc::run_client(argc, argv, measure); }
