#include <coracle/runtime/directory_lock.h>

#include <cerrno>
#include <utility>

#include <coracle/runtime/core/file_operation.h>
#include <coracle/runtime/core/outlived.h>
#include <coracle/runtime/error.h>

namespace coracle {

Task<DirectoryLock> DirectoryLock::acquire_path(std::string path, bool only_reads) {
  const FileCall call{
      .action = FileAction::lock, .path = &path, .offset = only_reads ? kNoOffset : 0};
  const runtime_detail::FileResult result = (co_await FileOperation(call)).result;
  if (result.error == 0) co_return DirectoryLock(static_cast<int>(result.value));
  if (only_reads && result.error == ENOENT) co_return DirectoryLock(-1);
  if (result.value < 0) path += " (held by a process that reads the directory)";
  if (result.value > 0) path += " (held by process " + std::to_string(result.value) + ")";
  throw Error(result.error, to_string(call.action), path);
}

Task<DirectoryLock> DirectoryLock::acquire(std::string_view directory) {
  return acquire_path(std::string(directory) + "/LOCK", /*only_reads=*/false);
}

Task<DirectoryLock> DirectoryLock::acquire_to_read(std::string_view directory) {
  return acquire_path(std::string(directory) + "/LOCK", /*only_reads=*/true);
}

DirectoryLock::DirectoryLock(DirectoryLock&& other) noexcept
    : descriptor_(std::exchange(other.descriptor_, -1)) {}

DirectoryLock& DirectoryLock::operator=(DirectoryLock&& other) noexcept {
  if (this == &other) return *this;
  release();
  descriptor_ = std::exchange(other.descriptor_, -1);
  return *this;
}

DirectoryLock::~DirectoryLock() { release(); }

void DirectoryLock::release() noexcept {
  if (descriptor_ < 0) return;
  if (Loop::current_or_null() == nullptr) fail_outlived("a DirectoryLock");
  close_file(descriptor_);
}

}  // namespace coracle
