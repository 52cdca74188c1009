// Counts visits in Redis: redis_visits HOST PORT NAME... Adds one for each name, all at once.
#include <iostream>

#include <coracle/net/redis.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/standard_output.h>

using namespace coracle;

Task<> count_visit(net::Redis& redis, std::string name) {
  const net::RedisReply visits = co_await redis.command("HINCRBY", "visits", name, 1);
  std::cout << name << " " << visits.as_integer().value() << "\n";
}

Task<> count_visits(std::string host, int port, std::string password,
                    std::vector<std::string> names) {
  net::Redis redis(host, static_cast<std::uint16_t>(port), password);
  std::vector<Task<>> visits;
  for (const std::string& name : names) visits.push_back(count_visit(redis, name));
  co_await when_all(std::move(visits));
}

int main(int argc, char** argv) try {
  Flags flags("Counts a visit for each name, and prints how many there were.");
  std::string host;
  int port = 6379;
  std::string password;
  std::vector<std::string> names;
  flags.add("host", host, "Where Redis is").required();
  flags.add("port", port, "Its port").between(1, 65535).required();
  flags.add("names", names, "Who visits").required();
  flags.add("--password", password, "The password of the server").environment("REDIS_PASSWORD");
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  run_to_end(count_visits(host, port, password, names));
  return finish_output(0);
} catch (const Error& error) {
  std::cerr << "redis_visits: " << error.what() << '\n';
  return 1;
}
