#include <coracle/runtime/file.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/file_operation.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/outlived.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/descriptor.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/files/disk_space.h>
#include <coracle/runtime/files/draft.h>
#include <coracle/runtime/files/page_cache.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle {

using runtime_detail::ScopeGuard;

namespace {

std::string subject_of(const FileCall& call) {
  const std::string paths = call.to == nullptr ? *call.path : *call.path + " to " + *call.to;
  return paths.find('\0') == paths.npos ? paths : quote(paths) + " (it contains a zero byte)";
}

// Does what `call` asks.
//   Returns    its value.
//   Throws     Error with the action and the path.
Task<std::int64_t> perform(FileCall call) {
  const FileOutcome outcome = co_await FileOperation(call);
  const runtime_detail::FileResult& result = outcome.result;
  if (result.error != 0) throw Error(result.error, to_string(outcome.action), subject_of(call));
  co_return result.value;
}

constexpr std::uint64_t kLeastStep = std::uint64_t{64} << 10;

// Waits before the first read, because a named pipe whose writer has not come yet looks empty. But
// not before later ones: if its writer had left before it was opened, only a read shows the end.
Task<std::string> read_pipe(int descriptor, const std::string& path, std::size_t bytes_max) {
  Descriptor pipe = Descriptor::borrow(descriptor);
  std::string text;
  std::vector<char> part(kLeastStep);
  for (bool must_wait = true;;) {
    if (must_wait) co_await pipe.readable();
    const FileOutcome read =
        co_await FileOperation({.action = FileAction::read,
                                .path = &path,
                                .descriptor = descriptor,
                                .into = std::as_writable_bytes(std::span(part)),
                                .offset = kNoOffset});
    must_wait = read.result.error == EAGAIN;
    if (must_wait) continue;
    if (read.result.error != 0) throw Error(read.result.error, "read", path);
    if (read.result.value == 0) co_return text;
    text.append(part.data(), static_cast<std::size_t>(read.result.value));
    if (text.size() > bytes_max) throw Error(EFBIG, "read", path);
  }
}

Task<std::string> read_path(std::string path, std::size_t bytes_max) {
  const std::int64_t opened =
      co_await perform({.action = FileAction::open, .path = &path, .allows_pipe = true});
  const int descriptor = static_cast<int>(opened);
  const ScopeGuard at_end([descriptor] { close_file(descriptor); });
  const std::int64_t found =  // 0 for many files that are not on a disk
      co_await perform({.action = FileAction::size, .path = &path, .descriptor = descriptor});
  const auto size = static_cast<std::uint64_t>(found);
  if (size > bytes_max) throw Error(EFBIG, "read", path);
  std::string text;
  for (;;) {
    const std::size_t begin = text.size();
    const std::size_t step = std::max({kLeastStep, size + 1, std::uint64_t{begin}});
    text.resize(begin + step);
    const std::span<char> rest = std::span(text).subspan(begin);
    const FileOutcome read = co_await FileOperation({.action = FileAction::read,
                                                     .path = &path,
                                                     .descriptor = descriptor,
                                                     .into = std::as_writable_bytes(rest),
                                                     .offset = begin});
    if (read.result.error == ESPIPE) co_return co_await read_pipe(descriptor, path, bytes_max);
    if (read.result.error != 0) throw Error(read.result.error, "read", path);
    const auto count = static_cast<std::size_t>(read.result.value);
    text.resize(begin + count);
    if (text.size() > bytes_max) throw Error(EFBIG, "read", path);
    if (count < step) co_return text;
  }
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

Task<std::string> follow_links(std::string path, OpenMode mode) {
  std::string target;
  const std::int64_t is_file = co_await perform(
      {.action = FileAction::follow_links, .path = &path, .mode = mode, .text = &target});
  if (is_file == 0) throw Error(EINVAL, "replace", path + " (it is not a regular file)");
  co_return target;
}

Task<std::string> follow_all_links(std::string path) {
  std::string target;
  co_await perform(
      {.action = FileAction::follow_links, .path = &path, .text = &target, .is_absolute = true});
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
  co_return File(static_cast<int>(descriptor), path, mode == OpenMode::append);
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
    : descriptor_(std::exchange(other.descriptor_, -1)),
      appends_(other.appends_),
      path_(std::move(other.path_)) {
  CORACLE_CHECK(other.operations_ == 0,
                "a file must not be moved while an operation is in progress");
}

File& File::operator=(File&& other) noexcept {
  if (this == &other) return *this;
  CORACLE_CHECK(other.operations_ == 0,
                "a file must not be moved while an operation is in progress");
  close();
  descriptor_ = std::exchange(other.descriptor_, -1);
  appends_ = other.appends_;
  path_ = std::move(other.path_);
  return *this;
}

File::~File() { close(); }

void File::close() noexcept {
  CORACLE_CHECK(operations_ == 0, "a file must not be closed while an operation is in progress");
  if (descriptor_ < 0) return;
  if (Loop::current_or_null() == nullptr) fail_outlived("the File " + path_);
  close_file(descriptor_);
}

Task<std::size_t> File::read_at(std::span<std::byte> buffer, std::uint64_t offset) {
  const Use use(*this);
  offset = std::min(offset, kNoOffset - 1);  // as invalid
  co_return static_cast<std::size_t>(co_await perform({.action = FileAction::read,
                                                       .path = &path_,
                                                       .descriptor = descriptor_,
                                                       .into = buffer,
                                                       .offset = offset}));
}

Task<> File::write(std::span<const std::byte> bytes, std::uint64_t offset, bool then_datasync) {
  CORACLE_CHECK(appends_ == (offset == kNoOffset),
                "a file must be written with append() if and only if its mode is OpenMode::append");
  const Use use(*this);
  co_await perform({.action = FileAction::write,
                    .path = &path_,
                    .descriptor = descriptor_,
                    .from = bytes,
                    .offset = offset,
                    .then_datasync = then_datasync});
}

Task<> File::write_at(std::span<const std::byte> bytes, std::uint64_t offset) {
  return write(bytes, std::min(offset, kNoOffset - 1), /*then_datasync=*/false);
}

Task<> File::write_durably_at(std::span<const std::byte> bytes, std::uint64_t offset) {
  return write(bytes, std::min(offset, kNoOffset - 1), /*then_datasync=*/true);
}

Task<> File::append(std::span<const std::byte> bytes) {
  return write(bytes, kNoOffset, /*then_datasync=*/false);
}

Task<std::uint64_t> File::size() {
  const Use use(*this);
  co_return static_cast<std::uint64_t>(
      co_await perform({.action = FileAction::size, .path = &path_, .descriptor = descriptor_}));
}

Task<WallTime> File::modified() { return time_of(/*any_change=*/false); }

Task<WallTime> File::changed() { return time_of(/*any_change=*/true); }

Task<WallTime> File::time_of(bool any_change) {
  const Use use(*this);
  const std::int64_t time = co_await perform({.action = FileAction::modified,
                                              .path = &path_,
                                              .descriptor = descriptor_,
                                              .any_change = any_change});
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

Task<> drop_from_cache(File& file) {
  co_await perform({.action = FileAction::datasync,
                    .path = &file.path(),
                    .descriptor = file.descriptor(),
                    .way = FileWay::uncached});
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

Task<std::string> file_to_replace(std::string_view path) {
  return follow_links(std::string(path), OpenMode::read);
}

Task<std::string> named_file_to_replace(std::string path) {
  return follow_links(std::move(path), OpenMode::replace);
}

Task<std::string> real_path(std::string_view path) { return follow_all_links(std::string(path)); }

Task<std::uint64_t> disk_use(std::string_view path) {
  return perform_on_path(FileAction::disk_use, std::string(path));
}

Task<DiskSpace> disk_space(std::string path) {
  DiskSpace space;
  const std::int64_t percent =
      co_await perform({.action = FileAction::disk_use, .path = &path, .space = &space});
  space.used_percent = static_cast<std::uint64_t>(percent);
  co_return space;
}

}  // namespace coracle
