// Three simulated servers that can each run any binary of a typed service.
#pragma once

#include <gtest/gtest.h>

#include <coracle/net/http_client.h>
#include <coracle/net/sim/network.h>
#include <coracle/raft/server_status.h>
#include <coracle/raft/service_client.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/sim/simulation.h>

namespace coracle::raft {

// Declare the services before it.
class TypedWorld {
 public:
  TypedWorld() {
    for (ServerId id = 1; id <= 3; ++id) {
      hosts_[id] = &world.add_host("s" + std::to_string(id));
      hosts_[id]->options().log_sink = [this](std::string_view line) { logged += line; };
      servers.emplace_back(net::sim::Network::address_of(*hosts_[id], 7000));
    }
  }
  ~TypedWorld() {
    for (const auto& each : world.hosts()) each->end_all();
  }

  coracle::sim::Host& host(ServerId id) { return *hosts_.at(id); }

  // Kills the server if it runs.
  void start(ServerId id, const Program& binary) {
    if (host(id).running()) host(id).crash();
    ServerSetup setup{.id = id,
                      .http = net::sim::Network::address_of(host(id), 8000),
                      .data = "/data",
                      .options = options,
                      .insecure = true};
    for (ServerId each = 1; each <= 3; ++each) setup.members.emplace(each, servers[each - 1]);
    host(id).start([&binary, setup] { return binary.serve(setup); });
  }
  void start_all(const Program& binary) {
    for (ServerId id = 1; id <= 3; ++id) start(id, binary);
  }

  // Returns why the server ends within two seconds, or else kills it.
  std::string refusal_of(ServerId id, const Program& binary) {
    start(id, binary);
    world.run_for(std::chrono::seconds(2));
    if (!host(id).running()) return describe_exception(host(id).failure());
    host(id).crash();
    return "";
  }

  // Returns what `work` has thrown.
  std::string run(const std::function<Task<>()>& work) {
    client_.start([&work] { return work(); });
    EXPECT_TRUE(world.run_until([&] { return !client_.running(); }, std::chrono::minutes(10)));
    return client_.failure() == nullptr ? "" : describe_exception(client_.failure());
  }
  template <class Data, class Request>
  auto call(const Service<Data>& service, Request request) {
    service_detail::ReplyOf<Data, Request> reply{};
    error = run([&]() -> Task<> {
      ServiceClient client(service, servers);
      reply = co_await client.call(request);
    });
    return reply;
  }
  template <class Result>
  Result ask(ServerId id, const char* method) {
    Result result{};
    error = run([&]() -> Task<> {
      net::RpcClient client = co_await net::RpcClient::connect(servers[id - 1]);
      result = co_await client.call_reserved<Result>(method);
    });
    return result;
  }
  ServerStatus status(ServerId id) { return ask<ServerStatus>(id, "status"); }
  ServerId leader() {
    for (int attempt = 0; attempt < 1000; ++attempt, world.run_for(std::chrono::milliseconds(5))) {
      for (ServerId id = 1; id <= 3; ++id) {
        if (status(id).role == "leader") return id;
      }
    }
    return kNobody;
  }
  std::string page(ServerId id, const std::string& path) {
    std::string body;
    const std::string url = "http://s" + std::to_string(id) + ":8000" + path;
    error = run([&]() -> Task<> {
      net::HttpClient client;
      const net::HttpResponse response = co_await client.get(url);
      body = response.body();
    });
    return body;
  }
  bool replicas_agree() {
    bool agree = false;
    error = run([&]() -> Task<> {
      Client client(servers);
      const StateVerification found = co_await client.verify();
      agree = found.passed();
    });
    return agree;
  }

  Options options;
  std::string logged;
  std::string error;  // of the last call
  coracle::sim::Simulation world{1};
  net::sim::Network network{world};
  std::vector<net::HostPort> servers;

 private:
  std::map<ServerId, coracle::sim::Host*> hosts_;
  coracle::sim::Host& client_ = world.add_host("client");
};

}  // namespace coracle::raft
