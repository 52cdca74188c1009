// The failed check for an object that outlives its loop. Internal.
#pragma once

#include <string>

#include <coracle/runtime/check.h>

namespace coracle {

// `object` says which: "the connection 127.0.0.1:7000".
[[noreturn]] inline void fail_outlived(const std::string& object) {
  fail_check("no object outlives its loop",
             object +
                 " must be destroyed before its loop ends, that is, before run() returns, and on "
                 "that loop's thread: declare it in a task, and also whatever keeps it, such as an "
                 "HttpClient");
}

}  // namespace coracle
