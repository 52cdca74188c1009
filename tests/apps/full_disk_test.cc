// A server on a real file system that fills up: writes are refused, reads still work, and writes
// succeed again once there is space. The test mounts a file system, and is skipped if it may not.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include <coracle/raft/service/demo/demo_cluster.h>
#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include "apps/cli/map/map_client.h"
#include "tests/apps/program.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle::app {

using namespace raft::service_detail;

namespace {

using namespace std::chrono_literals;

// Runs a shell script in a private mount namespace, where it may mount.
std::vector<std::string> apart(const std::string& script, std::vector<std::string> arguments) {
  std::vector<std::string> command = {"unshare", "--mount", "--map-root-user", "sh", "-c",
                                      script,    "sh"};
  command.insert(command.end(), arguments.begin(), arguments.end());
  return command;
}

// There is space for one segment of the log, but not for two.
constexpr const char* kServe =
    "mount -t tmpfs -o size=48m none \"$1\" && head -c 26m /dev/zero >\"$1/of_others\" && "
    "exec \"$2\" serve --id 1 --members \"$3\" --data \"$1/data\"";

// Returns    the error code of a refused megabyte; nothing if it was written.
Task<std::string> refusal_of_megabyte(MapClient& client, std::string key) {
  try {
    co_await client.put(key, std::string(1'000'000, 'v'));
  } catch (const net::RpcError& refused) {
    co_return refused.fault().code;
  }
  co_return "";
}

Task<> fill_and_free(net::HostPort server, std::string of_others) {
  MapClient client({server});
  std::string refusal;
  int written = 0;
  while (refusal.empty() && written < 50) {
    refusal = co_await refusal_of_megabyte(client, "key" + std::to_string(written));
    if (refusal.empty()) ++written;
  }
  EXPECT_EQ(refusal, kDiskFull);
  EXPECT_GT(written, 0);
  const std::optional<std::string> first = co_await client.get("key0");
  EXPECT_EQ(first.value_or("").size(), 1'000'000U);

  const bool removed = co_await remove_file(of_others);
  EXPECT_TRUE(removed);
  for (int tries = 0; tries < 1000 && !refusal.empty(); ++tries) {
    co_await sleep_for(50ms);
    refusal = co_await refusal_of_megabyte(client, "last");
  }
  EXPECT_EQ(refusal, "");
}

Task<> serve_and_fill(std::string directory) {
  FreePorts ports;
  const Members members = ports.take_members(1);
  Program server(apart(kServe, {directory, Program::path("coracle"), print_members(members)}));
  server.read_until("event=became_leader");
  const std::string seen_by_it = "/proc/" + std::to_string(server.pid()) + "/root" + directory;
  co_await fill_and_free(members.begin()->second, seen_by_it + "/of_others");
}

TEST(FullDisk, CostsAServerItsWritesForAsLongAsItIsFull) {
  const TemporaryDirectory directory;
  Program may_mount(apart("mount -t tmpfs none \"$1\"", {directory.path()}));
  if (may_mount.wait() != 0) GTEST_SKIP() << "this user may not mount: " << may_mount.printed();
  run(serve_and_fill(directory.path()));
}

// A page has about 200 kB.
constexpr const char* kWritePages =
    "mount -t tmpfs -o size=64k none \"$1\" && cd \"$1\" && echo old >old.html && "
    "for page in old new; do \"$2\" scenario - --html $page.html <<-END\n"
    "\t# One is elected.\n\tcluster 3\n\telect 1\n\tEND\n"
    "echo status=$?; done; echo left: $(ls) $(cat old.html)";

TEST(FullDisk, LeavesNoHalfOfAFile) {
  const TemporaryDirectory directory;
  Program program(apart(kWritePages, {directory.path(), Program::path("coracle")}));
  program.wait();
  if (program.printed().find("status=") == std::string::npos) {
    GTEST_SKIP() << "this user may not mount: " << program.printed();
  }
  EXPECT_EQ(program.printed().find("status=0"), std::string::npos) << program.printed();
  EXPECT_NE(program.printed().find("left: old.html old\n"), std::string::npos) << program.printed();
}

// There is space for the folder and one file in it, but the authority has two.
constexpr const char* kMakeCertificates =
    "mount -t tmpfs -o nr_inodes=3 none \"$1\" && cd \"$1\" && "
    "for try in 1 2; do \"$2\" certificates tls --server a; echo status=$?; done; "
    "echo left: $(ls tls)";

TEST(FullDisk, LeavesNoHalfOfAnAuthority) {
  const TemporaryDirectory directory;
  Program program(apart(kMakeCertificates, {directory.path(), Program::path("coracle")}));
  program.wait();
  const std::string& printed = program.printed();
  if (printed.find("status=") == std::string::npos) {
    GTEST_SKIP() << "this user may not mount: " << printed;
  }
  EXPECT_NE(printed.find("No space left on device\nstatus=1\n"), std::string::npos) << printed;
  EXPECT_EQ(printed.find("put it back"), std::string::npos) << printed;
  EXPECT_NE(printed.find("left:\n"), std::string::npos) << printed;
}

}  // namespace
}  // namespace coracle::app
