// Lets SQLite's files lose power: while it exists, it remembers what has been synced.
#pragma once

#include <sqlite3.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <sstream>
#include <string>

#include <coracle/runtime/random.h>

namespace coracle::app {

class SqlitePower {
 public:
  SqlitePower() {
    only = this;
    vfs_.zName = "power";
    vfs_.xOpen = open;
    vfs_.xDelete = [](sqlite3_vfs*, const char* path, int) {
      only->before_operation(path);
      only->synced_.erase(path);
      return only->real_->xDelete(only->real_, path, 0);
    };
    sqlite3_vfs_register(&vfs_, /*makeDflt=*/1);
  }
  SqlitePower(const SqlitePower&) = delete;
  SqlitePower& operator=(const SqlitePower&) = delete;
  ~SqlitePower() { sqlite3_vfs_unregister(&vfs_); }

  // Called before each write, sync and deletion.
  std::function<void(const std::string& path)> before_operation = [](const std::string&) {};

  // Decides what survives of each file: none of its unsynced changes, all, or some sectors.
  void lose_power(Random& random) {
    constexpr std::size_t kSector = 512;
    for (const auto& [path, synced] : synced_) {
      const std::uint64_t how = random.below(3);
      std::string& left = survivors_[path] = how == 0 ? synced : content_of(path);
      std::string old = synced;
      old.resize(left.size());
      for (std::size_t at = 0; how == 1 && at < left.size(); at += kSector) {
        if (random.below(16) == 0) left.replace(at, kSector, old, at, kSector);
      }
    }
  }

  // Leaves only that in the folder.
  //   Requires   that all connections are closed.
  void boot(const std::filesystem::path& folder) {
    std::filesystem::remove_all(folder);
    std::filesystem::create_directory(folder);
    for (const auto& [path, content] : survivors_) std::ofstream(path, std::ios::binary) << content;
    synced_ = std::exchange(survivors_, {});
  }

 private:
  struct Opened {
    std::string path;
    const sqlite3_io_methods* real;
    sqlite3_io_methods own;
  };

  static std::string content_of(const std::string& path) {
    std::ostringstream content;
    content << std::ifstream(path, std::ios::binary).rdbuf();
    return content.str();
  }

  static int open(sqlite3_vfs*, const char* path, sqlite3_file* file, int flags, int* got) {
    const int status = only->real_->xOpen(only->real_, path, file, flags, got);
    if (status != SQLITE_OK || path == nullptr) return status;
    only->synced_.try_emplace(path);
    Opened& opened = only->files_[file] = {path, file->pMethods, *file->pMethods};
    opened.own.xWrite = [](sqlite3_file* to, const void* data, int bytes, sqlite3_int64 offset) {
      only->before_operation(only->files_.at(to).path);
      return only->files_.at(to).real->xWrite(to, data, bytes, offset);
    };
    opened.own.xSync = [](sqlite3_file* which, int) {
      const std::string& name = only->files_.at(which).path;
      only->before_operation(name);
      only->synced_[name] = content_of(name);
      return SQLITE_OK;
    };
    file->pMethods = &opened.own;
    return SQLITE_OK;
  }

  static inline SqlitePower* only = nullptr;
  sqlite3_vfs* real_ = sqlite3_vfs_find(nullptr);
  sqlite3_vfs vfs_ = *real_;
  std::map<sqlite3_file*, Opened> files_;
  std::map<std::string, std::string> synced_;
  std::map<std::string, std::string> survivors_;
};

}  // namespace coracle::app
