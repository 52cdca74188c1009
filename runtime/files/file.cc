#include <coracle/runtime/file.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/file_operation.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/files/draft.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle {
namespace {

std::string subject_of(const FileCall& call) {
  return call.to == nullptr ? *call.path : *call.path + " to " + *call.to;
}

// Does what `call` asks.
//   Returns    its value.
//   Throws     Error with the action and the path.
Task<std::int64_t> perform(FileCall call) {
  const FileOutcome outcome = co_await FileOperation(call);
  const FileResult& result = outcome.result;
  if (result.error != 0) throw Error(result.error, to_string(outcome.action), subject_of(call));
  co_return result.value;
}

Task<std::string> read_path(std::string path, std::size_t bytes_max) {
  constexpr std::uint64_t kLeastStep = std::uint64_t{64} << 10;
  File file = co_await File::open(path, OpenMode::read);
  const std::uint64_t size = co_await file.size();  // 0 for many files that are not on a disk
  if (size > bytes_max) throw Error(EFBIG, "read", path);
  std::string text;
  for (;;) {
    const std::size_t begin = text.size();
    const std::size_t step = std::max({kLeastStep, size + 1, std::uint64_t{begin}});
    text.resize(begin + step);
    const std::span<char> rest = std::span(text).subspan(begin);
    const std::size_t count = co_await file.read_at(std::as_writable_bytes(rest), begin);
    text.resize(begin + count);
    if (text.size() > bytes_max) throw Error(EFBIG, "read", path);
    if (count < step) co_return text;
  }
}

Task<> write_and_rename(File draft, std::string path, std::string_view content) {
  const std::string name = draft.path();
  {
    File file = std::move(draft);
    co_await file.write_durably_at(std::as_bytes(std::span(content)), 0);
  }
  co_await rename_file(name, path);
  co_await sync_directory(parent_directory(path));
}

Task<> replace_path(std::string path, std::string_view content) {
  File draft = co_await make_draft_file(path);
  const std::string name = draft.path();
  co_await finish_draft(name, write_and_rename(std::move(draft), path, content));
}

Task<> rename_path(std::string from, std::string to) {
  co_await perform({.action = FileAction::rename, .path = &from, .to = &to});
}

// For actions that need only a path.
Task<std::uint64_t> perform_on_path(FileAction action, std::string path) {
  co_return static_cast<std::uint64_t>(co_await perform({.action = action, .path = &path}));
}

Task<bool> ask_about_path(FileAction action, std::string path) {
  co_return co_await perform({.action = action, .path = &path}) != 0;
}

// A file system that cannot sync directories returns EINVAL. No retry and no other call would help,
// so this logs a warning instead of failing.
Task<> sync_path(std::string path) {
  try {
    co_await perform({.action = FileAction::sync_directory, .path = &path});
  } catch (const Error& error) {
    if (error.code() != std::errc::invalid_argument) throw;
    if (!Loop::current().back_end().meets_first_unsynced_directory()) co_return;
    log_warn(
        "directory_not_synced path=\"{}\" reason=\"this file system cannot sync directories: a "
        "power failure may undo creating, renaming and removing files; keep important data on a "
        "local disk\"",
        path);
  }
}

Task<std::string> make_temporary(std::string prefix) {
  std::string made;
  co_await perform(
      {.action = FileAction::make_temporary_directory, .path = &prefix, .text = &made});
  co_return made;
}

Task<std::string> follow_links(std::string path) {
  std::string target;
  const std::int64_t is_file =
      co_await perform({.action = FileAction::follow_links, .path = &path, .text = &target});
  if (is_file == 0) throw Error(EINVAL, "replace", path + " (it is not a regular file)");
  co_return target;
}

Task<std::vector<std::string>> list_path(std::string path) {
  std::vector<std::string> names;
  co_await perform({.action = FileAction::list_directory, .path = &path, .names = &names});
  co_return names;
}

}  // namespace

// Counts an operation in progress, so that the file is not closed during it.
class File::Use {
 public:
  explicit Use(File& file) : file_(file) { ++file_.operations_; }
  Use(const Use&) = delete;
  Use& operator=(const Use&) = delete;
  ~Use() { --file_.operations_; }

 private:
  File& file_;
};

Task<File> File::open_path(std::string path, OpenMode mode) {
  const std::int64_t descriptor =
      co_await perform({.action = FileAction::open, .path = &path, .mode = mode});
  co_return File(static_cast<int>(descriptor), path);
}

Task<File> File::open(std::string_view path, OpenMode mode) {
  return open_path(std::string(path), mode);
}

Task<File> File::open_path_below(std::string directory, std::string path) {
  const bool has_nul = path.find('\0') != path.npos;  // the system would see only what is before it
  if (has_nul) throw Error(ENOENT, "open", quote(path));
  const std::int64_t descriptor =
      co_await perform({.action = FileAction::open_below, .path = &directory, .to = &path});
  co_return File(static_cast<int>(descriptor), directory + "/" + path);
}

