// A new process does not use, or disturb, the connections of the one that has forked it.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <string>

#include <coracle/net/http.h>
#include <coracle/net/rpc.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>
#include "tests/net/tcp_pair.h"
#include "tests/runtime/forked.h"

namespace coracle::net {
namespace {

using namespace std::chrono_literals;

// Servers in another process, which ends with this object. Each tells its caller's address.
class ServersElsewhere {
 public:
  ServersElsewhere() {
    int http_socket = -1;
    int rpc_socket = -1;
    in_loop([&]() -> Task<> {
      const TcpListener first = TcpListener::listen(Address::loopback(0));
      const TcpListener second = TcpListener::listen(Address::loopback(0));
      url = "http://" + first.name();
      rpc = second.local_address();
      http_socket = dup(first.descriptor());
      rpc_socket = dup(second.descriptor());
      co_return;
    });
    pid_ = fork();
    if (pid_ == 0) {
      run(serve_both(http_socket, rpc_socket));
      _exit(0);
    }
    close(http_socket);
    close(rpc_socket);
  }
  ServersElsewhere(const ServersElsewhere&) = delete;
  ServersElsewhere& operator=(const ServersElsewhere&) = delete;
  ~ServersElsewhere() {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }

  std::string url;
  Address rpc;

 private:
  static Task<> serve_both(int http_socket, int rpc_socket) {
    TcpListener of_http = TcpListener::from_descriptor(http_socket);
    TcpListener of_rpc = TcpListener::from_descriptor(rpc_socket);
    HttpServer pages;
    pages.post("/", [](HttpRequest& request) { return request.peer_name(); });
    RpcServer methods;
    methods.handle("who", [](RpcPeer& caller) { return caller.name(); });
    static_cast<void>(
        co_await try_for(1min, when_all(pages.serve(of_http), methods.serve(of_rpc))));
  }

  pid_t pid_ = 0;
};

TEST(AfterFork, AnHttpClientMakesItsOwnConnections) {
  const ServersElsewhere servers;
  in_loop([&]() -> Task<> {
    HttpClient client;
    const HttpResponse before = co_await client.post(servers.url, "", "text/plain");
    for (const bool begins_session : {false, true}) {
      const bool is_good = co_await passes_after_fork([&]() -> Task<bool> {
        if (begins_session) setsid();
        const HttpResponse own = co_await client.post(servers.url, "", "text/plain");
        co_return own.body() != before.body();
      });
      EXPECT_TRUE(is_good);
    }
    const HttpResponse after = co_await client.post(servers.url, "", "text/plain");
    EXPECT_EQ(after.body(), before.body());
  });
}

TEST(AfterFork, AnRpcClientIsClosedUnlessTheProcessBeginsASession) {
  const ServersElsewhere servers;
  in_loop([&]() -> Task<> {
    RpcClient client = co_await RpcClient::connect(servers.rpc);
    const auto before = co_await client.call<std::string>("who");
    bool is_good = co_await passes_after_fork([&]() -> Task<bool> {
      co_await sleep_for(1ms);
      const std::string error = co_await error_of(client.call<std::string>("who"));
      const bool was_open = client.is_open();
      client = co_await RpcClient::connect(servers.rpc);
      co_await client.call<std::string>("who");
      co_return !was_open && error.find("before fork()") != error.npos;
    });
    EXPECT_TRUE(is_good);
    const auto after = co_await client.call<std::string>("who");
    EXPECT_EQ(after, before);
    is_good = co_await passes_after_fork([&]() -> Task<bool> {
      setsid();
      const auto same = co_await client.call<std::string>("who");
      co_return same == before;
    });
    EXPECT_TRUE(is_good);
  });
}

TEST(AfterFork, ANewProcessCanMakeAClientOfAPlainStream) {
  const ServersElsewhere servers;
  in_loop([&]() -> Task<> {
    TcpStream stream = co_await TcpStream::connect(servers.rpc);
    const std::string own = stream.local_address().to_string();
    const bool is_good = co_await passes_after_fork([&]() -> Task<bool> {
      RpcClient client(std::move(stream));
      const auto seen = co_await client.call<std::string>("who");
      co_return seen == own;
    });
    EXPECT_TRUE(is_good);
  });
}

TEST(AfterFork, APlainStreamKeepsItsInputForWhoeverReads) {
  in_loop([]() -> Task<> {
    TcpPair pair = co_await connected_pair();
    co_await pair.client.write("first");
    co_await read_once(pair.server);  // now it is being watched
    const bool is_good = co_await passes_after_fork([&]() -> Task<bool> {
      co_await pair.client.write("second");
      co_await sleep_for(20ms);
      co_return true;
    });
    EXPECT_TRUE(is_good);
    const std::string text = co_await with_timeout(20s, read_once(pair.server));
    EXPECT_EQ(text, "second");
  });
}

// The handle of the closed socket is kept, and the child's descriptor gets its number.
TEST(AfterASocket, AChildThatStillRunsIsKilledAtTheEnd) {
  pid_t child = 0;
  in_loop([&]() -> Task<> {
    static_cast<void>(TcpListener::listen(Address::loopback(0)));
    const ProcessOptions options("sleep", {"600"});
    const Process process = Process::spawn(options);
    child = process.pid();
    co_await sleep_for(10ms);
  });
  EXPECT_NE(kill(child, 0), 0);
}

}  // namespace
}  // namespace coracle::net
