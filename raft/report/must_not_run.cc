#include <coracle/raft/must_not_run.h>

#include <cerrno>

namespace coracle::raft {

MustNotRun::MustNotRun(std::string_view directory, const std::string& why)
    : Error(EPERM, "start on", std::string(directory) + " (" + why + ")") {}

}  // namespace coracle::raft
