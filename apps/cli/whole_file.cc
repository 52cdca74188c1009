#include "apps/cli/whole_file.h"

#include <cerrno>
#include <exception>
#include <span>

#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/shielded.h>
#include "apps/page/page.h"
#include "apps/page/page_index.h"

namespace coracle::app {
namespace {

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

Task<> overwrite(std::string path, std::string_view content) {
  File file = co_await File::open(path, OpenMode::create);
  const std::uint64_t size = co_await file.size();
  co_await reserve(file, size, content.size());
  if (!content.empty()) co_await file.write_at(std::as_bytes(std::span(content)), 0);
  if (content.size() < size) co_await file.truncate(content.size());
}

Task<> write_file(std::string path, std::string_view content) {
  const bool exists = co_await file_exists(path);
  if (exists) {
    co_await shielded(kWriteTimeout, overwrite(path, content));
  } else {
    co_await replace_file(path, content);
  }
}

}  // namespace

Task<> write_whole_file(std::string_view path, std::string_view content) {
  return write_file(std::string(path), content);
}

Task<> demand_own_page(std::string path) {
  const bool exists = co_await file_exists(path);
  if (!exists) co_return;
  const std::string page = co_await read_file(path, kAnySize);
  if (page.empty() || is_replay_page(page) || is_index_page(page)) co_return;
  throw Error(EEXIST, "write", path + " (coracle did not write it: choose another folder)");
}

}  // namespace coracle::app
