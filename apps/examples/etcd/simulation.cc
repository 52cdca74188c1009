#include "apps/examples/etcd/simulation.h"

#include <rpc.coracle.h>

#include <coracle/raft/service_simulation.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace etcd {
namespace {

using coracle::Random;
using namespace std::chrono_literals;

// Each key's KeyValue, encoded.
using Keys = std::map<std::string, std::string, std::less<>>;

Keys keys_at(const History& history, Revision at) {
  Keys keys;
  for (const auto& pair : history.latest) {
    const Record* const record = history.find(pair, at);
    if (record == nullptr) continue;
    mvccpb::KeyValue message;
    record->copy_to(message, pair.first);
    keys[pair.first] = message.SerializeAsString();
  }
  return keys;
}

// ---- Requests ----

std::int64_t random_number(Random& random, std::uint64_t below) {
  return static_cast<std::int64_t>(random.below(below));
}

std::string random_key(Random& random) {
  return std::array{"a", "a/1", "a/2", "b", "b/1", "b/2", "c"}[random.below(7)];
}

void randomize(pb::TxnRequest& txn, Random& random) {
  if (random.chance(0.3)) {
    pb::Compare& compare = *txn.add_compare();
    compare.set_key(random_key(random));
    compare.set_version(random_number(random, 2));
  }
  for (std::uint64_t left = 1 + random.below(3); left > 0; --left) {
    pb::RequestOp& operation = random.chance(0.8) ? *txn.add_success() : *txn.add_failure();
    const std::uint64_t kind = random.below(10);
    if (kind == 0) {
      randomize(*operation.mutable_request_txn(), random);
    } else if (kind == 1) {
      operation.mutable_request_range()->set_key(random_key(random));
      operation.mutable_request_range()->set_revision(random_number(random, 3));
    } else if (kind <= 3) {
      operation.mutable_request_delete_range()->set_key(random_key(random));
      if (kind == 3) operation.mutable_request_delete_range()->set_range_end(random_key(random));
    } else {
      operation.mutable_request_put()->set_key(random_key(random));
      operation.mutable_request_put()->set_value(std::to_string(random.below(100)));
      if (kind <= 5) operation.mutable_request_put()->set_lease(random_number(random, 4));
    }
  }
}

raft::ServiceRequest random_request(const Store& store, Random& random) {
  const LeaseId lease = 1 + random_number(random, 3);
  switch (random.below(20)) {
    case 0: return Compact{store.history.revision - random_number(random, 10)};
    case 1:
    case 2: return Grant{lease, random_number(random, 4)};
    case 3: return Renew{{lease}};
    case 4: return Revoke{lease};
    case 5: return TimeLeft{lease};
    default: break;
  }
  pb::TxnRequest txn;
  randomize(txn, random);
  return Write{encode(txn)};
}

// ---- The model ----

void add_invariants(raft::Service<Store>& service) {
  service.invariant("exactly the commands that change keys take a revision",
                    [](const Store& before, const Store& after) {
                      const bool has_changed =
                          keys_at(before.history, INT64_MAX) != keys_at(after.history, INT64_MAX);
                      return after.history.revision ==
                             before.history.revision + (has_changed ? 1 : 0);
                    });
  service.invariant("the past stays as it was", [](const Store& before, const Store& after) {
    for (Revision at = after.history.compacted; at <= before.history.revision; ++at) {
      if (keys_at(before.history, at) != keys_at(after.history, at)) return false;
    }
    return true;
  });
  service.invariant("a sweep leaves nothing behind", [](const Store& store) {
    History rest = store.history;
    const Revision next = rest.revision + 1;
    for (const auto& [key, value] : keys_at(rest, next)) rest.write(key, {.modified = next});
    for (bool has_more = true; has_more;) has_more = rest.sweep(next + 1);
    return rest.bytes == 0 && rest.latest.empty() && rest.replaced.empty() && rest.leased.empty();
  });
  service.invariant("each leased key has a lease with a timer",
                    [](const Store& store, const raft::TimersAndEvents& set) {
                      return std::ranges::all_of(store.history.latest, [&](const auto& pair) {
                        const LeaseId id = pair.second.lease;
                        return id == 0 ||
                               (store.leases.contains(id) && set.has_timer(timer_of(id)));
                      });
                    });
}

// ---- Watches ----

void demand(bool holds, const char* rule) {
  if (!holds) throw std::logic_error(rule);
}

// A client that lists a range of keys, and then watches it, on one server after the other.
struct Mirror {
  pb::RangeRequest range;
  Keys keys;
  Revision revision = 0;  // of `keys`; 0: it must list them

