// The pages of `coracle serve --http`, for Prometheus, Kubernetes and people.
//
//   /          shows the cluster in the browser (docs/internals/web-ui.md)
//   /metrics   docs/reference/metrics.md explains them    /healthz   200 as long as the server runs
//   /status    JSON                             /readyz    200 if it can answer a read, else 503
//   /tasks     what its tasks wait for
//
// A new page also belongs into the links of `/` (kOthers in status_pages.cc), the help of `--http`
// (serve_command.cc), docs/operate/monitoring.md, tests/apps/status_pages_test.py, and PAGES in
// tests/releases/surface.py.
#pragma once

#include <string>

#include <coracle/net/http_server.h>
#include <coracle/net/metrics.h>
#include <coracle/net/serve.h>
#include <coracle/net/tcp.h>
#include <coracle/raft/node.h>
#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/raft/service/view/live_view.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>

namespace coracle::raft::service_detail {

struct StatusPagesSetup {
  Members members{};  // that this server was started with
  // Of the connections between servers, and of those to browsers; nullptr: none.
  const net::Encryption* encryption = nullptr;
  const net::Encryption* http_encryption = nullptr;
};

// Adds /healthz and /readyz.
//   Borrows    `node` as long as `server` serves.
void add_health_checks(net::HttpServer& server, Node& node);

class StatusPages {
 public:
  //   Borrows    everything except `setup` for its lifetime.
  //   Requires   the loop of `node` as the current one.
  StatusPages(Node& node, net::Metrics& metrics, const StatusPagesSetup& setup);

  [[nodiscard]] net::HttpServer& server() { return server_; }

  // Serves them.
  //   Returns    never.
  //   Throws     Error when the listener fails.
  //   Canceled   ends the pages that show the cluster, gives other requests `options.drain` to
  //              finish, and throws.
  //   Borrows    this object and `listener`.
  [[nodiscard]] Task<> serve(net::TcpListener& listener, net::ServeOptions options);

 private:
  Task<> announce_end();
  Task<> show_cluster(net::HttpResponseStream& browser);
  Task<> turn_for_tasks();
  Task<net::HttpResponse> show_own_tasks();
  Task<net::HttpResponse> show_tasks(net::HttpRequest& request);
  [[nodiscard]] std::string reached_address_of(ServerId server) const;
  void follow_members(LiveView& view) const;

  Node& node_;
  const StatusPagesSetup setup_;
  int browsers_ = 0;
  TimePoint next_tasks_;
  coracle::Event stopping_;
  net::Metrics& metrics_;
  net::HttpServer server_;
};

}  // namespace coracle::raft::service_detail
