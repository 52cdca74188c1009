// What the user of a command can name instead of a file: `-` for standard input or output, a named
// pipe, `<(command)`, or a character device. For binary data. Not available in a simulation.
#pragma once

#include <string>

#include <coracle/runtime/pipe_reader.h>
#include <coracle/runtime/pipe_writer.h>
#include <coracle/runtime/task.h>

namespace coracle {

[[nodiscard]] bool names_stream(const std::string& path);

// Open such a stream. With a named pipe, they wait for the process at its other end.
//   Throw      Error, also for a terminal.
//   Canceled   throw.
[[nodiscard]] Task<PipeReader> open_input_stream(std::string path);
[[nodiscard]] Task<PipeWriter> open_output_stream(std::string path);

}  // namespace coracle