  Task<Keys> list(net::GrpcChannel& channel) {
    range.set_revision(revision);
    const pb::RangeResponse response =
        co_await coracle::with_timeout(3s, pb::KVClient(channel).Range(range));
    if (revision == 0) revision = response.header().revision();
    Keys listed;
    for (const mvccpb::KeyValue& each : response.kvs())
      listed[each.key()] = each.SerializeAsString();
    co_return listed;
  }

  void take(const pb::WatchResponse& response) {
    const Revision before = revision;
    for (const mvccpb::Event& event : response.events()) {
      const mvccpb::KeyValue& now = event.kv();
      demand(now.mod_revision() > before, "a revision was split, repeated, or reported too early");
      demand(now.mod_revision() >= revision, "events are out of order");
      demand(keys[now.key()] == event.prev_kv().SerializeAsString(), "an event is missing");
      keys[now.key()] = now.SerializeAsString();
      if (event.type() == mvccpb::Event::DELETE) keys.erase(now.key());
      revision = now.mod_revision();
    }
    if (response.events().empty() && !response.created()) revision = response.header().revision();
    demand(revision >= before, "progress has gone back");
  }

  Task<> follow(net::GrpcChannel& channel) {
    if (revision == 0) keys = co_await list(channel);
    pb::WatchRequest request;
    pb::WatchCreateRequest& wish = *request.mutable_create_request();
    wish.set_key(range.key());
    wish.set_range_end(range.range_end());
    wish.set_start_revision(revision + 1);
    wish.set_prev_kv(true);
    wish.set_progress_notify(true);
    auto stream = co_await pb::WatchClient(channel).Watch();
    co_await stream.send(request);
    request.mutable_progress_request();
    for (;;) {
      if (coracle::rng().chance(0.3)) co_await stream.send(request);
      const auto response = co_await stream.receive();
      demand(response.has_value(), "a watch has ended without an error");
      if (response->canceled()) {
        demand(response->compact_revision() > revision + 1, "a watcher was canceled without need");
        revision = 0;
        co_return;
      }
      take(*response);
      try {
        const Keys listed = co_await list(channel);
        demand(listed == keys, "the watched keys differ from those at the same revision");
      } catch (const coracle::Error&) {
        // It stays, to see what this server does when it has caught up.
      }
    }
  }

  Task<> run(std::vector<net::HostPort> servers) {
    for (;; co_await coracle::sleep_for(200ms)) {
      net::GrpcChannel channel(servers[coracle::rng().below(servers.size())].to_string());
      try {
        co_await coracle::with_timeout(10s, follow(channel));
      } catch (const coracle::Error&) {
        // On to another server.
      }
    }
  }
};

void add_mirror(raft::ServiceSimulation<Store>& simulation, const std::string& name,
                const char* key, const char* end) {
  const auto mirror = std::make_shared<Mirror>();
  mirror->range.set_key(key);
  mirror->range.set_range_end(end);
  simulation.add_host(name, [mirror, servers = simulation.apis()] { return mirror->run(servers); });
  simulation.check_at_end(name + " has all its keys", [mirror](const Store& store) {
    const Keys all = keys_at(store.history, store.history.revision);
    return mirror->revision > 0 &&
           std::ranges::equal(KeyRange(mirror->range).in(all), mirror->keys);
  });
}

}  // namespace

void add_simulation(raft::Service<Store>& service, Settings& settings) {
  service.random_request(random_request);
  add_invariants(service);
  service.simulate_on_start();
  service.on_simulation([&settings](raft::ServiceSimulation<Store>& simulation) {
    settings.progress_interval = 500ms;
    add_mirror(simulation, "range-watcher", "a", "z");
    add_mirror(simulation, "prefix-watcher", "a/", "a0");
    add_mirror(simulation, "key-watcher", "b", "");
  });
}

}  // namespace etcd
