// A process that may start no threads gets errors, and does not abort.
#include <gtest/gtest.h>

#include <coracle/runtime/file.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run_blocking.h>
#include "tests/runtime/forked.h"

namespace coracle {
namespace {

Task<> exit_with_count_of_errors() {
  forbid_new_threads();
  int errors = 0;
  for (const bool is_file : {false, true}) {
    try {
      if (is_file) co_await file_exists("/");
      if (!is_file) co_await run_blocking([] {});
    } catch (const Error& error) {
      if (error.code() == std::errc::resource_unavailable_try_again) ++errors;
    }
  }
  _exit(errors);
}

TEST(ThreadLimitDeathTest, BlockingCallsAndFileOperationsThrow) {
  if (!can_forbid_new_threads()) GTEST_SKIP() << "no limit on threads holds for this user";
  EXPECT_EXIT(run(exit_with_count_of_errors()), testing::ExitedWithCode(2), "");
}

}  // namespace
}  // namespace coracle
