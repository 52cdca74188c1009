// Owners of SQLite's handles, for the examples. All calls block, and throw std::runtime_error.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

namespace coracle::app {

// For one thread at a time, together with its Rows.
class Sqlite {
  using Statement = std::shared_ptr<sqlite3_stmt>;

 public:
  class Rows {
   public:
    // Returns    whether there is another row.
    bool next() {
      const int status = sqlite3_step(statement_.get());
      if (status != SQLITE_ROW && status != SQLITE_DONE) fail(sqlite3_db_handle(statement_.get()));
      return status == SQLITE_ROW;
    }
    [[nodiscard]] std::int64_t number(int column) const {
      return sqlite3_column_int64(statement_.get(), column);
    }
    // Valid until next().
    [[nodiscard]] std::string_view bytes(int column) const {
      const void* const data = sqlite3_column_blob(statement_.get(), column);
      const int size = sqlite3_column_bytes(statement_.get(), column);
      return {static_cast<const char*>(data), static_cast<std::size_t>(size)};
    }

   private:
    friend class Sqlite;
    explicit Rows(const Statement& prepared) : statement_(prepared.get(), Rewind{prepared}) {}

    // A statement that is not reset would keep its transaction open.
    struct Rewind {
      void operator()(sqlite3_stmt* statement) const {
        sqlite3_reset(statement);
        sqlite3_clear_bindings(statement);
      }
      Statement owner;
    };
    std::unique_ptr<sqlite3_stmt, Rewind> statement_;
  };

  explicit Sqlite(const std::string& path) {
    sqlite3* opened = nullptr;
    constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    const int status = sqlite3_open_v2(path.c_str(), &opened, kFlags, nullptr);
    database_.reset(opened);
    if (status != SQLITE_OK) fail(opened);
    sqlite3_busy_timeout(opened, 10'000);
  }

  // Each `?` stands for the next value: a number, or bytes. The same SQL is compiled only once.
  template <class... Value>
  [[nodiscard]] Rows query(std::string_view sql, const Value&... values) {
    Rows rows(prepare(sql));
    [[maybe_unused]] int place = 0;
    if (((bind(rows.statement_.get(), ++place, values) != SQLITE_OK) || ...)) fail(database_.get());
    return rows;
  }

  // Returns    the first number of the last row; 0 if there is no row.
  template <class... Value>
  std::int64_t run(std::string_view sql, const Value&... values) {
    std::int64_t number = 0;
    for (Rows rows = query(sql, values...); rows.next();) number = rows.number(0);
    return number;
  }

  // Begins a transaction, unless one is open.
  void begin() {
    if (sqlite3_get_autocommit(database_.get()) != 0) run("BEGIN IMMEDIATE");
  }

  // Returns    another connection, which goes on seeing what is committed now. A temporary database
  //            can have no second connection, so it is copied.
  //   Requires   journal_mode = WAL; no open transaction.
  [[nodiscard]] std::shared_ptr<Sqlite> view() {
    const std::string path = sqlite3_db_filename(database_.get(), "main");
    auto other = std::make_shared<Sqlite>(path);
    if (path.empty()) {
      sqlite3* const target = other->database_.get();
      sqlite3_backup* const copy = sqlite3_backup_init(target, "main", database_.get(), "main");
      const bool is_copied = copy != nullptr && sqlite3_backup_step(copy, -1) == SQLITE_DONE;
      if (sqlite3_backup_finish(copy) != SQLITE_OK || !is_copied) fail(target);
    }
    other->run("BEGIN");
    other->run("SELECT count(*) FROM sqlite_schema");  // the first read fixes the moment
    return other;
  }

 private:
  // A statement whose Rows still exist is not used again.
  Statement prepare(std::string_view sql) {
    constexpr std::size_t kPreparedMax = 256;  // for programs that put values into their SQL
    const auto known = prepared_.find(sql);
    if (known != prepared_.end() && known->second.use_count() == 1) return known->second;
    sqlite3_stmt* statement = nullptr;
    if (sqlite3_prepare_v2(database_.get(), sql.data(), static_cast<int>(sql.size()), &statement,
                           nullptr) != SQLITE_OK)
      fail(database_.get());
    Statement owner(statement, sqlite3_finalize);
    if (sqlite3_stmt_isexplain(statement) != 0) return owner;  // it would miss a new schema
    if (prepared_.size() >= kPreparedMax) prepared_.clear();
    return prepared_[std::string(sql)] = owner;
  }

  static int bind(sqlite3_stmt* statement, int place, std::int64_t value) {
    return sqlite3_bind_int64(statement, place, value);
  }
  static int bind(sqlite3_stmt* statement, int place, std::string_view value) {
    const char* const data = value.empty() ? "" : value.data();  // a null pointer would be NULL
    return sqlite3_bind_blob64(statement, place, data, value.size(), SQLITE_TRANSIENT);
  }
  [[noreturn]] static void fail(sqlite3* database) {
    throw std::runtime_error(std::string("SQLite: ") + sqlite3_errmsg(database));
  }

  std::unique_ptr<sqlite3, int (*)(sqlite3*)> database_{nullptr, sqlite3_close_v2};
  std::map<std::string, Statement, std::less<>> prepared_;  // by their SQL
};

}  // namespace coracle::app
