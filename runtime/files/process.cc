#include <coracle/runtime/process.h>

#include <cerrno>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>

namespace coracle {

// Keeps its address when the Process is moved.
class Process::State final : public runtime_detail::ChildSink {
 public:
  State() = default;
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  ~State() {
    CORACLE_CHECK(waiter == nullptr, "a process must not be destroyed while a task waits for it");
  }

  void child_ended(ExitStatus ended) override {
    status = ended;
    if (waiter != nullptr) std::exchange(waiter, nullptr)->complete();
  }

  std::unique_ptr<runtime_detail::Child> child;
  std::optional<ExitStatus> status;
  WaitForExitOperation* waiter = nullptr;
};

bool WaitForExitOperation::try_complete() const { return process_.status.has_value(); }

void WaitForExitOperation::start() {
  CORACLE_CHECK(process_.waiter == nullptr,
                "two tasks must not wait for a process at the same time");
  process_.waiter = this;
}

ExitStatus WaitForExitOperation::take() const { return *process_.status; }

void WaitForExitOperation::on_cancel() {
  process_.waiter = nullptr;
  finish_canceled();
}

void WaitForExitOperation::on_tear_down() {
  if (waiting()) process_.waiter = nullptr;
}

Process::Process(std::unique_ptr<State> state) : state_(std::move(state)) {}
Process::Process(Process&& other) noexcept = default;
Process& Process::operator=(Process&& other) noexcept = default;
Process::~Process() = default;

namespace {

// The system would see only what is in front of it.
void refuse_zero_bytes(const ProcessOptions& options) {
  const auto refuse = [&](const std::string& text, const char* where) {
    if (text.find('\0') == text.npos) return;
    throw Error(EINVAL, "start", quote(options.program) + " (a zero byte in " + where + ")");
  };
  refuse(options.program, "its name");
  for (const std::string& argument : options.arguments) refuse(argument, "an argument");
  for (const auto& [name, value] : options.environment) refuse(name + value, "the environment");
}

}  // namespace

Process Process::spawn(const ProcessOptions& options) {
  refuse_zero_bytes(options);
  Process process(std::make_unique<State>());
  runtime_detail::ChildPipes pipes;
  process.state_->child = Loop::current().back_end().spawn_child(options, *process.state_, pipes);
  if (pipes.input != nullptr) process.input_.emplace(std::move(pipes.input));
  if (pipes.output != nullptr) process.output_.emplace(std::move(pipes.output));
  if (pipes.error != nullptr) process.error_.emplace(std::move(pipes.error));
  return process;
}

int Process::pid() const { return state_->child->pid(); }

std::optional<ExitStatus> Process::status() const { return state_->status; }

bool Process::kill(int signal) { return state_->child->kill(signal); }

WaitForExitOperation Process::wait() { return WaitForExitOperation(*state_); }

PipeWriter& Process::input() {
  CORACLE_CHECK(input_.has_value(), "input() must be used only with ChildStream::pipe");
  return *input_;
}

PipeReader& Process::output() {
  CORACLE_CHECK(output_.has_value(), "output() must be used only with ChildStream::pipe");
  return *output_;
}

PipeReader& Process::error() {
  CORACLE_CHECK(error_.has_value(), "error() must be used only with ChildStream::pipe");
  return *error_;
}

namespace {

// A program may end, or close its input, before it has read everything.
Task<> write_input(PipeWriter& pipe, const std::string& text) {
  try {
    co_await pipe.write(std::as_bytes(std::span(text)));
  } catch (const Error& error) {
    if (error.code() != std::errc::broken_pipe) throw;
  }
  pipe.close();
}

}  // namespace

Task<ProcessOutput> run_process(ProcessOptions options, std::string input, std::size_t bytes_max) {
  options.input = options.output = options.error = ChildStream::pipe;
  Process process = Process::spawn(options);
  auto ended = co_await when_all(process.wait(), process.output().read_to_end(bytes_max),
                                 process.error().read_to_end(bytes_max),
                                 write_input(process.input(), input));
  ProcessOutput result;
  result.status = std::get<0>(ended);
  result.output = std::move(std::get<1>(ended));
  result.error = std::move(std::get<2>(ended));
  co_return result;
}

std::string this_program() { return Loop::current().back_end().program_path(); }

}  // namespace coracle
