#include <coracle/runtime/standard_output.h>

#include <cerrno>
#include <cstdio>
#include <iostream>
#include <system_error>

namespace coracle {

int finish_output(int status) {
  std::cout.flush();
  const bool is_written = std::fflush(stdout) == 0;
  const int reason = errno;
  if (is_written && std::ferror(stdout) == 0) return status;
  std::cerr << program_invocation_short_name
            << ": cannot write to standard output; some output is missing";
  if (!is_written) std::cerr << ": " << std::generic_category().message(reason);
  std::cerr << '\n';
  std::clearerr(stdout);  // it is reported
  return kOutputFailed;
}

}  // namespace coracle
