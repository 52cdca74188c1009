// Pipes between simulated processes. Internal.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include <coracle/runtime/core/pipe_end.h>
#include <coracle/runtime/sim/sim_back_end.h>

namespace coracle::sim {

struct PipeEnds {
  std::unique_ptr<runtime_detail::PipeEnd> reading;
  std::unique_ptr<runtime_detail::PipeEnd> writing;
};

// Creates a pipe with a capacity of 64 KiB, whose ends belong to two processes.
[[nodiscard]] PipeEnds make_pipe(SimBackEnd& reader, SimBackEnd& writer, std::string_view name);

// Creates a second object for `end`, which exists as long as one of them.
[[nodiscard]] std::unique_ptr<runtime_detail::PipeEnd> share_end(
    std::shared_ptr<runtime_detail::PipeEnd> end);

// Creates an end that behaves like /dev/null: nothing can be read, and written data is lost.
[[nodiscard]] std::unique_ptr<runtime_detail::PipeEnd> make_null_end(std::string_view name);

}  // namespace coracle::sim
