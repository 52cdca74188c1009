// A replicated service that also answers gRPC at the address of --api.
#include <stock.coracle.h>

#include <map>
#include <memory>
#include <string>

#include <coracle/raft/service_server.h>

namespace net = coracle::net;
namespace raft = coracle::raft;
using coracle::Random, coracle::Task;

struct Move {
  std::string item;
  std::int32_t by = 0;
};
CORACLE_FIELDS(Move, item, by)

struct Look {
  std::string item;
};
CORACLE_FIELDS(Look, item)

struct Shelves {
  std::map<std::string, std::int64_t> counts;

  std::int64_t query(const Look& look) const {
    return counts.contains(look.item) ? counts.at(look.item) : 0;
  }
  std::int64_t apply(const Move& move, raft::Step&) {
    if (query(Look{move.item}) + move.by < 0) throw raft::Refused("sold_out", "there are too few");
    return counts[move.item] += move.by;
  }
};
CORACLE_FIELDS(Shelves, counts)

class Stock : public shop::StockBase {
 public:
  explicit Stock(raft::ServerOf<Shelves>& server) : server_(server) {}

  Task<shop::Level> Change(net::GrpcContext& call, const shop::ChangeRequest& request) override {
    const Move move{request.item(), request.by()};
    std::optional<raft::IdempotencyKey> key;
    if (!request.request_id().empty())
      key.emplace(call.request().peer_subject() + "\n" + request.request_id());
    shop::Level level;
    level.set_count(co_await server_.call(move, key));
    co_return level;
  }

  Task<shop::Level> Count(net::GrpcContext&, const shop::CountRequest& request) override {
    const Look look{request.item()};
    shop::Level level;
    level.set_count(co_await server_.call(look));
    co_return level;
  }

 private:
  raft::ServerOf<Shelves>& server_;
};

int main(int argc, char** argv) {
  raft::Service<Shelves> stock("grpc_stock");
  stock.command<Move>("move");
  stock.query<Look>("look");
  stock.on_start([](raft::ServerOf<Shelves>& server) {
    net::GrpcServer::add_to(server.api()).add(std::make_unique<Stock>(server));
  });
  stock.simulate_on_start();
  stock.random_request(
      [](const Shelves&, Random& random) { return Move{"tea", random.chance(0.5) ? 2 : -3}; });
  return stock.main(argc, argv);
}
