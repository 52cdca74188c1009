#include <coracle/runtime/sim/sim_child.h>

#include <cerrno>
#include <csignal>
#include <optional>

#include <coracle/runtime/error.h>
#include <coracle/runtime/sim/sim_pipe.h>
#include <coracle/runtime/sim/sim_process.h>
#include <coracle/runtime/sim/simulation.h>

namespace coracle::sim {

using runtime_detail::ChildSink;
using runtime_detail::PipeEnd;

namespace {

class SimChild final : public runtime_detail::Child, private Notice {
 public:
  SimChild(SimBackEnd& parent, ChildSink& sink, bool dies_with_parent)
      : parent_(parent), sink_(sink), dies_with_parent_(dies_with_parent) {}
  SimChild(const SimChild&) = delete;
  SimChild& operator=(const SimChild&) = delete;
  // The parent is not notified any more.
  ~SimChild() override {
    parent_.withdraw(*this);
    if (process_ == nullptr) return;
    process_->at_end(nullptr);
    if (!Loop::current().tearing_down() || parent_.process().is_killed_with_its_tree()) {
      process_->kill_tree();
    } else if (dies_with_parent_) {
      process_->signal(SIGKILL);
    }
  }

  void watch(SimProcess& process) {
    process_ = &process;
    pid_ = process.pid();
    process.at_end([this](ExitStatus status) {
      process_ = nullptr;
      status_ = status;
      parent_.post(*this);
    });
  }

  [[nodiscard]] int pid() const override { return pid_; }
  bool kill(int signal) override {
    if (process_ == nullptr) return false;
    process_->signal(signal);
    return true;
  }

 private:
  void arrived() override { sink_.child_ended(*status_); }

  SimBackEnd& parent_;
  ChildSink& sink_;
  const bool dies_with_parent_;
  SimProcess* process_ = nullptr;  // null when it has ended
  int pid_ = 0;
  std::optional<ExitStatus> status_;
};

// Finds a program by its path, or, if `name` has no slash, by the last part of its path.
const Program& find_program(Simulation& world, const std::string& name) {
  for (const auto& [path, program] : world.programs()) {
    const bool is_short = name.find('/') == std::string::npos;
    if (path == name || (is_short && path.ends_with("/" + name))) return program;
  }
  throw Error(ENOENT, "start", name);
}

// The child's end of one of its streams, and ours.
std::unique_ptr<PipeEnd> make_input(ChildStream stream, SimBackEnd& child, SimBackEnd& parent,
                                    const std::string& name, std::unique_ptr<PipeEnd>& ours) {
  if (stream != ChildStream::pipe) return make_null_end(name);
  PipeEnds ends = make_pipe(child, parent, name);
  ours = std::move(ends.writing);
  return std::move(ends.reading);
}

std::unique_ptr<PipeEnd> make_output(ChildStream stream, SimBackEnd& child, SimBackEnd& parent,
                                     const std::string& name, std::unique_ptr<PipeEnd>& ours) {
  if (stream != ChildStream::pipe) return make_null_end(name);
  PipeEnds ends = make_pipe(parent, child, name);
  ours = std::move(ends.reading);
  return std::move(ends.writing);
}

}  // namespace

std::unique_ptr<runtime_detail::Child> start_child(SimBackEnd& parent,
                                                   const ProcessOptions& options, ChildSink& sink,
                                                   runtime_detail::ChildPipes& pipes) {
  Host& host = parent.host();
  const Program& program = find_program(host.world(), options.program);
  SimProcess& process = host.add_process();
  SimBackEnd& back_end = process.back_end();
  const std::string of = " of " + options.program;
  process.set_standard_input(
      make_input(options.input, back_end, parent, "input" + of, pipes.input));
  process.set_standard_error(
      make_output(options.error, back_end, parent, "error output" + of, pipes.error));
  std::shared_ptr<PipeEnd> output =
      make_output(options.output, back_end, parent, "output" + of, pipes.output);
  process.set_standard_output(output);

  auto child = std::make_unique<SimChild>(parent, sink, options.dies_with_parent);
  child->watch(process);
  host.trace("started_child", {{"pid", process.pid()}, {"program", options.program}});
  process.start([&]() {
    PipeWriter shared(share_end(std::move(output)));
    return program(ProgramStart(options.arguments, options.environment, std::move(shared)));
  });
  return child;
}

}  // namespace coracle::sim
