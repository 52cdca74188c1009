// A command's output may be its only result, so losing it must be an error.
#include <gtest/gtest.h>

#include <string>

#include <coracle/runtime/standard_output.h>
#include "tests/apps/program.h"

namespace coracle {
namespace {

TEST(StandardOutput, IsAnErrorWhenItIsLost) {
  for (const std::string where : {">/dev/full", ">&-"}) {
    Program program({"sh", "-c", "exec \"$0\" --help " + where, Program::path("coracle")});
    EXPECT_EQ(program.wait(), kOutputFailed) << where;
    EXPECT_NE(program.printed().find("cannot write to standard output"), std::string::npos)
        << where << ": " << program.printed();
  }
}

// Also the help of programs that print nothing else.
TEST(StandardOutput, IsReportedOnceWhenItIsLost) {
  for (const std::string name : {"coracle", "udp_ask", "echo_server"}) {
    Program program({"sh", "-c", "exec \"$0\" --help >/dev/full", Program::path(name)});
    EXPECT_EQ(program.wait(), kOutputFailed) << name;
    const std::string& printed = program.printed();
    EXPECT_EQ(printed.find("cannot write"), printed.rfind("cannot write")) << printed;
  }
}

// As in `coracle ten-steps | head -1`: the other lines are missing, so this is no success.
TEST(StandardOutput, IsLostWhenItsReaderStops) {
  Program program(
      {"bash", "-c", "\"$0\" ten-steps | head -1; exit $PIPESTATUS", Program::path("coracle")});
  EXPECT_EQ(program.wait(), kOutputFailed) << program.printed();
  EXPECT_NE(program.printed().find("cannot write to standard output"), std::string::npos);
}

}  // namespace
}  // namespace coracle
