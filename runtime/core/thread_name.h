// Names for our threads, which `top -H`, gdb and perf show. Internal.
#pragma once

#include <pthread.h>

#include <string>
#include <string_view>

namespace coracle {

// The system keeps 15 bytes.
inline void name_this_thread([[maybe_unused]] std::string_view name) {
#if defined(__linux__)
  ::pthread_setname_np(::pthread_self(), std::string(name.substr(0, 15)).c_str());
#endif
}

}  // namespace coracle
