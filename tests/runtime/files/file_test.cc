// Files and directories on the real disk.
#include <coracle/runtime/file.h>

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include <coracle/runtime/directory_lock.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run.h>
#include "tests/runtime/failures.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

std::span<const std::byte> bytes_of(std::string_view text) {
  return std::as_bytes(std::span(text));
}

// Reads `count` bytes at `offset`, or fewer at the end of the file.
Task<std::string> read_text(File& file, std::size_t count, std::uint64_t offset) {
  std::string text(count, '?');
  text.resize(co_await file.read_at(std::as_writable_bytes(std::span(text)), offset));
  co_return text;
}

TEST(File, ReadsWhatWasWritten) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    File file = co_await File::open(path, OpenMode::create_new);
    co_await file.write_at(bytes_of("hello"), 0);
    co_await file.write_at(bytes_of("world"), 6);
    co_await file.datasync();
    EXPECT_EQ(co_await file.size(), 11U);
    const std::string whole = co_await read_text(file, 100, 0);
    EXPECT_EQ(whole, std::string("hello\0world", 11));
    const std::string part = co_await read_text(file, 3, 7);
    EXPECT_EQ(part, "orl");
    const std::string behind = co_await read_text(file, 3, 11);
    EXPECT_EQ(behind, "");
  }(directory / "file"));
  EXPECT_EQ(contents_of(directory / "file"), std::string("hello\0world", 11));
}

TEST(File, IsReadAndReplacedAsAWhole) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    co_await replace_file(path + ".new", "of the user");
    for (const std::size_t size : {0U, 1U, 64U << 10U, 300'000U}) {
      const std::string content(size, 'x');
      co_await replace_file(path, content);
      EXPECT_TRUE(co_await read_file(path) == content) << size;
    }
    const std::string other = co_await read_file(path + ".new");
    EXPECT_EQ(other, "of the user");
    const std::vector<std::string> names = co_await list_directory(parent_directory(path));
    EXPECT_EQ(names.size(), 2U) << "no draft is left";
    EXPECT_TRUE(co_await read_file(path, 300'000) == std::string(300'000, 'x'));
    const std::string said = co_await error_of(read_file(path, 299'999));
    EXPECT_EQ(said, "read " + path + ": File too large");
    const std::string status = co_await read_file("/proc/self/status");  // its size is said to be 0
    EXPECT_TRUE(status.starts_with("Name:")) << status;
  }(directory / "file"));
}

TEST(File, OfTheCurrentDirectoryIsReplacedToo) {
  const TemporaryDirectory directory;
  std::filesystem::current_path(directory.path());
  run([]() -> Task<> { co_await replace_file("file", "content"); }());
  std::filesystem::current_path("/");
  EXPECT_EQ(contents_of(directory / "file"), "content");
}

TEST(File, HasAParentDirectory) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"data/log", "data"}, {"data/log/", "data"}, {"a//b", "a"},
      {"log", "."},         {"log/", "."},         {"", "."},
      {"/log", "/"},        {"//log", "/"},        {"/", "/"},
      {"//", "/"},          {"/a/b", "/a"},        {"../a", ".."}};
  for (const auto& [path, parent] : cases) EXPECT_EQ(parent_directory(path), parent) << path;
}

TEST(File, IsCutAndFilledUp) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    File file = co_await File::open(path, OpenMode::create);
    co_await file.write_at(bytes_of("hello"), 0);
    co_await file.truncate(2);
    EXPECT_EQ(co_await file.size(), 2U);
    co_await file.truncate(4);
    const std::string text = co_await read_text(file, 100, 0);
    EXPECT_EQ(text, std::string("he\0\0", 4));
  }(directory / "file"));
}

TEST(File, AllocatesWithoutLosingWhatWasWritten) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    File file = co_await File::open(path, OpenMode::create);
    co_await file.write_at(bytes_of("hello"), 0);
    co_await file.allocate(0, 8);
    EXPECT_EQ(co_await file.size(), 8U);
    co_await file.allocate(0, 4);
    EXPECT_EQ(co_await file.size(), 8U);
    const std::string text = co_await read_text(file, 100, 0);
    EXPECT_EQ(text, std::string("hello\0\0\0", 8));
  }(directory / "file"));
}

// The system call waits for somebody to open the other end.
TEST(File, RefusesANamedPipeAtOnce) {
  const TemporaryDirectory directory;
  ASSERT_EQ(::mkfifo((directory / "pipe").c_str(), 0600), 0);
  run([](std::string path) -> Task<> {
    for (const OpenMode mode : {OpenMode::read, OpenMode::update}) {
      const std::string said = co_await error_of(File::open(path, mode));
      EXPECT_EQ(said, "open " + path + ": Operation not supported");
    }
  }(directory / "pipe"));
}

