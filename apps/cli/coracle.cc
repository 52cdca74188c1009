// The program `coracle`: servers that replicate a map with Raft, clients, a demo cluster, and
// simulations.
#include "apps/cli/commands.h"
#include "apps/cli/map/map_load.h"

int main(int argc, char** argv) {
  coracle::raft::Program store = coracle::app::store_program();
  store.add_commands(coracle::app::add_check);
  store.set_workload([] { return std::make_unique<coracle::app::MapLoad>(); });
  return store.main(argc, argv);
}
