// A user's program with both clients of databases. It needs no server.
#include <iostream>

#include <coracle/net/postgres.h>
#include <coracle/net/redis.h>
#include <coracle/runtime/run.h>

using coracle::net::PostgresPool;
using coracle::net::Redis;

namespace {

template <class T>
coracle::Task<> print_error(coracle::Task<T> task) {
  try {
    co_await std::move(task);
  } catch (const coracle::Error& error) {
    std::cout << error.what() << "\n";
  }
}

coracle::Task<> use_both() {
  PostgresPool database("hots=x");
  co_await print_error(database.query("select $1", 1));
  Redis redis("127.0.0.1", 1);
  co_await print_error(redis.command("SUBSCRIBE", "news"));
}

}  // namespace

int main() { coracle::run(use_both()); }
