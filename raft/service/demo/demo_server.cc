#include <coracle/raft/service/demo/demo_server.h>

#include <spdlog/fmt/fmt.h>

#include <csignal>
#include <utility>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/demo/pipe_lines.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/flags/settings.h>

namespace coracle::raft::service_detail {
namespace {

constexpr Duration kDemoStatusTimeout = std::chrono::milliseconds(250);

std::string_view to_string(DemoServer::State state) {
  switch (state) {
    case DemoServer::State::up: return "up";
    case DemoServer::State::down: return "down";
    case DemoServer::State::paused: return "paused";
  }
  return "unknown";
}

std::string how_it_ended(const ExitStatus& status) {
  if (!status.known()) return "ended";
  if (status.signal != 0) return fmt::format("ended by signal {}", status.signal);
  return fmt::format("ended with status {}", status.code);
}

}  // namespace

void DemoServer::start(TaskGroup& group) {
  std::vector<std::string> arguments = arguments_;
  for (const std::string& word : timing_) arguments.push_back(spelled(word));
  ProcessOptions options(program_, arguments);
  options.input = ChildStream::null;
  options.error = ChildStream::pipe;
  options.own_group = true;  // Ctrl-C goes only to the demo, which then stops its servers
  // The settings in this shell are meant for a real server.
  options.environment.emplace_back("CORACLE_TLS", "");
  for (const std::string& name : flags_detail::Settings::variables())
    options.environment.emplace_back(name, "");
  process_ = Process::spawn(options);
  state_ = State::up;
  killed_ = false;
  ended_.reset();
  view_.started(id_);
  group.spawn(fmt::format("node-{}", id_), &DemoServer::watch, this);
}

// Prints the process's log until it ends.
Task<> DemoServer::watch() {
  PipeLines lines(std::move(process_->error()));
  for (;;) {
    const std::optional<std::string> line = co_await lines.read_line();
    if (!line) break;
    log_.print(id_, *line);
    news_.notify_all();
  }
  const ExitStatus status = co_await process_->wait();
  state_ = State::down;
  view_.ended(id_);
  if (!killed_) DemoLog::answer(fmt::format("{} ({})", describe(), how_it_ended(status)));
  process_.reset();
  ended_.set();
  news_.notify_all();
}

Task<> DemoServer::kill() {
  killed_ = true;
  view_.fails(id_, "kill");
  process_->kill(SIGKILL);
  co_await ended_.wait();
}

Task<> DemoServer::stop() {
  killed_ = true;  // its end is no news
  view_.fails(id_, "stop");
  process_->kill(SIGTERM);
  co_await ended_.wait();
}

Task<> DemoServer::shut_down() {
  if (!process_) co_return;
  process_->kill(SIGKILL);
  co_await process_->wait();
  process_.reset();
  state_ = State::down;
}

void DemoServer::pause() {
  view_.fails(id_, "pause");
  process_->kill(SIGSTOP);
  state_ = State::paused;
}

void DemoServer::resume() {
  process_->kill(SIGCONT);
  state_ = State::up;
  view_.recovers(id_);
}

std::string DemoServer::describe() const {
  const std::string pid = process_ ? std::to_string(process_->pid()) : "none";
  return fmt::format("node={} pid={} state={}", id_, pid, to_string(state_));
}

Task<std::optional<ServerStatus>> DemoServer::status() {
  if (state_ != State::up) co_return std::nullopt;
  try {
    co_return co_await ask_status(address_, kDemoStatusTimeout);
  } catch (const Error&) {
    co_return std::nullopt;  // it has just started, or is shutting down
  }
}

}  // namespace coracle::raft::service_detail
