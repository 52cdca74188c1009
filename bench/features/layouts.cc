// A service with many stored fields. The environment variable FIELDS says how many: 10, 1000 or
// 10000. With NEW_FIELD, its command has one more field, as in the next release of a service.
#include <cstdlib>
#include <string>

#include <coracle/raft/service.h>

namespace {

using coracle::raft::Service;
using coracle::raft::Step;

// clang-format off
struct Ten { std::int64_t a = 0, b = 0, c = 0, d = 0, e = 0; std::string f, g, h, i, j; };
CORACLE_FIELDS(Ten, a, b, c, d, e, f, g, h, i, j)
struct Hundred { Ten a, b, c, d, e, f, g, h, i, j; };
CORACLE_FIELDS(Hundred, a, b, c, d, e, f, g, h, i, j)
struct Thousand { std::vector<Hundred> a, b, c, d, e, f, g, h, i, j; };
CORACLE_FIELDS(Thousand, a, b, c, d, e, f, g, h, i, j)
struct TenThousand { std::vector<Thousand> a, b, c, d, e, f, g, h, i, j; };
CORACLE_FIELDS(TenThousand, a, b, c, d, e, f, g, h, i, j)

struct Count { std::int64_t by = 1; };                       CORACLE_FIELDS(Count, by)
struct NewCount { std::int64_t by = 1; std::string why; };   CORACLE_FIELDS(NewCount, by, why)

template <class Fields>
struct State {
  std::int64_t count = 0;
  Fields stored{};
  std::int64_t apply(const Count& command, Step& /*step*/) { return count += command.by; }
  std::int64_t apply(const NewCount& command, Step& /*step*/) { return count += command.by; }
};
CORACLE_FIELDS(State<Ten>, count, stored)
CORACLE_FIELDS(State<Thousand>, count, stored)
CORACLE_FIELDS(State<TenThousand>, count, stored)
// clang-format on

template <class Fields>
int run_service(int argc, char** argv) {
  Service<State<Fields>> service("layouts");
  if (std::getenv("NEW_FIELD") == nullptr) {
    service.template command<Count>("count");
  } else {
    service.template command<NewCount>("count");
  }
  return service.main_without_simulator(argc, argv);
}

}  // namespace

int main(int argc, char** argv) {
  const char* const given = std::getenv("FIELDS");
  const std::string fields = given == nullptr ? "10" : given;
  if (fields == "10000") return run_service<TenThousand>(argc, argv);
  return fields == "1000" ? run_service<Thousand>(argc, argv) : run_service<Ten>(argc, argv);
}
