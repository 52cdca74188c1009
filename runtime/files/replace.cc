// The functions of file.h that write a whole file.
#include <cerrno>
#include <chrono>
#include <exception>
#include <span>
#include <utility>

#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/files/draft.h>
#include <coracle/runtime/files/page_cache.h>
#include <coracle/runtime/shielded.h>

namespace coracle {
namespace {

constexpr Duration kOverwriteTimeout = std::chrono::minutes(1);

Task<> write_and_rename(File draft, std::string path, std::string_view content) {
  const std::string name = draft.path();
  {
    File file = std::move(draft);
    co_await file.write_durably_at(std::as_bytes(std::span(content)), 0);
  }
  try {
    co_await rename_file(name, path);
  } catch (const Error& error) {
    if (error.code() != std::errc::device_or_resource_busy) throw;
    throw Error(EBUSY, "replace",
                path +
                    " (it is mounted by itself, so this cannot be atomic: mount its directory, "
                    "or write it in place with replace_or_overwrite_file())");
  }
  co_await sync_directory(parent_directory(path));
}

Task<> replace_path(std::string given, std::string_view content) {
  const std::string path = co_await named_file_to_replace(given);
  File draft = co_await make_draft_file(path);
  const std::string name = draft.path();
  co_await finish_draft(name, write_and_rename(std::move(draft), path, content));
}

// Extends a file, so that a full disk refuses new content before the old one is lost. A device such
// as /dev/stdout needs no space.
Task<> reserve(File& file, std::uint64_t size, std::uint64_t wanted) {
  if (wanted <= size) co_return;
  std::exception_ptr failure;
  try {
    co_await file.allocate(size, wanted - size);
  } catch (const Error& error) {
    if (error.code() != std::errc::no_such_device) failure = std::current_exception();
  }
  if (!failure) co_return;
  co_await file.truncate(size);  // some of the space may have been there
  std::rethrow_exception(failure);
}

Task<> overwrite_path(std::string path, std::string_view content) {
  File file = co_await File::open(path, OpenMode::create);
  const std::uint64_t size = co_await file.size();
  try {
    if (size > 0) co_await drop_from_cache(file);  // an earlier attempt may have failed
  } catch (const Error& error) {
    if (error.code() != std::errc::invalid_argument) throw;  // it cannot be synced
  }
  co_await reserve(file, size, content.size());
  if (!content.empty()) co_await file.write_at(std::as_bytes(std::span(content)), 0);
  if (content.size() < size) co_await file.truncate(content.size());
  try {
    co_await file.datasync();
    co_await sync_directory(parent_directory(path));  // this or a failed attempt may have made it
  } catch (const Error& error) {
    const bool cannot_sync = error.code() == std::errc::invalid_argument ||  // a device
                             error.code() == std::errc::permission_denied;   // the directory
    if (!cannot_sync) throw;
  }
}

Task<> replace_or_overwrite_path(std::string path, std::string_view content) {
  try {
    co_await replace_file(path, content);
    co_return;
  } catch (const Error& error) {
    const std::error_code code = error.code();
    if (code != std::errc::device_or_resource_busy && code != std::errc::read_only_file_system &&
        code != std::errc::permission_denied && code != std::errc::operation_not_permitted) {
      throw;
    }
  }
  co_await overwrite_file(path, content);
}

}  // namespace

Task<> replace_file(std::string_view path, std::string_view content) {
  return replace_path(std::string(path), content);
}

Task<> overwrite_file(std::string_view path, std::string_view content) {
  return shielded(kOverwriteTimeout, overwrite_path(std::string(path), content));
}

Task<> replace_or_overwrite_file(std::string_view path, std::string_view content) {
  return replace_or_overwrite_path(std::string(path), content);
}

}  // namespace coracle
