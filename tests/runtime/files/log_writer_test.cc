// LogWriter on the real disk, with and without io_uring.
#include <coracle/runtime/files/log_writer.h>

#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/io_uring.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <string>

#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run/driver.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include "tests/runtime/forked.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

bool kernel_has_rings() {
  io_uring_params parameters{};
  const auto ring = static_cast<int>(syscall(SYS_io_uring_setup, 1, &parameters));
  return ring >= 0 && close(ring) == 0 && (parameters.features & IORING_FEAT_NATIVE_WORKERS) != 0;
}

class LogWriterTest : public testing::Test {
 protected:
  ~LogWriterTest() override { unsetenv("CORACLE_IO_URING"); }

  Task<> begin(LogWriter& writer) {
    File file = co_await File::open(path_, OpenMode::create);
    co_await file.allocate(0, size_);
    const auto shared = std::make_shared<File>(std::move(file));
    co_await writer.begin(shared, size_, std::as_bytes(std::span(content_)));
  }

  Task<> append(LogWriter& writer, std::size_t bytes) {
    for (std::byte& byte : writer.prepare(bytes)) {
      content_ += static_cast<char>('a' + content_.size() % 23);
      byte = static_cast<std::byte>(content_.back());
    }
    co_await writer.append();
  }

  [[nodiscard]] bool is_stored() const {
    return contents_of(path_) == content_ + std::string(size_ - content_.size(), '\0');
  }

  template <class Body>
  void with_writer(Body body) {
    const auto main = [&]() -> Task<> {
      LogWriter writer;
      co_await begin(writer);
      obstacle_ = writer.obstacle();
      co_await body(writer);
    };
    run(main());
  }

  [[nodiscard]] bool lacks_ring() {
    with_writer([](LogWriter&) -> Task<> { co_return; });
    const auto is_cause = [&](const char* words) {
      return obstacle_.find(words) != obstacle_.npos;
    };
    // So that a ring that is lost by a mistake, such as a wrong flag, does not just skip the tests.
    EXPECT_TRUE(obstacle_.empty() || is_cause("liburing") || is_cause("file system") ||
                is_cause("CORACLE_IO_URING") || is_cause("O_DIRECT") || !kernel_has_rings())
        << obstacle_;
    return !obstacle_.empty();
  }

  const TemporaryDirectory directory_;
  const std::string path_ = directory_ / "log";
  std::size_t size_ = 100'000;  // no multiple of a block
  std::string content_;
  std::string obstacle_;
};

// Allows an io_uring_enter() that waits for completions: libuv 1.45 and later make that call on
// their own ring, and abort if it fails.
void refuse_system_call(unsigned number, unsigned error = EPERM) {
  std::array<sock_filter, 7> rules{{
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 4),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_enter, 0, 2),
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args[2])),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  }};
  const sock_fprog filter{.len = rules.size(), .filter = rules.data()};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter);
}

TEST_F(LogWriterTest, BothWaysContinueEachOtherUpToTheLastByte) {
  Random random(1);
  for (int life = 0; content_.size() < size_; ++life) {
    setenv("CORACLE_IO_URING", life % 2 == 0 ? "1" : "0", 1);
    with_writer([&](LogWriter& writer) -> Task<> {
      for (const std::size_t bytes : {kFileBlockBytes - content_.size() % kFileBlockBytes,
                                      1 + random.below(9000), std::size_t{50}}) {
        co_await append(writer, std::min(bytes, size_ - content_.size()));
        EXPECT_TRUE(is_stored()) << content_.size();
      }
    });
    EXPECT_TRUE(life % 2 == 0 || !obstacle_.empty());
  }
}

TEST_F(LogWriterTest, AHugeBatchKeepsItsNeighboursAndPaddingNeverGrowsTheFile) {
  size_ = 5'000'030;
  with_writer([&](LogWriter& writer) -> Task<> {
    for (const std::size_t bytes : {10U, 4'900'000U, 10U, 100'000U, 10U})
      co_await append(writer, bytes);
  });
  EXPECT_TRUE(is_stored());
}

TEST_F(LogWriterTest, ZerosChangeNeitherContentNorSize) {
  size_ = 600'000;
  for (const char* setting : {"0", "1"}) {
    setenv("CORACLE_IO_URING", setting, 1);
    with_writer([&](LogWriter& writer) { return append(writer, kFileBlockBytes); });
    run(LogWriter::write_zeros(path_, content_.size(), size_, [] { return true; }));
    EXPECT_TRUE(is_stored());
  }
}

TEST_F(LogWriterTest, ASuccessorWaitsForTheWriter) {
  if (lacks_ring()) GTEST_SKIP() << obstacle_;
  bool has_waited = false;
  const auto succeed = [&]() -> Task<> {
    co_await LogWriter::take_over(path_);
    has_waited = true;
  };
  const auto main = [&]() -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      LogWriter writer;
      co_await begin(writer);
      group.spawn("successor", succeed);
      co_await sleep_for(50ms);
      EXPECT_FALSE(has_waited);
    });
  };
  run(main());
  EXPECT_TRUE(has_waited);
}

