// For programs whose result is their standard output: if the disk is full, the user must find out.
#pragma once

namespace coracle {

// The exit status of a program whose output could not be written (EX_IOERR of sysexits.h).
inline constexpr int kOutputFailed = 74;

// Flushes standard output at the end of main().
//   Returns    `status`; kOutputFailed if some output was lost, after printing the reason to
//              standard error, unless an earlier call has reported it.
[[nodiscard]] int finish_output(int status);

}  // namespace coracle
