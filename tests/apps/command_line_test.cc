// The command line of `coracle`, with real processes.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include <coracle/raft/service/demo/free_ports.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/version.h>
#include "tests/apps/program.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

TEST(CommandLine, TellsItsVersion) {
  const Ended told = coracle({"--version"});
  EXPECT_EQ(told.status, 0);
  EXPECT_EQ(told.printed, "coracle " + std::string(version()) + " (release 5)\n");
}

Task<> dump_the_local_copy() {
  const TemporaryDirectory directory;
  raft::service_detail::FreePorts ports;
  const std::string address = ports.take().to_string();
  Program server({Program::path("coracle"), "serve", "--id", "1", "--members", "1=" + address,
                  "--data", directory.path() + "/1"});
  server.read_until("event=became_leader");
  const Ended written = coracle({"set", "x", "1", "--servers", address});
  EXPECT_EQ(written.printed, "x=1 (was absent)\n");
  const Ended dumped = coracle({"dump", "--local", "--servers", address});
  EXPECT_EQ(dumped.status, 0);
  EXPECT_EQ(dumped.printed, "x=1\n");
  co_return;
}

TEST(CommandLine, DumpsTheLocalCopy) { run(dump_the_local_copy()); }

// A script or a unit file that still has a removed flag must fail with its name.
TEST(CommandLine, NamesAFlagThatItDoesNotKnow) {
  const Ended refused = coracle({"dump", "--held", "--servers", "127.0.0.1:1"});
  EXPECT_GE(refused.status, 100);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "--held", refused.printed);
}

}  // namespace
}  // namespace coracle
