// How the program of a child process is found, and why it cannot start.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include <coracle/runtime/error.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/run.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/files/children.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

class FirstInPath {
 public:
  explicit FirstInPath(const std::string& folder) {
    setenv("PATH", (folder + ":" + before_).c_str(), 1);
  }
  FirstInPath(const FirstInPath&) = delete;
  FirstInPath& operator=(const FirstInPath&) = delete;
  ~FirstInPath() { setenv("PATH", before_.c_str(), 1); }

 private:
  const std::string before_ = std::getenv("PATH");
};

// As after `su` without a dash. Root may search every folder.
struct ClosedFolderInPath {
  ClosedFolderInPath() {
    std::filesystem::permissions(folder.path(), std::filesystem::perms::none);
  }
  const TemporaryDirectory folder;
  const FirstInPath searched{folder.path()};
};

Task<> start(std::string program, std::vector<std::string> arguments = {}) {
  static_cast<void>(Process::spawn(ProcessOptions(program, arguments)));
  co_return;
}

TEST(Process, SaysWhyItCannotStart) {
  const ClosedFolderInPath closed;
  run([]() -> Task<> {
    const std::string said = co_await error_of(start("coracle-no-such-program"));
    EXPECT_EQ(said, "start coracle-no-such-program: No such file or directory");
    EXPECT_THROW(static_cast<void>(Process::spawn(ProcessOptions("/"))), Error);
  }());
  EXPECT_FALSE(has_children());
}

TEST(Process, SaysWhyItCannotStartIfPathIsUnset) {
  const FirstInPath restores("/");
  unsetenv("PATH");
  EXPECT_EQ(run(error_of(start("echo", {std::string(4U << 20U, 'x')}))),
            "start echo: Argument list too long");
}

TEST(Process, TellsAFileThatMayNotRunFromAMissingOne) {
  const TemporaryDirectory directory;
  std::ofstream(directory / "coracle-text") << "true\n";
  std::filesystem::create_directory(directory / "coracle-folder");
  const FirstInPath searched(directory.path());
  EXPECT_EQ(run(error_of(start("coracle-text"))), "start coracle-text: Permission denied");
  EXPECT_EQ(run(error_of(start("coracle-folder"))),
            "start coracle-folder: No such file or directory");
}

// The C library would pass both files to the shell, which runs whatever their bytes spell.
TEST(Process, RefusesAProgramForAnotherMachineButRunsAScriptWithoutInterpreter) {
  const TemporaryDirectory directory;
  std::ofstream(directory / "coracle-foreign")
      << "\177ELF" << std::string(60, '\0') << "\necho ran\n";
  std::ofstream(directory / "coracle-script") << "echo ran; exit\n" << '\0';
  for (const char* name : {"coracle-foreign", "coracle-script"}) {
    std::filesystem::permissions(directory / name, std::filesystem::perms::owner_all);
  }
  const FirstInPath searched(directory.path());
  rlimit before{};
  getrlimit(RLIMIT_NOFILE, &before);
  const rlimit low{.rlim_cur = 64, .rlim_max = before.rlim_max};  // the children's limit
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  run([](std::string own) -> Task<> {
    std::vector<std::ifstream> busy;
    for (int i = 0; i < 64; ++i) busy.emplace_back("/dev/null");
    for (const std::string& folder : {own, std::string()}) {
      const std::string said = co_await error_of(start(folder + "coracle-foreign"));
      EXPECT_EQ(said, "start " + folder + "coracle-foreign: Exec format error");
      const std::string output = co_await output_of(ProcessOptions(folder + "coracle-script"));
      EXPECT_EQ(output, "ran\n");
    }
  }(directory / ""));
  setrlimit(RLIMIT_NOFILE, &before);
}

TEST(Process, NamesTheCauseForAScriptWithCrlf) {
  const TemporaryDirectory directory;
  std::ofstream(directory / "coracle-script") << "#!/bin/sh\r\ntrue\r\n";
  std::filesystem::permissions(directory / "coracle-script", std::filesystem::perms::owner_all);
  const FirstInPath searched(directory.path());
  const ClosedFolderInPath closed;
  for (const std::string& program : {directory / "coracle-script", std::string("coracle-script")}) {
    EXPECT_EQ(run(error_of(start(program))),
              "start " + program +
                  " (its interpreter is missing, or its first line ends with CRLF): No such file "
                  "or directory");
  }
}

// Such as a script that pip has left behind.
TEST(Process, IsALaterOneInPathIfTheFirstHasLostItsInterpreter) {
  const TemporaryDirectory directory;
  std::ofstream(directory / "echo") << "#!" << directory / "removed" << "\n";
  std::filesystem::permissions(directory / "echo", std::filesystem::perms::owner_all);
  const FirstInPath searched(directory.path());
  EXPECT_EQ(run(output_of(ProcessOptions("echo", {"found"}))), "found\n");
}

// While another thread starts a process, that has a copy of the script's descriptor for a moment.
TEST(Process, MayBeAProgramThatIsStillBusy) {
  const TemporaryDirectory directory;
  const std::string path = directory / "script";
  const int script = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0700);
  ASSERT_EQ(write(script, "#!/bin/sh\nexit 3\n", 17), 17);
  std::thread holder([&] {
    std::this_thread::sleep_for(3ms);
    close(script);
  });
  run([](std::string program) -> Task<> {
    Process process = Process::spawn(ProcessOptions(program));
    const ExitStatus status = co_await process.wait();
    EXPECT_EQ(status.code, 3);
  }(path));
  holder.join();
}

TEST(Process, IsSearchedInThePathOfItsEnvironmentFirst) {
  const TemporaryDirectory directory;
  ASSERT_EQ(symlink("/bin/echo", (directory / "false").c_str()), 0);
  run([](std::string folder) -> Task<> {
    for (const char* name : {"false", "echo"}) {
      ProcessOptions options(name, {"found"});
      options.environment.emplace_back("PATH", folder);
      const std::string output = co_await output_of(options);
      EXPECT_EQ(output, "found\n");
    }
  }(directory / ""));
}

}  // namespace
}  // namespace coracle
