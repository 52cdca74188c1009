// `coracle demo`: its flags, and how the cluster starts and stops. The commands that you type while
// it runs are in demo_console.cc.
#include <spdlog/fmt/fmt.h>
#include <unistd.h>

#include <cstdlib>
#include <memory>
#include <optional>
#include <string>

#include <coracle/runtime/file.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/shielded.h>
#include "apps/cli/commands.h"
#include "apps/cli/demo/demo_console.h"
#include "apps/cli/demo/demo_page.h"
#include "apps/cli/flags/timing_flags.h"

namespace coracle::app {
namespace {

struct DemoFlags {
  std::uint64_t nodes = 3;
  std::string data;
  bool stays_closed = false;  // the page
  TimingFlags timing;
};

// https://no-color.org: one variable turns color off in all programs.
bool wants_color() { return isatty(STDOUT_FILENO) != 0 && std::getenv("NO_COLOR") == nullptr; }

bool is_interactive() { return isatty(STDIN_FILENO) != 0 && isatty(STDOUT_FILENO) != 0; }

void introduce(const Members& members, const std::string& link) {
  DemoLog::answer("Watch and control it in the browser: " + link);
  for (const auto& [id, address] : members) {
    DemoLog::answer(fmt::format("node={} address={}", id, address.to_string()));
  }
  DemoLog::answer("Commands: status, wait-leader, kill leader, start N, ...; help lists them.");
}

// Carries out a command that was given in the browser.
Task<std::string> answer_page(DemoCluster& cluster, DemoLog& log, TaskGroup& group,
                              std::string command) {
  std::string answer;
  DemoConsole console(cluster, log, group, [&](std::string_view line) {
    answer += line;
    answer += '\n';
  });
  const bool goes_on = co_await console.execute(command);
  if (!goes_on) answer = "type quit in the terminal to stop the demo\n";
  co_return answer;
}

Task<> play_demo(const DemoFlags& flags, const std::string& directory) {
  DemoLog log(wants_color());
  const Members members = free_members(flags.nodes);
  DemoCluster cluster(this_program(), members, flags.timing, directory, log);
  std::optional<DemoPage> page;  // outlives the tasks that serve it
  Task<> playing = task_group([&](TaskGroup& group) -> Task<> {
    DemoConsole console(cluster, log, group, &DemoLog::answer);
    page.emplace(cluster.view(), group, [&](std::string command) {
      return answer_page(cluster, log, group, std::move(command));
    });
    introduce(members, page->link());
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
  const std::string directory = co_await make_temporary_directory("coracle-demo-");
  co_await with_cleanup(play_demo(flags, directory), remove_tree(directory));
}

}  // namespace

void add_demo(Flags& program) {
  Flags command =
      program.add_command("demo", "Starts a demo cluster on this machine to experiment with");
  const auto flags = std::make_shared<DemoFlags>();
  command.add("--nodes", flags->nodes, "Number of servers").between(1, 9);
  command.add("--data", flags->data,
              "Data directory, to keep the data for the next run (default: a temporary directory)");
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
  command.explain("Commands on standard input:\n" + DemoConsole::help());
}

}  // namespace coracle::app
