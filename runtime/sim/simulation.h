// A simulated world: hosts that run ordinary Coracle programs in virtual time, with everything
// random determined by one seed.
//
//   sim::Simulation world(seed);
//   sim::Host& a = world.add_host("a");
//   a.start(server_main, 7000);               // what production gives to run()
//   world.run_for(10s);
//   a.crash();
//   a.restart();
//   const bool served = world.run_until([&] { return clients_done; }, 30s);
//   world.trace_hash();                       // equal for equal seeds
//
// Time passes only when all programs are waiting: then it jumps to the next event. Nothing here
// blocks. The programs run the same object code as in production, and cannot see the real world.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/runtime/random.h>
#include <coracle/runtime/sim/agenda.h>
#include <coracle/runtime/sim/host.h>
#include <coracle/runtime/sim/program.h>
#include <coracle/runtime/sim/trace.h>
#include <coracle/runtime/time.h>

namespace coracle {
class Loop;
}

namespace coracle::sim {

// Every fiber is waiting, and no event is left. what() contains the tree of tasks of every host.
class Deadlock : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A host was resumed a million times at one instant, because it waits for something in a busy loop.
// what() names the host and contains the tree of its tasks.
class Livelock : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// One world, on one thread. Several may exist, one after another or at the same time.
class Simulation {
 public:
  explicit Simulation(std::uint64_t seed);
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;
  // Ends all processes, as a crash does.
  ~Simulation();

  [[nodiscard]] std::uint64_t seed() const { return seed_; }

  // Adds a host, on which no process is running yet.
  //   Requires   a unique name without blanks.
  Host& add_host(std::string_view name);
  // Returns    the hosts, in the order in which they were added.
  [[nodiscard]] const std::vector<std::unique_ptr<Host>>& hosts() const { return hosts_; }

  // Adds a program that processes can start as their children (process.h), by its path:
  // `/bin/sort`, or `sort`.
  void add_program(std::string path, Program program);
  [[nodiscard]] const std::map<std::string, Program>& programs() const { return programs_; }

  // ---- Time ----
  // Returns    the world's time, which starts at 0. Hosts may see a different time
  //            (Host::set_clock_rate).
  [[nodiscard]] TimePoint now() const { return agenda_.now(); }

  // Runs all events of the next `span`, including those at its end.
  //   Throws     Livelock.
  void run_for(TimeSpan span);

  // Runs until `holds` returns true. It is called now and after each event.
  //   Returns    true if it did; false once `limit` has passed, or as soon as no event is left.
  //   Throws     Livelock.
  [[nodiscard]] bool run_until(const std::function<bool()>& holds, TimeSpan limit);

  // Runs until every process has ended.
  //   Throws     Deadlock if they never will; Livelock.
  void run();

  // Runs the next event.
  //   Returns    false if there is none.
  //   Throws     Livelock.
  bool step();

  // Calls `action` at the given time of the world, outside of all hosts. Use it to cut a link or
  // to crash a host, for example.
  void at(TimePoint when, std::function<void()> action);

  // ---- Observing ----
  [[nodiscard]] Trace& trace() { return trace_; }
  [[nodiscard]] std::uint64_t trace_hash() const { return trace_.hash(); }
  // Returns    the tree of tasks of every host, as dump_tasks() prints it,
  //            but without times, so that equal states have equal texts.
  [[nodiscard]] std::string tasks() const;
  // Returns    the same for one host; an empty text if no process runs on it.
  [[nodiscard]] static std::string tasks_of(const Host& host);

  // The random generator of the world itself: for faults, delays and the order of events. Programs
  // on hosts have their own generators, which also depend only on the seed.
  [[nodiscard]] Random& random() { return random_; }

  // ---- For back ends and their extensions ----
  [[nodiscard]] Agenda& agenda() { return agenda_; }
  // Calls `prepare` for each process that starts from now on, before any of its code runs. The
  // process's loop is then the current one. net/ uses this to install its back end.
  void at_start_of_process(std::function<void(SimProcess&, Loop&)> prepare);
  void prepare(SimProcess& process, Loop& loop);
  // Calls `observer` after each pass of a process, outside of all hosts, for checking invariants.
  // An empty function turns it off.
  void after_pass(std::function<void(SimProcess&)> observer) { after_pass_ = std::move(observer); }
  void passed(SimProcess& process) {
    if (after_pass_) after_pass_(process);
  }

 private:
  class Action;

  const std::uint64_t seed_;
  Random random_;
  Agenda agenda_;
  Trace trace_;
  std::vector<std::function<void(SimProcess&, Loop&)>> preparations_;
  std::function<void(SimProcess&)> after_pass_;
  std::map<std::string, Program> programs_;
  std::vector<std::unique_ptr<Action>> actions_;
  std::vector<std::unique_ptr<Host>> hosts_;
};

}  // namespace coracle::sim
