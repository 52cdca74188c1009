// A hand-written StateMachine as a service, with a flag, a route, middleware and permissions of its
// own.
#include <map>
#include <string>

#include <coracle/raft/service_server.h>
#include <coracle/raft/service_simulation.h>
#include <coracle/runtime/flags.h>

namespace net = coracle::net;
namespace raft = coracle::raft;
using coracle::Flags, coracle::Random, coracle::Task;

struct Deposit {
  std::string account;
  std::uint32_t cents = 0;
};
CORACLE_FIELDS(Deposit, account, cents)

struct Balance {
  std::string account;
};
CORACLE_FIELDS(Balance, account)

class Bank final : public raft::StateMachine {
 public:
  Task<std::vector<raft::SharedBytes>> apply(std::span<const raft::Command> commands) override {
    std::vector<raft::SharedBytes> results;
    for (const raft::Command& command : commands) {
      const std::optional<Deposit> deposit = raft::unpack<Deposit>(command);
      results.push_back(deposit ? raft::pack(cents_[deposit->account] += deposit->cents)
                                : raft::SharedBytes());
    }
    co_return results;
  }
  Task<std::unique_ptr<raft::StateImage>> image() override { co_return raft::image_of(cents_); }
  Task<> restore(raft::SnapshotReader& in) override {
    const auto found = co_await in.read<decltype(cents_)>();
    cents_ = found.value();
  }
  std::string state_machine_name() const override { return "bank"; }

  std::uint64_t balance(const std::string& account) const {
    if (!cents_.contains(account))
      throw raft::Refused("no_account", "deposit something first", 404);
    return cents_.at(account);
  }

 private:
  std::map<std::string, std::uint64_t> cents_;
};

int main(int argc, char** argv) {
  raft::Service<Bank> bank("bank");
  bank.command<Deposit>("deposit", raft::pack<Deposit>, [](const raft::SharedBytes& result) {
    return raft::unpack<std::uint64_t>(result).value();
  });
  bank.query<Balance>("balance", [](const Bank& state, const Balance& asked) {
    return state.balance(asked.account);
  });

  std::string currency = "EUR";
  bank.add_flags([&](Flags& serve) { serve.add("--currency", currency, "What statements show"); });
  bank.on_start([&](raft::ServiceServer& server) {
    server.api().get("/statement/{account}",
                     [&](net::HttpRequest& request) -> Task<net::HttpResponse> {
                       const Balance asked{request.parameter("account")};
                       const auto cents = co_await server.call<std::uint64_t>(asked);
                       co_return fmt::format("{}.{:02} {}\n", cents / 100, cents % 100, currency);
                     });
    server.api().on_response([](const net::HttpRequest&, net::HttpResponse& response) {
      response.set_header("Server", "bank");
    });
  });

  bank.authorize([](std::string_view client, std::string_view method) {
    return client == "CN=admin" || (client == "CN=auditor" && method == "balance");
  });

  bank.random_request([](const Bank&, Random& random) -> raft::ServiceRequest {
    const std::string account = std::to_string(random.below(5));
    if (random.chance(0.5)) return Balance{account};
    return Deposit{account, 100};
  });
  bank.simulate_on_start();
  bank.on_simulation([](raft::ServiceSimulation<Bank>& simulation) {
    simulation.call_as("CN=admin");
    simulation.random_http_request([](const Bank&, Random& random) {
      return net::HttpClientRequest("GET", "/statement/" + std::to_string(random.below(6)));
    });
  });
  return bank.main(argc, argv);
}
