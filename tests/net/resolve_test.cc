// Lookups. The system's own getaddrinfo handles real names. This test handles names under `.test`,
// so that lookups can fail or take time without a network.
#include <coracle/net/resolve.h>

#include <dlfcn.h>
#include <gtest/gtest.h>
#include <malloc.h>
#include <netdb.h>
#include <sys/wait.h>
#include <unistd.h>

#include <condition_variable>
#include <mutex>
#include <thread>

#include <coracle/net/host_port.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task_group.h>
#include <coracle/runtime/timeout.h>
#include "tests/net/tcp_pair.h"
#include "tests/runtime/forked.h"

namespace {

// Lookups of slow.test wait for this gate.
class Gate {
 public:
  void wait() {
    std::unique_lock lock(mutex_);
    ++waiting_;
    ++entered_;
    opened_.wait(lock, [this] { return open_; });
    --waiting_;
  }
  void open() {
    const std::lock_guard lock(mutex_);
    open_ = true;
    opened_.notify_all();
  }
  void close() {
    const std::lock_guard lock(mutex_);
    open_ = false;
  }
  // How many lookups have reached the gate so far.
  int entered() {
    const std::lock_guard lock(mutex_);
    return entered_;
  }
  int waiting() {
    const std::lock_guard lock(mutex_);
    return waiting_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable opened_;
  bool open_ = false;
  int waiting_ = 0;
  int entered_ = 0;
};
Gate gate;

int look_up_really(const char* node, const addrinfo* hints, addrinfo** result) {
  using Function = int (*)(const char*, const char*, const addrinfo*, addrinfo**);
  static const auto real = reinterpret_cast<Function>(dlsym(RTLD_NEXT, "getaddrinfo"));
  return real(node, nullptr, hints, result);
}

// Two addresses, the first one twice.
int look_up_two(const addrinfo* hints, addrinfo** result) {
  addrinfo** end = result;
  for (const char* literal : {"10.0.0.2", "10.0.0.1", "10.0.0.2"}) {
    const int code = look_up_really(literal, hints, end);
    if (code != 0) return code;
    end = &(*end)->ai_next;
  }
  return 0;
}

}  // namespace

// Replaces the function of the C library in this whole program.
extern "C" int getaddrinfo(const char* node, const char* /*service*/, const addrinfo* hints,
                           addrinfo** result) {
  const std::string_view name(node);
  if (name == "unknown.test") return EAI_NONAME;
  if (name == "empty.test") return EAI_NODATA;
  if (name == "silent.test") return EAI_AGAIN;
  if (name == "broken.test") return EAI_FAIL;
  if (name == "two.test") return look_up_two(hints, result);
  if (name.starts_with("slow")) {
    gate.wait();
    return look_up_really("10.0.0.9", hints, result);
  }
  return look_up_really(node, hints, result);
}

namespace coracle::net {
namespace {

Task<std::string> resolved(ResolveOperation operation) {
  std::string text;
  try {
    const std::vector<Address> addresses = co_await std::move(operation);
    for (const Address& address : addresses) text += address.to_string() + " ";
  } catch (const Error& error) {
    text = error.what();
  }
  co_return text;
}

// The result or the error of resolve(host, 80).
std::string resolve_now(std::string host) {
  std::string text;
  in_loop([&]() -> Task<> { text = co_await resolved(resolve(host, 80)); });
  return text;
}

TEST(Resolve, TakesALiteralAsItIs) {
  EXPECT_EQ(resolve_now("127.0.0.1"), "127.0.0.1:80 ");
  EXPECT_EQ(resolve_now("::1"), "[::1]:80 ");
  EXPECT_EQ(resolve_now("fe80::1%5"), "[fe80::1%5]:80 ");
}

TEST(Resolve, NeedsNoBackEndForALiteral) {
  in_loop([]() -> Task<> {
    const std::string text = co_await resolved(resolve("10.0.0.1", 1));
    EXPECT_EQ(text, "10.0.0.1:1 ");
    EXPECT_EQ(Loop::current().extension(), nullptr);
  });
}

TEST(Resolve, KnowsLocalhost) {
  const std::string text = resolve_now("localhost");
  EXPECT_NE(text.find("127.0.0.1:80 "), text.npos) << text;
}

TEST(Resolve, GivesEachAddressOnceInTheSystemsOrder) {
  EXPECT_EQ(resolve_now("two.test"), "10.0.0.2:80 10.0.0.1:80 ");
}

TEST(Resolve, SaysWhyItFails) {
  EXPECT_EQ(resolve_now("unknown.test"), "resolve unknown.test: Name or service not known");
  EXPECT_EQ(resolve_now("empty.test"), "resolve empty.test: No address associated with hostname");
  EXPECT_EQ(resolve_now("silent.test"),
            "resolve silent.test: Temporary failure in name resolution");
  EXPECT_EQ(resolve_now("broken.test"),
            "resolve broken.test: Non-recoverable failure in name resolution");
}

TEST(Resolve, RefusesWhatIsNoName) {
  EXPECT_EQ(resolve_now("no such name"), "resolve no such name: Name or service not known");
  EXPECT_EQ(resolve_now(""), "resolve: Name or service not known");
  const std::string with_zero("localhost\0x", 11);
  EXPECT_EQ(resolve_now(with_zero).find("resolve localhost"), 0U);
  const std::string long_name(100'000, 'x');
  EXPECT_EQ(resolve_now(long_name).substr(0, 12), "resolve xxxx");
}

TEST(Resolve, ItsErrorsCanBeToldApart) {
  in_loop([]() -> Task<> {
    std::error_code code;
    try {
      static_cast<void>(co_await resolve("silent.test", 80));
    } catch (const Error& error) {
      code = error.code();
    }
    EXPECT_EQ(code, ResolveError::try_again);
    EXPECT_NE(code, ResolveError::unknown_name);
  });
}

TEST(Resolve, ReadsHostAndPort) {
  in_loop([]() -> Task<> {
    std::string text = co_await resolved(resolve("127.0.0.1:7000"));
    EXPECT_EQ(text, "127.0.0.1:7000 ");
    text = co_await resolved(resolve("[::1]:7000"));
    EXPECT_EQ(text, "[::1]:7000 ");
    text = co_await resolved(resolve("two.test:7000"));
    EXPECT_EQ(text, "10.0.0.2:7000 10.0.0.1:7000 ");
  });
  EXPECT_EQ(HostPort::parse("db.example:7000"), HostPort("db.example", 7000));
  EXPECT_EQ(HostPort(Address::from("[fe80::1%2]:7")), HostPort("fe80::1%2", 7));
  EXPECT_EQ(HostPort(Address::from("10.0.0.1:7")).to_string(), "10.0.0.1:7");
  EXPECT_EQ(HostPort("::1", 7).to_string(), "[::1]:7");
  for (const char* text :
       {"[[a]:1", "a b:1", "a,b:1", "a\n:1", "", "host", ":80", "host:", "host:x", "host:65536",
        "host:-1", "::1:80", "[]:80", "[::1]", "[::1:80", "a:b:80"}) {
    EXPECT_THROW(static_cast<void>(resolve(std::string_view(text))), Error) << text;
  }
}

Task<> look_up_name(std::string name) { static_cast<void>(co_await resolve(std::move(name), 80)); }

// Starts lookups that wait at the closed gate, cancels them, and leaves them there.
Task<> cancel_slow_lookups(std::vector<std::string> names, int begun) {
  gate.close();
  const int before = gate.entered();
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (const std::string& name : names) group.spawn("look up", look_up_name, name);
    while (gate.entered() < before + begun) co_await sleep_for(1ms);
    const std::string other = co_await resolved(resolve("two.test", 80));
    EXPECT_EQ(other, "10.0.0.2:80 10.0.0.1:80 ") << "other names must be looked up meanwhile";
    group.cancel();
  });
  EXPECT_EQ(gate.waiting(), begun)
      << "the waiting tasks must have ended, while the lookups continue";
}

// Opens the gate, and waits until no lookup is waiting there.
void let_all_pass() {
  gate.open();
  while (gate.waiting() > 0) std::this_thread::yield();
}

std::vector<std::string> slow_names(int count) {
  std::vector<std::string> names;
  for (int i = 0; i < count; ++i) names.push_back("slow-" + std::to_string(i) + ".test");
  return names;
}

// A silent name server blocks the system's resolver for half a minute.
TEST(Resolve, NobodyWaitsForACanceledLookup) {
  const auto lines = in_loop([]() -> Task<> { co_await cancel_slow_lookups(slow_names(10), 10); });
  EXPECT_EQ(gate.waiting(), 10) << "the loop must end before the lookups";
  EXPECT_TRUE(lines.empty()) << lines.front();
  let_all_pass();
}

TEST(Resolve, OneNameTakesUpOneThread) {
  in_loop([]() -> Task<> {
    const std::vector<std::string> names(20, "slow.test");
    co_await cancel_slow_lookups(names, 1);
    const auto no_answer = co_await try_for(20ms, resolve("slow.test", 80));
    EXPECT_FALSE(no_answer);
    EXPECT_EQ(gate.waiting(), 1);
    co_await task_group([](TaskGroup& group) -> Task<> {
      group.spawn("look up", look_up_name, "slow.test");
      co_await sleep_for(1ms);
      gate.open();  // now the waiting tasks get the answer
    });
  });
  let_all_pass();
}

TEST(Resolve, DoesNotWaitForHundredsOfNamesThatGetNoAnswer) {
  in_loop([]() -> Task<> {
    gate.close();
    co_await task_group([](TaskGroup& group) -> Task<> {
      for (const std::string& name : slow_names(200)) group.spawn("look up", look_up_name, name);
      while (gate.waiting() < 200) co_await sleep_for(1ms);
      co_await look_up_name("two.test");
      group.cancel();
    });
  });
  let_all_pass();
}

// More names than threads: canceled lookups that have not started must never start.
TEST(Resolve, CanceledLookupsThatHaveNotBegunNeverDo) {
  constexpr int kThreads = 500;
  const int entered_before = gate.entered();
  in_loop([]() -> Task<> {
    gate.close();
    co_await task_group([](TaskGroup& group) -> Task<> {
      for (const std::string& name : slow_names(kThreads + 10)) {
        group.spawn("look up", look_up_name, name);
      }
      while (gate.waiting() < kThreads) co_await sleep_for(1ms);
      group.cancel();
    });
  });
  let_all_pass();
  in_loop([]() -> Task<> { co_await look_up_name("two.test"); });
  EXPECT_EQ(gate.entered() - entered_before, kThreads);
}

#if defined(__GLIBC__)  // which tells how much memory is in use
TEST(Resolve, ForgetsCallersThatHaveGivenUpOnASilentName) {
  in_loop([]() -> Task<> {
    const auto in_use = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
    co_await cancel_slow_lookups(slow_names(1), 1);
    const std::size_t before = in_use();
    for (int i = 0; i < 20'000; ++i) {
      co_await task_group([](TaskGroup& group) -> Task<> {
        group.spawn("look up", look_up_name, "slow-0.test");
        co_await yield();
        group.cancel();
      });
    }
    EXPECT_LT(in_use(), before + 500'000);
  });
  let_all_pass();
}
#endif

// The new process does not have the thread that is looking up the name.
TEST(Resolve, AsksAgainAfterAFork) {
  gate.close();
  const pid_t parent = getpid();
  std::string text;
  in_loop([&]() -> Task<> {
    const int before = gate.entered();
    co_await task_group([&](TaskGroup& group) -> Task<> {
      group.spawn(
          "look up",
          [](std::string& answer) -> Task<> {
            answer = co_await resolved(resolve("slow.test", 80));
          },
          std::ref(text));
      while (gate.entered() == before) co_await sleep_for(1ms);
      static_cast<void>(!fork());
      gate.open();
    });
  });
  const bool is_right = text == "10.0.0.9:80 ";
  if (getpid() != parent) _exit(is_right ? 0 : 1);
  EXPECT_TRUE(is_right) << text;
  int status = -1;
  EXPECT_GT(waitpid(-1, &status, 0), 0);
  EXPECT_EQ(status, 0);
}

// This lookup begins before the loop has noticed the fork. Two threads would both delete it.
TEST(Resolve, AsksOnlyOnceRightAfterAFork) {
  gate.close();
  in_loop([]() -> Task<> {
    co_await resolved(resolve("two.test", 80));
    const bool is_good = co_await passes_after_fork([]() -> Task<bool> {
      const int before = gate.entered();
      ResolveOperation lookup = resolve("slow.test", 80);
      lookup.start();  // by hand, so that its thread gets ahead of the loop
      while (gate.entered() == before) std::this_thread::yield();
      co_await sleep_for(50ms);
      lookup.on_tear_down();
      co_return gate.entered() == before + 1;
    });
    EXPECT_TRUE(is_good);
  });
}

TEST(Resolve, ALookupThatIsDoneBeatsALaterCancellation) {
  gate.open();
  in_loop([]() -> Task<> {
    const auto addresses = co_await try_for(10s, resolve("slow.test", 80));
    EXPECT_EQ(addresses.value_or(std::vector<Address>(1)).front(), Address::from("10.0.0.9:80"));
  });
}

// IDNA maps these wide letters to `localhost`, so no name server is needed.
TEST(InternationalNames, AreReadAsUtf8WithoutALocale) {
  in_loop([]() -> Task<> {
    const std::vector<Address> found = co_await resolve("ｌｏｃａｌｈｏｓｔ", 80);
    EXPECT_TRUE(found.at(0).is_loopback());
  });
}

}  // namespace
}  // namespace coracle::net
