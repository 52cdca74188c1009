// A replicated counter. Replace it with your own state and commands.
// clang-format off
#include <coracle/raft/service.h>

namespace raft = coracle::raft;
using coracle::Random;

struct Add { int amount = 1; };
CORACLE_FIELDS(Add, amount)
struct Get {};
CORACLE_FIELDS(Get)

struct Counter {
  std::int64_t value = 0;
  std::int64_t apply(Add add, raft::Step&) { return value += add.amount; }
  std::int64_t query(Get) const { return value; }
};
CORACLE_FIELDS(Counter, value)

int main(int argc, char** argv) {
  raft::Service<Counter> counter("counter");
  counter.command<Add>("add");
  counter.query<Get>("get");
  counter.random_request([](const Counter&, Random& random) -> raft::ServiceRequest {
    if (random.chance(0.5)) return Get{};
    return Add{static_cast<int>(random.below(10))};
  });
  counter.simulate_on_start();  // also simulates what you add with on_start()
  return counter.main(argc, argv);
}