TEST(File, OpensAsItsModeSays) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    {
      File file = co_await File::open(path, OpenMode::create);
      co_await file.write_at(bytes_of("hello"), 0);
    }
    {
      File file = co_await File::open(path, OpenMode::update);
      co_await file.write_at(bytes_of("J"), 0);
    }
    {
      File file = co_await File::open(path, OpenMode::read);
      const std::string text = co_await read_text(file, 100, 0);
      EXPECT_EQ(text, "Jello");
    }
    File file = co_await File::open(path, OpenMode::replace);
    EXPECT_EQ(co_await file.size(), 0U);
  }(directory / "file"));
}

TEST(File, SaysWhatFailedAndOnWhat) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    const std::string missing = co_await error_of(File::open(path, OpenMode::update));
    EXPECT_EQ(missing, "open " + path + ": No such file or directory");
    File file = co_await File::open(path, OpenMode::create_new);
    const std::string exists = co_await error_of(File::open(path, OpenMode::create_new));
    EXPECT_EQ(exists, "open " + path + ": File exists");
    File read_only = co_await File::open(path, OpenMode::read);
    const std::string refused = co_await error_of(read_only.write_at(bytes_of("x"), 0));
    EXPECT_EQ(refused, "write " + path + ": Bad file descriptor");
    File full = co_await File::open("/dev/full", OpenMode::update);
    const std::string no_space = co_await error_of(full.write_at(bytes_of("x"), 0));
    EXPECT_EQ(no_space, "write /dev/full: No space left on device");
    const std::string neither = co_await error_of(full.write_durably_at(bytes_of("x"), 0));
    EXPECT_EQ(neither, no_space);
    File null = co_await File::open("/dev/null", OpenMode::update);
    const std::string not_synced = co_await error_of(null.write_durably_at(bytes_of("x"), 0));
    EXPECT_EQ(not_synced, "datasync /dev/null: Invalid argument");
    const std::string rename = co_await error_of(rename_file(path + "-no", path + "-to"));
    EXPECT_EQ(rename, "rename " + path + "-no to " + path + "-to: No such file or directory");
    const std::string list = co_await error_of(list_directory(path));
    EXPECT_EQ(list, "list directory " + path + ": Not a directory");
    const std::string sync = co_await error_of(sync_directory(path + "-no"));
    EXPECT_EQ(sync, "sync directory " + path + "-no: No such file or directory");
    const std::string make = co_await error_of(make_directory(path + "/below"));
    EXPECT_EQ(make, "make directory " + path + "/below: Not a directory");
    const std::string remove = co_await error_of(remove_file(path + "/below"));
    EXPECT_EQ(remove, "remove " + path + "/below: Not a directory");
  }(directory / "file"));
}

std::filesystem::perms permissions_of(const std::string& path) {
  return std::filesystem::status(path).permissions();
}

TEST(File, WhatIsMadeIsForThisUserOnly) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    co_await make_directory(path + "/a/b");
    co_await File::open(path + "/a/b/file", OpenMode::create);
    co_await DirectoryLock::acquire(path + "/a/b");
  }(directory.path()));
  using std::filesystem::perms;
  EXPECT_EQ(permissions_of(directory / "a"), perms::owner_all);
  EXPECT_EQ(permissions_of(directory / "a/b"), perms::owner_all);
  EXPECT_EQ(permissions_of(directory / "a/b/file"), perms::owner_read | perms::owner_write);
  EXPECT_EQ(permissions_of(directory / "a/b/LOCK"), perms::owner_read | perms::owner_write);
}

TEST(File, MovesAndClosesOnce) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    File first = co_await File::open(path, OpenMode::create);
    File second = std::move(first);
    co_await second.write_at(bytes_of("hello"), 0);
    first = co_await File::open(path, OpenMode::read);
    second = std::move(first);
    const std::string text = co_await read_text(second, 100, 0);
    EXPECT_EQ(text, "hello");
    EXPECT_EQ(second.path(), path);
  }(directory / "file"));
}

// Linux cannot sync /proc, just as it cannot sync directories on CIFS.
TEST(File, TellsHowFullItsFileSystemIs) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    const std::uint64_t percent = co_await disk_use(path);
    EXPECT_LE(percent, 100U);
  }(directory.path()));
}

