// One round of a comparison within the library. Prints two CPU times in microseconds.
//
//   features_library records|numbers|text COUNT    decodes a value from JSON, and from MessagePack
//   features_library portal COUNT                  one round trip by Portal::call(), and by
//   eventfds
#include <sched.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <string>
#include <thread>
#include <vector>

#include <coracle/net/json.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/portal.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/run_blocking.h>

namespace {

using namespace coracle;

struct Order {
  std::string id;
  std::string customer;
  std::uint64_t cents = 0;
  bool is_paid = false;
  std::vector<std::string> items;
  std::optional<std::string> note;
  bool operator==(const Order&) const = default;
};
CORACLE_FIELDS(Order, id, customer, cents, is_paid, items, note)

double cpu_us_of(const auto& work, std::size_t times) {
  const std::clock_t began = std::clock();
  work();
  return 1e6 * static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC /
         static_cast<double>(times);
}

template <class T>
void compare_decoders(const T& value) {
  const std::string text = net::print_json(value);
  std::vector<std::byte> packed;
  net::Packer out(packed);
  net::pack_value(out, value);
  CORACLE_CHECK(net::parse_json<T>(text) == value, "the JSON must be read back");
  const std::size_t times = std::max<std::size_t>(10'000'000 / text.size(), 3);
  const auto from_json = [&] {
    for (std::size_t i = 0; i < times; ++i) static_cast<void>(net::parse_json<T>(text));
  };
  const auto from_packed = [&] {
    for (std::size_t i = 0; i < times; ++i) {
      net::Unpacker in(packed);
      T read;
      CORACLE_CHECK(net::unpack_value(in, read), "the MessagePack must be read back");
    }
  };
  const double json = cpu_us_of(from_json, times);
  std::printf("%f %f\n", json, cpu_us_of(from_packed, times));
}

std::vector<Order> orders(std::size_t count) {
  Random random(1);
  std::vector<Order> all;
  while (all.size() < count) {
    Order& order = all.emplace_back();
    order.id = "order-" + std::to_string(random.next());
    order.customer = "Zoë " + std::string(random.below(30), 'x');
    order.cents = random.below(1'000'000);
    order.is_paid = random.below(2) == 0;
    order.items.assign(random.below(4), "a \"large\" cup of coffee");
  }
  return all;
}

Task<> call_often(Portal portal, std::size_t calls) {
  for (std::size_t i = 0; i < calls; ++i) co_await portal.call([] { return 1; });
}

Task<> answer_calls(std::size_t calls) {
  co_await with_portal([&](Portal portal) -> Task<> {
    co_await run_blocking([&] { std::thread([&] { run(call_often(portal, calls)); }).join(); });
  });
}

void pass_by_eventfds(std::size_t times) {
  const int there = eventfd(0, 0);
  const int back = eventfd(0, 0);
  std::thread other([&] {
    for (eventfd_t i = 0, value = 0; i < times; ++i) {
      eventfd_read(there, &value);
      eventfd_write(back, 1);
    }
  });
  for (eventfd_t i = 0, value = 0; i < times; ++i) {
    eventfd_write(there, 1);
    eventfd_read(back, &value);
  }
  other.join();
  close(there);
  close(back);
}

void compare_round_trips(std::size_t times) {
  cpu_set_t one_core{};
  CPU_SET(static_cast<std::size_t>(sched_getcpu()), &one_core);
  sched_setaffinity(0, sizeof(one_core), &one_core);
  const double portal = cpu_us_of([&] { run(answer_calls(times)); }, times);
  std::printf("%f %f\n", portal, cpu_us_of([&] { pass_by_eventfds(times); }, times));
}

}  // namespace

int main(int argc, char** argv) {
  const std::string what = argc == 3 ? argv[1] : "";
  const std::size_t count = argc == 3 ? std::stoul(argv[2]) : 0;
  if (what == "records") {
    compare_decoders(orders(count));
  } else if (what == "text") {
    compare_decoders(std::string(count, 'x'));
  } else if (what == "numbers") {
    Random random(1);
    std::vector<double> numbers(count);
    for (double& number : numbers) number = static_cast<double>(random.below(1'000'000)) / 1000;
    compare_decoders(numbers);
  } else if (what == "portal") {
    compare_round_trips(count);
  } else {
    std::fputs("usage: features_library records|numbers|text|portal COUNT\n", stderr);
    return 2;
  }
}
