// A service with bugs, some of which the variable BUG turns on, for bugs_test.py.
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <thread>

#include <coracle/raft/service.h>
#include <coracle/runtime/flags.h>

using namespace coracle;
using namespace std::chrono_literals;

const std::string kBug = std::getenv("BUG") == nullptr ? "" : std::getenv("BUG");
volatile bool goes_on = true;

int descend(const volatile int& depth) {
  const volatile int deeper = depth + 1;
  return goes_on ? descend(deeper) + deeper : 0;
}

void misbehave(const std::string& item) {
  if (item == "abort") std::abort();
  if (item == "aside") std::thread([] { std::abort(); }).detach();
  if (const int top = 0; item == "recursion") descend(top);
  if (item == "exit") std::exit(5);
  if (item == "memory") throw std::bad_alloc();
  if (item == "throw") throw std::runtime_error("in process " + std::to_string(getpid()));
  while (item == "hang") pause();
  if (item == "stop") raise(SIGSTOP);
}

struct Sell {
  std::string item;
  int cents = 0;
};
CORACLE_FIELDS(Sell, item, cents)
struct Remind {
  std::string item;
};
CORACLE_FIELDS(Remind, item)
struct Total {
  std::string item;
};
CORACLE_FIELDS(Total, item)
struct Report {
  std::string item;
};
CORACLE_FIELDS(Report, item)

struct Shop {
  std::map<std::string, int> totals;
  int hidden = 0;

  // `replay` makes the state after it has listed the files, and before it reads them.
  Shop() {
    if (kBug.starts_with("delete ")) unlink(kBug.substr(7).c_str());
  }

  int apply(const Sell& sell, raft::Step& step) {
    misbehave(sell.item);
    if (kBug == "hidden") ++hidden;
    step.publish(sell.item, kBug == "event" ? 0 : sell.cents);
    step.set_timer("closing", kBug == "timer" ? 2h : 1h, Remind());
    return totals[sell.item] += sell.cents + (kBug == "fee" && sell.cents >= 100 ? 1 : 0);
  }
  void apply(const Remind& remind, raft::Step& step) {
    step.set_timer("reminder", 1ms, Sell{remind.item, 1});
  }
  int query(const Total& total) const {
    misbehave(total.item);
    return totals.contains(total.item) ? totals.at(total.item) : 0;
  }
  raft::LongRead<int> query(const Report& report) const {
    return raft::long_read([](const std::string& item) { return misbehave(item), 0; }, report.item);
  }
};
CORACLE_FIELDS(Shop, totals, hidden)

int main(int argc, char** argv) {
  raft::Service<Shop> shop("shop");
  shop.command<Sell>("sell");
  shop.command<Remind>("remind");
  shop.query<Total>("total");
  shop.query<Report>("report");
  shop.events<int>();
  if (kBug == "thread") shop.run_on_thread();
  if (kBug == "own") {
    shop.random_request([](const Shop&, Random&) { return Sell{"tea", 1}; });
    std::signal(SIGABRT, [](int) { _exit(6); });
    std::signal(SIGUSR1, [](int) { _exit(8); });
    shop.add_flags([](Flags& serve) {
      static std::string unused;
      for (const char* name : {"--config-file", "--log-format"}) serve.add(name, unused, "Its own");
      for (const char* name : {"--log", "--heartbeat"})
        serve.add(name, unused, "Its own").one_of({"own"});
    });
    shop.add_commands([](Flags& program) {
      for (const char* name : {"verify", "replay", "elections", "measure", "simulate", "scenario"})
        program.add_command(name, "Its own").on_chosen([] { return 7; });
    });
  }
  return shop.main(argc, argv);
}