TEST_F(LogWriterTest, GoesOnAfterAForkAlsoWhereTheRingIsRefused) {
  if (lacks_ring()) GTEST_SKIP() << obstacle_;
  with_writer([&](LogWriter& writer) -> Task<> {
    for (const int refused : {SYS_reboot, SYS_io_uring_setup, SYS_io_uring_enter}) {
      const auto write = [&]() -> Task<bool> {
        for (int i = 0; i < 3; ++i) co_await append(writer, 100);
        co_return is_stored();
      };
      const auto in_child = [&] {
        refuse_system_call(static_cast<unsigned>(refused));
        return write();
      };
      const bool child_writes = co_await passes_after_fork(in_child);
      const bool parent_writes = co_await write();
      EXPECT_TRUE(child_writes && parent_writes) << refused;
    }
  });
}

// 0 makes io_uring_enter() report that it has taken no request.
TEST_F(LogWriterTest, GoesOnWhateverErrorAFilterGivesTheRing) {
  if (lacks_ring()) GTEST_SKIP() << obstacle_;
  for (const int error : {0, EAGAIN, EINTR, ENOMEM, ENOSYS, EBUSY, EIO}) {
    const auto write = [&](LogWriter& writer) -> Task<> {
      refuse_system_call(SYS_io_uring_enter, static_cast<unsigned>(error));
      alarm(60);
      for (int i = 0; i < 3; ++i) co_await append(writer, 100);
    };
    EXPECT_EXIT((with_writer(write), _exit(is_stored() ? 0 : 1)), testing::ExitedWithCode(0),
                "event=gives_up_io_uring")
        << error;
  }
}

TEST_F(LogWriterTest, GivesUpARingThatGetsNoThread) {
  if (lacks_ring()) GTEST_SKIP() << obstacle_;
  if (!can_forbid_new_threads()) GTEST_SKIP() << "no limit on threads holds for this user";
  const auto without_threads = [&](LogWriter& writer) -> Task<> {
    forbid_new_threads();
    alarm(60);
    for (int i = 0; i < 3; ++i) co_await append(writer, 100);
  };
  EXPECT_EXIT((with_writer(without_threads), _exit(0)), testing::ExitedWithCode(0),
              "event=gives_up_io_uring");
}

// The limit makes the kernel write only the first blocks.
TEST_F(LogWriterTest, ReportsWhyAWriteWasShort) {
  if (lacks_ring()) GTEST_SKIP() << obstacle_;
  const auto beyond_limit = [&](LogWriter& writer) -> Task<> {
    const rlimit limit{8192, 8192};
    std::signal(SIGXFSZ, SIG_IGN);
    setrlimit(RLIMIT_FSIZE, &limit);
    try {
      co_await append(writer, 20'000);
    } catch (const Error& error) {
      _exit(error.code().value());
    }
  };
  EXPECT_EXIT((with_writer(beyond_limit), _exit(0)), testing::ExitedWithCode(EFBIG), "");
}

TEST_F(LogWriterTest, ALoopThatIsTornDownWaitsForTheRing) {
  if (lacks_ring()) GTEST_SKIP() << obstacle_;
  bool is_writing = false;
  const auto main = [&]() -> Task<> {
    LogWriter writer;
    co_await begin(writer);
    is_writing = true;
    co_await append(writer, 5000);
  };
  LoopDriver driver({});
  driver.start(main());
  while (!is_writing) driver.step();
  driver.tear_down();
  EXPECT_TRUE(is_stored());
}

TEST_F(LogWriterTest, ACanceledWriteEndsFirst) {
  if (lacks_ring()) GTEST_SKIP() << obstacle_;
  with_writer([&](LogWriter& writer) -> Task<> {
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn("append", [&] { return append(writer, 5000); });
      co_await yield();
      group.cancel();
    });
    EXPECT_EQ(content_.size(), 5000U);
    EXPECT_TRUE(is_stored());
  });
}

}  // namespace
}  // namespace coracle
