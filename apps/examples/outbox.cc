// An outbox: commands store records, and the leader posts each to a webhook, in order and at least
// once.
#include <coracle/net/http.h>
#include <coracle/net/tcp.h>
#include <coracle/raft/service_server.h>
#include <coracle/raft/service_simulation.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace net = coracle::net;
namespace raft = coracle::raft;
using coracle::Duration, coracle::Error, coracle::Flags, coracle::Random, coracle::Task;
using coracle::log_warn, coracle::quote, coracle::sleep_for;
using namespace std::chrono_literals;

// clang-format off
struct Record { std::uint64_t id = 0; std::string text; }; CORACLE_FIELDS(Record, id, text)
struct Add { std::string text; };                          CORACLE_FIELDS(Add, text)
struct Delivered { std::uint64_t id = 0; };                CORACLE_FIELDS(Delivered, id)
struct Backlog {};                                         CORACLE_FIELDS(Backlog)
// clang-format on

struct Outbox {
  std::deque<Record> pending;
  std::uint64_t added = 0;

  std::uint64_t apply(const Add& add, raft::Step& step) {
    ++added;
    pending.push_back({step.fencing_token, add.text});  // unique, also after a restore
    step.publish("", pending.back());
    return pending.back().id;
  }
  void apply(Delivered delivered, raft::Step&) {
    if (!pending.empty() && pending.front().id == delivered.id) pending.pop_front();
  }
  std::size_t query(Backlog) const { return pending.size(); }
};
CORACLE_FIELDS(Outbox, pending, added)

// ---- The leader's task ----

Task<Record> oldest_record(raft::ServerOf<Outbox>& server) {
  const Outbox& outbox = raft::Service<Outbox>::state_in(server.machine());
  for (std::optional<Record> oldest;;) {
    const raft::WatchPosition position = co_await server.node().read_state([&] {
      if (!outbox.pending.empty()) oldest = outbox.pending.front();
    });
    if (oldest) co_return *oldest;
    co_await server.node().watch(position);
  }
}

Task<> deliver(raft::ServerOf<Outbox>& server, std::string url, raft::Leadership leadership) {
  net::HttpClient client({.timeout = 2s});
  for (Duration pause = 0s;; co_await sleep_for(pause)) {
    pause = std::clamp<Duration>(2 * pause, 50ms, 5s);
    try {
      const Record record = co_await oldest_record(server);
      net::HttpClientRequest request("POST", url, net::print_json(record));
      request.set_header("Content-Type", "application/json");
      request.set_header("Fencing-Token", std::to_string(leadership.fencing_token()));
      const net::HttpResponse response = co_await client.send(request);
      if (response.status() / 100 != 2) {
        log_warn("event=webhook_refused record={} status={}", record.id, response.status());
        continue;
      }
      const Delivered delivered{record.id};
      co_await server.call(delivered, leadership);  // only now: a crash before this repeats it
      pause = 0s;
    } catch (const Error& error) {
      log_warn("event=delivery_failed error={}", quote(error.what()));
    }
  }
}

// ---- The webhook, for the simulator ----

struct Inbox {
  std::set<std::uint64_t> ids;
  std::uint64_t highest_token = 0;
};

Task<> receive(Inbox& inbox) {
  net::HttpServer server;
  server.post("/hook", [&](net::HttpRequest& request) -> Task<net::HttpResponse> {
    const auto record = net::parse_json<Record>(co_await request.body());
    const auto token = net::parse_json<std::uint64_t>(request.header("Fencing-Token").value());
    if (token < inbox.highest_token) co_return net::HttpResponse(409);  // from a deposed leader
    inbox.highest_token = token;
    inbox.ids.insert(record.id);
    co_return net::HttpResponse(204);
  });
  net::TcpListener listener = net::TcpListener::listen(net::Address::from("0.0.0.0:8080"));
  co_await server.serve(listener);
}

int main(int argc, char** argv) {
  raft::Service<Outbox> outbox("outbox");
  outbox.command<Add>("add");
  outbox.command<Delivered>("delivered").internal();
  outbox.query<Backlog>("backlog");
  outbox.events<Record>();

  std::string url = "http://127.0.0.1:8080/hook";
  outbox.add_flags([&](Flags& serve) { serve.add("--webhook", url, "Where to post each record"); });
  outbox.on_start([&](raft::ServerOf<Outbox>& server) {
    server.tasks().spawn("deliver", [&] {
      return server.node().while_leading(
          [&](raft::Leadership leadership) { return deliver(server, url, leadership); });
    });
  });

  outbox.random_request([](const Outbox&, Random& random) -> raft::ServiceRequest {
    if (random.chance(0.3)) return Backlog{};
    return Add{std::to_string(random.below(100))};
  });
  outbox.simulate_on_start();
  outbox.on_simulation([&](raft::ServiceSimulation<Outbox>& simulation) {
    url = "http://shop:8080/hook";
    const auto inbox = std::make_shared<Inbox>();
    simulation.add_host("shop", [inbox] { return receive(*inbox); });
    simulation.check_at_end("each record is delivered", [inbox](const Outbox& state) {
      return state.pending.empty() && inbox->ids.size() == state.added;
    });
  });
  return outbox.main(argc, argv);
}
