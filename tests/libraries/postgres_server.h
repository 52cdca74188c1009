// The PostgreSQL server that run.py has started.
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include <coracle/net/postgres.h>
#include <coracle/runtime/retry.h>
#include <coracle/runtime/run.h>

namespace coracle::net {

using namespace std::chrono_literals;

inline std::string from_environment(const char* name) {
  const char* value = std::getenv(name);
  if (value == nullptr) ADD_FAILURE() << name << " is not set: start this with run.py";
  return value == nullptr ? "" : value;
}

inline std::string options(const std::string& host = "localhost",
                           const std::string& password = "") {
  return "host=" + host + " port=" + from_environment("POSTGRES_PORT") +
         " user=tester dbname=postgres password='" +
         (password.empty() ? from_environment("SERVER_PASSWORD") : password) + "'";
}

// Waits until the server has started.
inline Task<> wait_for_server() {
  const auto ask = []() -> Task<> {
    PostgresConnection database(options());
    co_await database.query("select 1");
  };
  co_await retry(1000, 50ms, ask);
}

class PostgresTest : public testing::Test {
 protected:
  static void SetUpTestSuite() { run(wait_for_server()); }
};

// Returns the only value of a result.
inline std::string only_value(const PostgresResult& result) {
  EXPECT_EQ(result.rows(), 1);
  return result.rows() == 1 ? std::string(result.at(0, 0).value_or("NULL")) : "";
}

template <class... Values>
Task<std::string> ask_postgres(PostgresConnection& database, std::string sql,
                               const Values&... values) {
  const PostgresResult result = co_await database.query(std::move(sql), values...);
  co_return only_value(result);
}

inline Task<std::string> pid_of(PostgresConnection& database) {
  return ask_postgres(database, "select pg_backend_pid()");
}

}  // namespace coracle::net
