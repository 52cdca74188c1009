// `coracle demo`: its flags, and how the cluster starts and stops. The commands that you type while
// it runs are in demo_console.cc.
#include <spdlog/fmt/fmt.h>
#include <unistd.h>

#include <cstdlib>
#include <memory>
#include <optional>
#include <string>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/demo/demo_console.h>
#include <coracle/raft/service/demo/demo_page.h>
#include <coracle/raft/timing_flags.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/shielded.h>

namespace coracle::raft::service_detail {
namespace {

struct DemoFlags {
  const Definition* service = nullptr;
  std::optional<std::uint64_t> port;  // of server 1
  std::optional<std::uint64_t> api_port;
  std::vector<std::string> for_servers;
  std::uint64_t nodes = 3;
  std::string data;
  bool stays_closed = false;  // the page
  TimingFlags timing;
};

// https://no-color.org: one variable turns color off in all programs.
bool wants_color() { return isatty(STDOUT_FILENO) != 0 && std::getenv("NO_COLOR") == nullptr; }

bool is_interactive() { return isatty(STDIN_FILENO) != 0 && isatty(STDOUT_FILENO) != 0; }

net::Address nth_address(std::uint64_t first_port, std::uint64_t id) {
  return net::Address::loopback(static_cast<std::uint16_t>(first_port + id - 1));
}

std::vector<std::string> server_flags(const DemoFlags& flags, std::uint64_t id) {
  std::vector<std::string> all = flags.for_servers;
  if (flags.api_port)
    all.push_back(spelled("--api") + "=" + nth_address(*flags.api_port, id).to_string());
  return all;
}

void introduce(const DemoFlags& flags, const Members& members, const std::string& link) {
  DemoLog::answer("Watch and control it in the browser: " + link);
  for (const auto& [id, address] : members) {
    const std::string api =
        flags.api_port ? " api=http://" + nth_address(*flags.api_port, id).to_string() : "";
    DemoLog::answer(fmt::format("node={} address={}{}", id, address.to_string(), api));
  }
  DemoLog::answer("Commands: status, wait-leader, kill leader, start N, ...; help lists them.");
}

// Carries out a command that was given in the browser.
Task<std::string> answer_page(const Definition& service, DemoCluster& cluster, DemoLog& log,
                              TaskGroup& group, std::string command) {
  std::string answer;
  DemoConsole console(service, cluster, log, group, [&](std::string_view line) {
    answer += line;
    answer += '\n';
  });
  const bool goes_on = co_await console.execute(command);
  if (!goes_on) answer = "type quit in the terminal to stop the demo\n";
  co_return answer;
}

Task<> play_demo(const DemoFlags& flags, const std::string& directory) {
  DemoLog log(wants_color());
  FreePorts ports;
  Members members;
  for (std::uint64_t id = 1; id <= flags.nodes; ++id) {
    if (flags.port) ports.claim(nth_address(*flags.port, id));
    if (flags.api_port) ports.claim(nth_address(*flags.api_port, id));
  }
  for (std::uint64_t id = 1; id <= flags.nodes; ++id) {
    members.emplace(id, flags.port ? nth_address(*flags.port, id) : ports.take());
  }
  DemoCluster cluster(this_program(), members, flags.timing, directory, log,
                      [&flags](std::uint64_t id) { return server_flags(flags, id); });
  std::optional<DemoPage> page;  // outlives the tasks that serve it
  Task<> playing = task_group([&](TaskGroup& group) -> Task<> {
    DemoConsole console(*flags.service, cluster, log, group, &DemoLog::answer);
    page.emplace(cluster.view(), group, [&](std::string command) {
      return answer_page(*flags.service, cluster, log, group, std::move(command));
    });
    introduce(flags, members, page->link());
    group.spawn("view", &LiveView::run, &cluster.view());
    group.spawn("page", &DemoPage::serve, &*page);
    if (is_interactive() && !flags.stays_closed) open_in_browser(page->link(), group);
    console.start_all();
    co_await console.read_commands();
    group.cancel();
  });
  co_await with_cleanup(std::move(playing), cluster.shut_down());
}

Task<> run_demo(const DemoFlags& flags) {
  if (!flags.data.empty()) {
    co_await make_directory(flags.data);
    co_await play_demo(flags, flags.data);
    co_return;
  }
  const std::string directory = co_await make_temporary_directory(program_name() + "-demo-");
  co_await with_cleanup(play_demo(flags, directory), remove_tree(directory));
}

}  // namespace

void add_demo(Flags& program, const Definition& service) {
  Flags command =
      program.add_command("demo", "Starts a demo cluster on this machine to experiment with");
  const auto flags = std::make_shared<DemoFlags>();
  flags->service = &service;
  command.add("--nodes", flags->nodes, "Number of servers").between(1, 9);
  command
      .add("--data", flags->data,
           "Data directory, to keep the data for the next run (default: a temporary directory)")
      .path();
  command
      .add("--port", flags->port,
           "Port of server 1, instead of a free one; the others get the next ports")
      .between(1, 65000);
  command.add("--api-port", flags->api_port, "The same for the HTTP API, which is off by default")
      .between(1, 65000);
  command
      .add("--serve-flag", flags->for_servers,
           "A flag for each server, such as --serve-flag=--priority=2")
      .one_word();
  command.add("--no-browser", flags->stays_closed,
              "Does not open the web UI, even if there is a desktop with a browser");
  flags->timing.add_to(command);
  command.on_chosen([flags] {
    static_cast<void>(flags->timing.options());  // rejects invalid combinations of times
    RunOptions options;
    options.log_level = LogLevel::warn;  // the user wants to see the servers' logs, not this one
    run(run_demo(*flags), options);
    return 0;
  });
  command.explain("Commands on standard input:\n" + DemoConsole::help(service));
}

}  // namespace coracle::raft::service_detail
