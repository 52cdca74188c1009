// The page of the demo in the browser, with its controls.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include <coracle/net/http_server.h>
#include <coracle/net/tcp.h>
#include <coracle/raft/service/demo/free_ports.h>
#include <coracle/raft/service/view/live_view.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {

// Only whoever has the link can do something: it contains a token, which the page sends with each
// command. Other sites cannot even read the page, because their requests name another host.
class DemoPage {
 public:
  // Carries out a command of the demo.
  //   Returns    its answer.
  using Execute = std::function<Task<std::string>(std::string command)>;

  // Listens on a free port of the loopback interface. Commands run in `group`, to their end, even
  // if the browser leaves.
  //   Borrows    `view` and `group` for its lifetime.
  //   Throws     Error when no port is free.
  DemoPage(LiveView& view, TaskGroup& group, Execute execute);

  // Returns    the link to the page.
  [[nodiscard]] std::string link() const;

  // Serves the page.
  //   Returns    never.
  //   Throws     Error when the listener fails.
  //   Canceled   throws.
  //   Borrows    this page.
  [[nodiscard]] Task<> serve();

 private:
  void check_host(const net::HttpRequest& request) const;
  void check_sender(const net::HttpRequest& request) const;
  Task<net::HttpResponse> carry_out(net::HttpRequest& request);

  TaskGroup& group_;
  const Execute execute_;
  const std::string token_;
  FreePorts ports_;
  net::TcpListener listener_;
  net::HttpServer server_;
};

// Opens the link in the browser of the desktop, if there is one.
void open_in_browser(const std::string& link, TaskGroup& group);

}  // namespace coracle::raft::service_detail
