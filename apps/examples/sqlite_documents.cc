// One server of the document store (documents.h). It has no TLS, so keep it on loopback.
//
//   sqlite_documents --id 1 --data data1 127.0.0.1:7101 127.0.0.1:7102 127.0.0.1:7103
#include <sysexits.h>

#include <iostream>
#include <string>
#include <vector>

#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/run.h>
#include "apps/examples/documents.h"

using namespace coracle;

namespace {

Task<> serve(raft::ServerId self, raft::Addresses members, std::string directory,
             raft::Options options) {
  const raft::DiskLogOptions log{.segment_bytes = 2 << 20, .quick_start = true};
  raft::DiskStorage storage = co_await raft::DiskStorage::open(directory, self, log);
  app::Documents documents(directory + "/documents.db");
  raft::RpcTransport transport(net::TcpListener::listen(net::Address::from(members.at(self))));
  raft::Node node(storage, members, transport, documents, options);
  raft::ClientService clients(node);
  clients.add_to(transport.server());
  documents.add_to(transport.server(), clients);
  co_await node.run();
}

}  // namespace

int main(int argc, char** argv) try {
  std::uint64_t self = 1;
  std::string directory;
  std::vector<std::string> addresses;
  raft::Options options;
  Flags flags("A replicated document store in SQLite.");
  flags.add("members", addresses, "IP:PORT of server 1, 2, ...").required();
  flags.add("--id", self, "Which of them this server is");
  flags.add("--data", directory, "Data directory").required().path();
  flags.add("--join", options.joins, "Waits for `coracle add` or `coracle replace`");
  if (const auto status = flags.parse(argc, argv)) return *status;
  raft::Addresses members;
  for (const std::string& address : addresses) members.emplace(members.size() + 1, address);
  if (!members.contains(self)) throw FlagError("--id", "there is no such member");
  run(serve(self, members, directory, options));
  return 0;
} catch (const std::exception& error) {
  std::cerr << "sqlite_documents: " << error.what() << '\n';
  return dynamic_cast<const raft::MustNotRun*>(&error) != nullptr ? EX_CONFIG : 1;
}
