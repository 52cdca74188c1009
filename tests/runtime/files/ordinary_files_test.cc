// Files as they lie around: pipes, links, mounts, and paths from users.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <string>

#include <coracle/runtime/combinators.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/timeout.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/in_simulation.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

TEST(OrdinaryFiles, APipeIsReadAfterItsWriterHasLeft) {
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  ASSERT_EQ(write(ends[1], "color=red", 9), 9);
  close(ends[1]);
  EXPECT_EQ(run(read_file("/dev/fd/" + std::to_string(ends[0]))), "color=red");
  close(ends[0]);
}

TEST(OrdinaryFiles, ANamedPipeWaitsForItsWriter) {
  const TemporaryDirectory directory;
  const std::string path = directory / "pipe";
  ASSERT_EQ(mkfifo(path.c_str(), 0600), 0);
  const auto main = [&]() -> Task<> {
    const auto early = co_await try_for(20ms, read_file(path));
    EXPECT_FALSE(early.has_value());
    const ProcessOptions writer("sh", {"-c", "head -c 300000 /dev/zero >\"$0\"", path});
    const auto whole = co_await when_all(read_file(path), run_process(writer));
    EXPECT_EQ(std::get<0>(whole), std::string(300'000, '\0'));
    const auto cut = co_await when_all(error_of(read_file(path, 1000)), run_process(writer));
    EXPECT_EQ(std::get<0>(cut), "read " + path + ": File too large");
  };
  run(main());
}

// As with `program <pipe`, which opens /dev/stdin when the writer has finished.
TEST(OrdinaryFiles, ANamedPipeIsReadAfterItsWriterHasLeft) {
  const TemporaryDirectory directory;
  const std::string path = directory / "pipe";
  ASSERT_EQ(mkfifo(path.c_str(), 0600), 0);
  const int input = open(path.c_str(), O_RDONLY | O_NONBLOCK);
  std::ofstream(path) << "color=red";
  EXPECT_EQ(run(read_file("/dev/fd/" + std::to_string(input))), "color=red");
  close(input);
}

TEST(OrdinaryFiles, ADirectoryThatMayNotBeListedIsNoFile) {
  const TemporaryDirectory directory;
  std::filesystem::create_directory(directory / "closed");
  std::ofstream(directory / "secret") << "";
  chmod(directory.path().c_str(), 0711);
  chmod((directory / "closed").c_str(), 0111);
  chmod((directory / "secret").c_str(), 0);
  const auto open_both = [&] {
    if (geteuid() == 0 && setuid(65534) != 0) _exit(2);  // root may do everything
    const std::string closed = *run(error_of(File::open_below(directory.path(), "closed")));
    const std::string secret = *run(error_of(File::open_below(directory.path(), "secret")));
    _exit(closed.ends_with("No such file or directory") && secret.ends_with("denied") ? 0 : 1);
  };
  EXPECT_EXIT(open_both(), testing::ExitedWithCode(0), "");
  chmod((directory / "closed").c_str(), 0700);
}

Task<> append_in_turns(std::string path) {
  co_await replace_file(path, "a");
  File one = co_await File::open(path, OpenMode::append);
  File other = co_await File::open(path, OpenMode::append);
  co_await one.append("b");
  co_await other.append("c");
  File moved = std::move(one);
  co_await moved.append("d");
  std::string text = co_await read_file(path);
  EXPECT_EQ(text, "abcd");
  co_await other.truncate(0);  // as logrotate does
  co_await moved.append("e");
  text = co_await read_file(path);
  EXPECT_EQ(text, "e");
}

TEST(OrdinaryFiles, AreAppendedTo) {
  const TemporaryDirectory directory;
  run(append_in_turns(directory / "log"));
  in_simulation([] { return append_in_turns("/log"); });
}

TEST(OrdinaryFiles, AreReplacedThroughLinks) {
  const TemporaryDirectory directory;
  std::filesystem::create_directory(directory / "kept");
  std::filesystem::create_symlink("second", directory / "first");
  std::filesystem::create_symlink("kept/file", directory / "second");
  for (const char* content : {"made", "replaced"}) {
    run(replace_file(directory / "first", content));
    EXPECT_EQ(contents_of(directory / "kept/file"), content);
    EXPECT_TRUE(std::filesystem::is_symlink(directory / "first"));
    EXPECT_TRUE(std::filesystem::is_symlink(directory / "second"));
  }
  EXPECT_EQ(run(real_path(directory / "kept/../first")),
            std::filesystem::canonical(directory / "kept/file"));
  std::filesystem::create_symlink("circle", directory / "circle");
  EXPECT_THROW(run(replace_file(directory / "circle", "x")), Error);
}

TEST(OrdinaryFiles, MayHaveTheLongestName) {
  const TemporaryDirectory directory;
  const std::string path = directory / std::string(255, 'x');
  run(replace_file(path, "content"));
  EXPECT_EQ(contents_of(path), "content");
}

TEST(OrdinaryFiles, AnOpenDescriptorIsAppendedToButNotReplaced) {
  const TemporaryDirectory directory;
  const int log = open((directory / "log").c_str(), O_WRONLY | O_CREAT, 0600);
  EXPECT_THROW(run(replace_file("/dev/fd/" + std::to_string(log), "x")), Error);
  close(log);
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  const auto append = [&]() -> Task<> {
    File output = co_await File::open("/dev/fd/" + std::to_string(ends[1]), OpenMode::append);
    co_await output.append("line");
  };
  run(append());
  close(ends[1]);
  EXPECT_EQ(contents_of("/dev/fd/" + std::to_string(ends[0])), "line");
  close(ends[0]);
}

// Returns 0 if all is as expected, 77 if this user may not mount.
int replace_mounted_file(const TemporaryDirectory& directory) {
  const std::string map = "0 " + std::to_string(geteuid()) + " 1";
  const std::string group_map = "0 " + std::to_string(getegid()) + " 1";
  if (unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0) return 77;
  std::ofstream("/proc/self/setgroups") << "deny";
  std::ofstream("/proc/self/uid_map") << map;
  std::ofstream("/proc/self/gid_map") << group_map;
  const std::string outside = directory / "outside";
  const std::string inside = directory / "inside";
  if (mount(outside.c_str(), inside.c_str(), nullptr, MS_BIND, nullptr) != 0) return 77;
  const std::string why = *run(error_of(replace_file(inside, "new")));
  if (why.find("replace_or_overwrite_file()") == why.npos) return 1;
  if (contents_of(outside) != "the old content") return 2;
  run(replace_or_overwrite_file(inside, "new"));
  return 0;
}

TEST(OrdinaryFiles, AMountedOneIsOverwrittenOnlyOnRequest) {
  const TemporaryDirectory directory;
  std::ofstream(directory / "outside") << "the old content";
  std::ofstream(directory / "inside") << "";
  const pid_t child = fork();
  if (child == 0) _exit(replace_mounted_file(directory));
  int status = -1;
  waitpid(child, &status, 0);
  if (WIFEXITED(status) && WEXITSTATUS(status) == 77) GTEST_SKIP() << "this user may not mount";
  EXPECT_EQ(status, 0);
  EXPECT_EQ(contents_of(directory / "outside"), "new");
  EXPECT_EQ(run(list_directory(directory.path()))->size(), 2U);
}

Task<> expect_zero_bytes_refused(std::string folder) {
  const std::string key = folder + "/key";
  const std::string path = key + std::string("\0.txt", 5);
  co_await replace_file(key, "secret");
  const auto errors =
      co_await when_all(error_of(read_file(path)), error_of(remove_file(path)),
                        error_of(replace_file(path, "x")), error_of(rename_file(key, path + "2")),
                        error_of(remove_tree(path)), error_of(file_exists(path)));
  const auto expect_refused = [](const std::string& error) {
    EXPECT_TRUE(error.ends_with("(it contains a zero byte): Invalid argument")) << error;
  };
  std::apply([&](const auto&... error) { (expect_refused(error), ...); }, errors);
  const std::string kept = co_await read_file(key);
  EXPECT_EQ(kept, "secret");
  const ProcessOptions cat("cat", {path});
  const std::string error = co_await error_of(run_process(cat));
  EXPECT_EQ(error, "start \"cat\" (a zero byte in an argument): Invalid argument");
}

TEST(OrdinaryFiles, APathIsNotCutAtAZeroByte) {
  const TemporaryDirectory directory;
  run(expect_zero_bytes_refused(directory.path()));
  in_simulation([] { return expect_zero_bytes_refused("/tmp"); });
}

}  // namespace
}  // namespace coracle
