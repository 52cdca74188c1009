// A service with the mistake that the variable MISTAKE names, for services_test.py.
#undef NDEBUG
#include <cassert>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <iostream>
#include <random>
#include <unordered_set>

#include <coracle/raft/service.h>

using namespace coracle;

const std::string kMistake = std::getenv("MISTAKE");
const std::uint64_t kHashSeed = std::random_device()();

struct Pick {
  std::uint64_t from = 0;
};
CORACLE_FIELDS(Pick, from)

volatile bool goes_on = true;

std::uint64_t descend(const volatile std::uint64_t& depth) {
  const volatile std::uint64_t deeper = depth + 1;
  return goes_on ? descend(deeper) + deeper : 0;
}

void fail_fatally() {
  assert(kMistake != "assertion");
  if (kMistake == "recursion") descend(kHashSeed);
  if (kMistake == "exit") std::exit(0);
  while (kMistake == "loop" && goes_on) continue;
}

struct Picker {
  std::uint64_t picks = 0;

  std::uint64_t apply(Pick pick, raft::Step& /*step*/) {
    std::cerr << "some output for debugging\n";
    if (picks == 2) fail_fatally();
    if (kMistake == "refusal") throw raft::Refused("never");
    if (kMistake == "seconds") return static_cast<std::uint64_t>(std::time(nullptr));
    if (kMistake != "order") return ++picks;
    const auto hash = [](std::uint64_t value) { return Random(kHashSeed ^ value).next(); };
    std::unordered_set<std::uint64_t, decltype(hash)> all;
    for (std::uint64_t value = 0; value < 100; ++value) all.insert(pick.from + value);
    return *all.begin();
  }
};
CORACLE_FIELDS(Picker, picks)

int main(int argc, char** argv) {
  if (const char* const starts = std::getenv("STARTS"))
    std::ofstream(starts, std::ios::app) << argv[1] << "\n";
  raft::Service<Picker> picker("picker");
  picker.command<Pick>("pick");
  if (kMistake == "assertion") picker.run_on_thread();
  picker.random_request([](const Picker&, Random& random) { return Pick{random.below(10'000)}; });
  picker.invariant("few picks", [](const Picker& state) { return state.picks < 3; });
  return picker.main(argc, argv);
}
