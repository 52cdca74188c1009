// A state machine that keeps its state in a database: an image is a copy of the database file, and
// a restart continues from the last one.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/disk_storage.h>
#include <coracle/raft/node.h>
#include <coracle/raft/node/internals.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/task_group.h>
#include "tests/raft/disk/with_directory.h"
#include "tests/raft/node/scripted_transport.h"
#include "tests/raft/state/server.h"

namespace coracle::raft {
namespace {

class Database {
 public:
  explicit Database(const std::string& path) {
    const int status = sqlite3_open(path.c_str(), &database_);
    if (status != SQLITE_OK) throw std::runtime_error("cannot open " + path);
  }
  Database(Database&& other) noexcept : database_(std::exchange(other.database_, nullptr)) {}
  Database& operator=(Database&& other) noexcept {
    std::swap(database_, other.database_);
    return *this;
  }
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;
  ~Database() { sqlite3_close(database_); }

  void execute(const std::string& statement) {
    char* why = nullptr;
    if (sqlite3_exec(database_, statement.c_str(), nullptr, nullptr, &why) == SQLITE_OK) return;
    const std::string text = why == nullptr ? "unknown" : why;
    sqlite3_free(why);
    throw std::runtime_error(statement + ": " + text);
  }
  int number(const std::string& query) {
    int result = 0;
    const auto take = [](void* into, int, char** columns, char**) {
      *static_cast<int*>(into) = columns[0] == nullptr ? 0 : std::stoi(columns[0]);
      return 0;
    };
    EXPECT_EQ(sqlite3_exec(database_, query.c_str(), take, &result, nullptr), SQLITE_OK);
    return result;
  }

 private:
  sqlite3* database_ = nullptr;
};

// Writes a file as records of 64 KiB, and deletes it in the end.
class FileImage final : public StateImage {
 public:
  explicit FileImage(std::string path) : path_(std::move(path)) {}
  FileImage(const FileImage&) = delete;
  FileImage& operator=(const FileImage&) = delete;
  ~FileImage() override { std::filesystem::remove(path_); }

  Task<> write(SnapshotWriter& out) override {
    File file = co_await File::open(path_, OpenMode::read);
    std::vector<std::byte> piece(std::size_t{64} << 10);
    for (std::uint64_t offset = 0;;) {
      const std::size_t read = co_await file.read_at(piece, offset);
      if (read == 0) co_return;
      piece.resize(read);
      co_await out.write(piece);
      offset += read;
    }
  }

 private:
  std::string path_;
};

// Each command is a number, which is added to a table. The database of an earlier run is discarded:
// the snapshot and the log are the truth.
class Numbers final : public StateMachine {
 public:
  explicit Numbers(std::string path) : path_(std::move(path)), database_(fresh(path_)) {}

  Task<std::vector<SharedBytes>> apply(std::span<const Command> commands) override {
    database_.execute("BEGIN");
    for (const Command& command : commands) {
      database_.execute("INSERT INTO numbers VALUES (" +
                        std::string(SharedBytes(command.data).text()) + ")");
    }
    database_.execute("COMMIT");
    applied += commands.size();
    co_return std::vector<SharedBytes>(commands.size());
  }

  Task<std::unique_ptr<StateImage>> image() override {
    const std::string copy = path_ + ".image-" + std::to_string(++images);
    co_await run_blocking([&] { database_.execute("VACUUM INTO '" + copy + "'"); });
    co_return std::make_unique<FileImage>(copy);
  }

  Task<> restore(SnapshotReader& in) override {
    const std::string path = path_ + ".restored";
    File file = co_await File::open(path, OpenMode::replace);
    std::uint64_t offset = 0;
    while (const auto piece = co_await in.read<std::vector<std::byte>>()) {
      co_await file.write_at(*piece, offset);
      offset += piece->size();
    }
    std::filesystem::rename(path, path_);
    database_ = Database(path_);
  }

  int sum() { return database_.number("SELECT SUM(number) FROM numbers"); }

  std::size_t applied = 0;
  int images = 0;

 private:
  static Database fresh(const std::string& path) {
    std::filesystem::remove(path);
    Database database(path);
    database.execute("PRAGMA synchronous = OFF");  // nothing here must survive a crash
    database.execute("CREATE TABLE numbers (number INTEGER)");
    return database;
  }

  std::string path_;
  Database database_;
};

// A single server is elected at once.
Options with_snapshots() {
  Options options;
  options.snapshot_log_bytes = 2000;
  return options;
}

Task<> run_node(Node& node) { co_await node.run(); }

// Runs a cluster of one server, and awaits `body(node, machine)`.
template <class Body>
Task<> with_numbers(std::string directory, Body& body) {
  const Membership members = members_of({1});
  DiskStorage storage = co_await DiskStorage::open_founded(directory + "/1", 1, members);
  ScriptedTransport transport;
  Numbers machine(directory + "/numbers.db");
  Node node(storage, {}, transport, machine, with_snapshots());
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("node", run_node, std::ref(node));
    while (NodeInternals::of(node).role() != Role::leader)
      co_await sleep_for(std::chrono::milliseconds(1));
    co_await body(node, machine);
    group.cancel();
  });
}

TEST(SqliteMachine, ContinuesFromItsLastImage) {
  run_with_directory([](std::string directory) -> Task<> {
    auto write = [](Node& node, Numbers& machine) -> Task<> {
      for (int i = 1; i <= 300; ++i) co_await node.propose(SharedBytes(std::to_string(i)));
      EXPECT_EQ(machine.sum(), 300 * 301 / 2);
      EXPECT_GT(machine.images, 1);
    };
    co_await with_numbers(directory, write);
    auto read = [](Node& node, Numbers& machine) -> Task<> {
      co_await node.read_barrier();
      EXPECT_EQ(machine.sum(), 300 * 301 / 2);
      EXPECT_LT(machine.applied, 200U) << "the others are in the snapshot";
    };
    co_await with_numbers(directory, read);
  });
}

}  // namespace
}  // namespace coracle::raft
