// The parent's side of a child process on a simulated host. Internal.
#pragma once

#include <memory>

#include <coracle/runtime/core/child.h>

namespace coracle::sim {

class SimBackEnd;

// Starts one of the world's programs, like BackEnd::spawn_child().
[[nodiscard]] std::unique_ptr<runtime_detail::Child> start_child(SimBackEnd& parent,
                                                                 const ProcessOptions& options,
                                                                 runtime_detail::ChildSink& sink,
                                                                 runtime_detail::ChildPipes& pipes);

}  // namespace coracle::sim