TEST(Directory, ThatCannotBeSyncedIsLoggedOnce) {
  std::vector<std::string> lines;
  RunOptions options;
  options.log_sink = [&lines](std::string_view line) { lines.emplace_back(line); };
  run(
      []() -> Task<> {
        co_await sync_directory("/proc");
        co_await sync_directory("/proc");
      }(),
      options);
  ASSERT_EQ(lines.size(), 1U);
  EXPECT_NE(lines[0].find("warning task=main directory_not_synced path=\"/proc\""),
            std::string::npos)
      << lines[0];
}

TEST(Directory, IsMadeListedAndRemoved) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    EXPECT_TRUE(co_await make_directory(path + "/a/b"));
    EXPECT_FALSE(co_await make_directory(path + "/a/b"));
    EXPECT_TRUE(co_await file_exists(path + "/a"));
    co_await File::open(path + "/a/z", OpenMode::create);
    co_await File::open(path + "/a/c", OpenMode::create);
    const std::vector<std::string> names = co_await list_directory(path + "/a");
    EXPECT_EQ(names, (std::vector<std::string>{"b", "c", "z"}));
    co_await sync_directory(path + "/a");
    EXPECT_EQ(co_await remove_tree(path + "/a"), 4U);
    EXPECT_EQ(co_await remove_tree(path + "/a"), 0U);
    EXPECT_FALSE(co_await file_exists(path + "/a"));
  }(directory.path()));
}

TEST(Directory, FilesAreRenamedAndRemoved) {
  const TemporaryDirectory directory;
  run([](std::string path) -> Task<> {
    {
      File file = co_await File::open(path + "/new", OpenMode::create);
      co_await file.write_at(bytes_of("new"), 0);
      co_await File::open(path + "/old", OpenMode::create);
    }
    co_await rename_file(path + "/new", path + "/old");
    EXPECT_EQ(contents_of(path + "/old"), "new");
    EXPECT_FALSE(co_await file_exists(path + "/new"));
    EXPECT_TRUE(co_await remove_file(path + "/old"));
    EXPECT_FALSE(co_await remove_file(path + "/old"));
  }(directory.path()));
}

TEST(Directory, TemporaryOnesAreNewAndPrivate) {
  run([]() -> Task<> {
    const std::string first = co_await make_temporary_directory("coracle-test-");
    const std::string second = co_await make_temporary_directory("coracle-test-");
    EXPECT_NE(first, second);
    EXPECT_NE(first.find("/coracle-test-"), std::string::npos);
    const auto permissions = std::filesystem::status(first).permissions();
    EXPECT_EQ(permissions, std::filesystem::perms::owner_all);
    EXPECT_EQ(co_await remove_tree(first), 1U);
    EXPECT_EQ(co_await remove_tree(second), 1U);
  }());
}

// `latest` often is a link; and a pipe or a device must survive that somebody names it.
TEST(File, ToReplaceIsWhereALinkLeads) {
  const TemporaryDirectory directory;
  const std::filesystem::path at = std::filesystem::canonical(directory.path());
  run([](std::string path) -> Task<> {
    co_await replace_file(path + "/monday", "data");
    std::filesystem::create_symlink("monday", path + "/latest");
    EXPECT_EQ(co_await file_to_replace(path + "/latest"), path + "/monday");
    EXPECT_EQ(co_await file_to_replace(path + "/monday"), path + "/monday");
    EXPECT_EQ(co_await file_to_replace(path + "/new"), path + "/new");
    std::string failure;
    try {
      co_await file_to_replace(path);
    } catch (const Error& error) {
      failure = error.what();
    }
    EXPECT_NE(failure.find("it is not a regular file"), std::string::npos) << failure;
  }(at.string()));
}

// The simulated disk has no links.
TEST(File, FollowsNoLinkBelowADirectory) {
  const TemporaryDirectory directory;
  const std::string site = directory.path() + "/site";
  run([&]() -> Task<> {
    co_await make_directory(site + "/a");
    co_await replace_file(directory.path() + "/secret", "secret");
    co_await replace_file(site + "/a/file", "text");
    std::filesystem::create_symlink("../secret", site + "/out");
    std::filesystem::create_symlink(directory.path() + "/secret", site + "/absolute");
    std::filesystem::create_directory_symlink("..", site + "/up");
    std::filesystem::create_directory_symlink("a", site + "/inside");
    std::filesystem::create_directory_symlink("site", directory.path() + "/link_to_site");
    for (const char* path : {"out", "absolute", "up/secret", "inside/file"}) {
      std::error_code code;
      try {
        co_await File::open_below(site, path);
      } catch (const Error& error) {
        code = error.code();
      }
      EXPECT_EQ(code, std::errc::no_such_file_or_directory) << path;
    }
    co_await File::open_below(directory.path() + "/link_to_site", "a/file");
  }());
}

}  // namespace
}  // namespace coracle
