// The service that the tests of clients call. TALLY_VERSION=2 makes it the next version.
#include <cstdlib>
#include <iostream>
#include <limits>

#include <coracle/net/binary_string.h>
#include <coracle/net/quoted_integer.h>
#include <coracle/raft/servers_flags.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/run.h>

namespace {

namespace net = coracle::net;
namespace raft = coracle::raft;
using coracle::Task;

struct Add {
  std::string writer;
  std::uint64_t number = 0;
};
CORACLE_FIELDS(Add, writer, number)
struct Counts {};
CORACLE_FIELDS(Counts)
struct Total {};
CORACLE_FIELDS(Total)
struct Whose {
  std::string token;
};
CORACLE_FIELDS(Whose, token)
struct Echo {
  std::uint64_t large = std::numeric_limits<std::uint64_t>::max();
  std::int64_t small = std::numeric_limits<std::int64_t>::min();
  net::QuotedInteger<std::uint64_t> quoted{};
  double real = std::numeric_limits<double>::infinity();
  std::string text;
  net::BinaryString bytes{"\xff"};
  std::map<net::BinaryString, int> pairs{{"\xff", 1}};
  std::chrono::milliseconds span{};
  std::chrono::sys_seconds date{};
};
CORACLE_FIELDS(Echo, large, small, quoted, real, text, bytes, pairs, span, date)

struct Tally {
  std::map<std::string, std::uint64_t> counts;

  std::uint64_t apply(const Add& add, raft::Step& step) {
    if (add.writer.empty()) throw raft::Refused("no_writer", "name a writer", 503);
    if (add.writer == "bug") throw std::logic_error("a bug");
    step.publish(add.writer, add);
    return ++counts[add.writer];
  }
  static Echo apply(const Echo& echo, raft::Step& step) {
    step.publish(echo.bytes, Add{"echo", echo.large});
    return echo;
  }
  [[nodiscard]] std::map<std::string, std::uint64_t> query(Counts) const { return counts; }
  [[nodiscard]] std::size_t query(Total) const { return counts.size(); }
  static std::string query(const Whose& whose) { return whose.token == "secret" ? "ann" : ""; }
};
CORACLE_FIELDS(Tally, counts)

Task<std::optional<raft::TokenOwner>> verify(raft::ServerOf<Tally>& server, std::string token) {
  const Whose whose{std::move(token)};
  const std::string owner = co_await server.call_local(whose);
  if (owner.empty()) co_return std::nullopt;
  co_return raft::TokenOwner{owner};
}

Task<> print_counts(const raft::Service<Tally>& tally) {
  raft::ServiceClient client(tally, raft::setup_from_environment());
  const auto counts = co_await client.call(Counts());
  for (const auto& [writer, count] : counts) std::cout << writer << "=" << count << "\n";
}

}  // namespace

int main(int argc, char** argv) {
  raft::Service<Tally> tally("tally");
  tally.command<Add>("add").refuses("no_writer", "the writer is empty", 503);
  tally.command<Echo>("echo");
  tally.query<Counts>("counts");
  tally.query<Whose>("whose").internal();
  tally.events<Add>();
  tally.accept_tokens(verify);
  if (std::getenv("TALLY_VERSION") != nullptr) {
    tally.version(2);
    tally.query<Total>("total");
  }

  Add add;
  tally.add_client_command(
      "count", "Adds one",
      [&add](raft::ServiceClient<Tally>& client) -> Task<> {
        std::cout << co_await client.call(add) << "\n";
      },
      [&add](coracle::Flags& command) { command.add("writer", add.writer, "Whose count"); });
  tally.add_commands([&tally](coracle::Flags& program) {
    program.add_command("counts", "Takes no flags").on_chosen([&tally] {
      coracle::run(print_counts(tally));
      return 0;
    });
  });
  return tally.main_without_simulator(argc, argv);
}
