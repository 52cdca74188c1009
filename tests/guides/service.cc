// The service of docs/guide/raft.md as a server: guide_service DIRECTORY ID join|new ADDRESS...
#include <string_view>

#include <coracle/raft/must_not_run.h>
#include <coracle/runtime/log.h>
#include "tests/guides/service.h"

int main(int argc, char** argv) {
  std::map<raft::ServerId, net::Address> servers;
  for (int i = 4; i < argc; ++i) servers.emplace(servers.size() + 1, net::Address::from(argv[i]));
  try {
    run(serve_counter(std::stoull(argv[2]), servers, argv[1], std::string_view(argv[3]) == "join"));
  } catch (const raft::MustNotRun& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 78;
  }
}
