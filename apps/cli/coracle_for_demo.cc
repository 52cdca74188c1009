// `coracle` without the simulator, which takes a third of the time to compile. apps/demo builds it,
// so that a fresh clone starts sooner.
#include <sysexits.h>

#include <iostream>
#include <string_view>

#include "apps/cli/commands.h"

int main(int argc, char** argv) {
  for (const std::string_view command : {"scenario", "simulate", "check"}) {
    if (argc < 2 || argv[1] != command) continue;
    std::cerr << "coracle: `" << command
              << "` needs the simulator, which apps/demo does not build. Run `cmake/build release "
                 "coracle`, and use build/release/apps/coracle.\n";
    return EX_UNAVAILABLE;
  }
  return coracle::app::store_program().main_without_simulator(argc, argv);
}
