// Safe use of standard input, output and error. Internal to log lines, failed checks and run().
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <coracle/runtime/time.h>

namespace coracle {

// Opens placeholders for standard streams that are closed. Otherwise, the next file or socket would
// get the same number, and text for standard error would go there. Using the placeholders still
// fails.
void fill_closed_standard_streams();

// Makes a standard stream blocking, if the program that started this one has left it non-blocking.
// Otherwise std::cout would lose what its reader does not accept at once. May be called after a
// fork.
void make_blocking(int stream);

// Returns    true if printing to standard output has failed because its reader is gone, as in
//            `program | head -1`. Cheap as long as nothing has failed.
[[nodiscard]] bool prints_to_nobody();

// Writes what std::cout and printf have buffered, because something else will write to standard
// output next.
void flush_prints();

// Writes to the standard stream `stream`, or to a copy of its descriptor, what that accepts without
// waiting. Needs no flag of the stream, because other processes may share it.
//   Returns    how many bytes were written, or -1 with errno; EAGAIN if the stream is full.
[[nodiscard]] std::ptrdiff_t write_without_waiting(int stream, std::string_view text);

// Writes as much of `text` to standard error as that accepts within `patience`. Never waits longer
// for a reader, and changes no flags of the stream, because other processes may share it.
//   Returns    how many bytes were written; all of them if nothing can ever read them.
std::size_t write_standard_error(std::string_view text, Duration patience);

// For what goes to standard error without being a log line, such as the last error of a program.
//   Returns    `text`; if the log is JSON, a line with `text` as its message. Both end with a
//   newline.
[[nodiscard]] std::string in_log_format(std::string_view level, std::string_view event,
                                        std::string_view text);

namespace log_detail {
// Returns    the time for a log line, on a thread without a loop.
[[nodiscard]] std::string time_of_day();
}  // namespace log_detail

}  // namespace coracle