Task<File> File::open_below(std::string_view directory, std::string_view path) {
  return open_path_below(std::string(directory), std::string(path));
}

File::File(File&& other) noexcept
    : descriptor_(std::exchange(other.descriptor_, -1)), path_(std::move(other.path_)) {
  CORACLE_CHECK(other.operations_ == 0,
                "a file must not be moved while an operation is in progress");
}

File& File::operator=(File&& other) noexcept {
  if (this == &other) return *this;
  CORACLE_CHECK(other.operations_ == 0,
                "a file must not be moved while an operation is in progress");
  close();
  descriptor_ = std::exchange(other.descriptor_, -1);
  path_ = std::move(other.path_);
  return *this;
}

File::~File() { close(); }

void File::close() noexcept {
  CORACLE_CHECK(operations_ == 0, "a file must not be closed while an operation is in progress");
  if (descriptor_ >= 0) close_file(descriptor_);
}

Task<std::size_t> File::read_at(std::span<std::byte> buffer, std::uint64_t offset) {
  const Use use(*this);
  co_return static_cast<std::size_t>(co_await perform({.action = FileAction::read,
                                                       .path = &path_,
                                                       .descriptor = descriptor_,
                                                       .into = buffer,
                                                       .offset = offset}));
}

Task<> File::write_at(std::span<const std::byte> bytes, std::uint64_t offset) {
  const Use use(*this);
  co_await perform({.action = FileAction::write,
                    .path = &path_,
                    .descriptor = descriptor_,
                    .from = bytes,
                    .offset = offset});
}

Task<> File::write_durably_at(std::span<const std::byte> bytes, std::uint64_t offset) {
  const Use use(*this);
  co_await perform({.action = FileAction::write,
                    .path = &path_,
                    .descriptor = descriptor_,
                    .from = bytes,
                    .offset = offset,
                    .then_datasync = true});
}

Task<std::uint64_t> File::size() {
  const Use use(*this);
  co_return static_cast<std::uint64_t>(
      co_await perform({.action = FileAction::size, .path = &path_, .descriptor = descriptor_}));
}

Task<WallTime> File::modified() {
  const Use use(*this);
  const std::int64_t time =
      co_await perform({.action = FileAction::modified, .path = &path_, .descriptor = descriptor_});
  co_return WallTime(std::chrono::nanoseconds(time));
}

Task<> File::truncate(std::uint64_t bytes) {
  const Use use(*this);
  co_await perform(
      {.action = FileAction::truncate, .path = &path_, .descriptor = descriptor_, .offset = bytes});
}

Task<> File::allocate(std::uint64_t offset, std::uint64_t length) {
  const Use use(*this);
  co_await perform({.action = FileAction::allocate,
                    .path = &path_,
                    .descriptor = descriptor_,
                    .offset = offset,
                    .length = length});
}

Task<> File::datasync() {
  const Use use(*this);
  co_await perform({.action = FileAction::datasync, .path = &path_, .descriptor = descriptor_});
}

std::string parent_directory(std::string_view path) {
  const std::size_t end = path.find_last_not_of('/');
  if (end == path.npos) return path.empty() ? "." : "/";
  const std::size_t slash = path.rfind('/', end);
  if (slash == path.npos) return ".";
  const std::size_t parent_end = path.find_last_not_of('/', slash);
  return parent_end == path.npos ? "/" : std::string(path.substr(0, parent_end + 1));
}

Task<std::string> read_file(std::string_view path, std::size_t bytes_max) {
  return read_path(std::string(path), bytes_max);
}

Task<> replace_file(std::string_view path, std::string_view content) {
  return replace_path(std::string(path), content);
}

Task<> rename_file(std::string_view from, std::string_view to) {
  return rename_path(std::string(from), std::string(to));
}

Task<bool> remove_file(std::string_view path) {
  return ask_about_path(FileAction::remove, std::string(path));
}

Task<std::uint64_t> remove_tree(std::string_view path) {
  return perform_on_path(FileAction::remove_tree, std::string(path));
}

Task<bool> make_directory(std::string_view path) {
  return ask_about_path(FileAction::make_directory, std::string(path));
}

Task<std::string> make_temporary_directory(std::string_view prefix) {
  return make_temporary(std::string(prefix));
}

Task<std::vector<std::string>> list_directory(std::string_view path) {
  return list_path(std::string(path));
}

Task<> sync_directory(std::string_view path) { return sync_path(std::string(path)); }

Task<bool> file_exists(std::string_view path) {
  return ask_about_path(FileAction::exists, std::string(path));
}

Task<std::string> file_to_replace(std::string_view path) { return follow_links(std::string(path)); }

Task<std::uint64_t> disk_use(std::string_view path) {
  return perform_on_path(FileAction::disk_use, std::string(path));
}

}  // namespace coracle
