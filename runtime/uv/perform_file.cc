#include <coracle/runtime/uv/perform_file.h>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#if defined(__linux__)
#include <linux/magic.h>
#include <sys/vfs.h>
#endif

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <filesystem>

#include <coracle/runtime/files/disk_space.h>

namespace coracle::runtime_detail::uv {
namespace {

// Only this user may access the files, whatever the umask allows, because they hold clients' data.
constexpr mode_t kFilePermissions = 0600;
constexpr mode_t kDirectoryPermissions = 0700;

// Repeats a system call if a signal interrupted it.
template <class Call>
auto retried(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

// Converts the result of a system call: -1 means that errno has the error.
FileResult judge(std::int64_t value) {
  if (value < 0) return {.error = errno, .value = 0};
  return {.error = 0, .value = value};
}

FileResult judge(const std::error_code& code, std::int64_t value) {
  return {.error = code.value(), .value = code ? 0 : value};
}

int open_flags(OpenMode mode) {
  switch (mode) {
    case OpenMode::read: return O_RDONLY;
    case OpenMode::update: return O_RDWR;
    case OpenMode::create: return O_RDWR | O_CREAT;
    case OpenMode::create_new: return O_RDWR | O_CREAT | O_EXCL;
    case OpenMode::replace: return O_RDWR | O_CREAT | O_TRUNC;
    case OpenMode::append: return O_WRONLY | O_CREAT | O_APPEND;
  }
  return O_RDONLY;
}

int open_descriptor(const std::string& path, int flags) {
  return retried([&] { return ::open(path.c_str(), flags | O_CLOEXEC, kFilePermissions); });
}

// Opening a named pipe would wait until somebody opens its other end, without O_NONBLOCK. Such a
// pipe is usually refused, because it cannot be read at an offset.
FileResult open(const std::string& path, OpenMode mode, bool allows_pipe) {
  int descriptor = open_descriptor(path, open_flags(mode) | O_NONBLOCK);
  // Another process has a lease on the file, and is giving it up now. (fcntl(2), F_SETLEASE)
  if (descriptor < 0 && errno == EWOULDBLOCK) descriptor = open_descriptor(path, open_flags(mode));
  if (descriptor < 0 || allows_pipe) return judge(descriptor);
  struct stat status{};
  if (mode != OpenMode::append && ::fstat(descriptor, &status) == 0 && S_ISFIFO(status.st_mode)) {
    ::close(descriptor);
    return FileResult::failed(EOPNOTSUPP);
  }
  ::fcntl(descriptor, F_SETFL, open_flags(mode) & O_APPEND);  // no longer O_NONBLOCK
  return judge(descriptor);
}

// ext4 and XFS also keep the page cache of readers coherent with direct writes. A lock lasts until
// the kernel lets go of the open file, so until its last write has ended.
//   Returns    0, or an errno value.
int set_way([[maybe_unused]] int descriptor, FileWay way) {
#if defined(__linux__)
  struct statfs system{};
  if (::fstatfs(descriptor, &system) == 0 &&
      (system.f_type == EXT4_SUPER_MAGIC || system.f_type == XFS_SUPER_MAGIC)) {
    const bool is_direct = way == FileWay::direct;
    if (::flock(descriptor, (is_direct ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0) return errno;
    return is_direct ? judge(::fcntl(descriptor, F_SETFL, O_DIRECT)).error
                     : judge(::flock(descriptor, LOCK_UN)).error;
  }
#endif
  return way == FileWay::after_direct ? 0 : EOPNOTSUPP;
}

FileResult open(const FileCall& call) {
  const FileResult opened = open(*call.path, call.mode, call.allows_pipe);
  const bool has_way = call.way == FileWay::direct || call.way == FileWay::after_direct;
  if (opened.error != 0 || !has_way) return opened;
  const int error = set_way(static_cast<int>(opened.value), call.way);
  if (error == 0) return opened;
  ::close(static_cast<int>(opened.value));
  return FileResult::failed(error);
}

// Opens the parts of `path` one by one, so that a link in it is noticed, even if somebody makes it
// just now.
FileResult open_below(const std::string& directory, const std::string& path) {
  int folder = open_descriptor(directory, O_PATH | O_DIRECTORY);
  for (std::size_t begin = 0; folder >= 0;) {
    const std::size_t end = std::min(path.find('/', begin), path.size());
    const std::string part = path.substr(begin, end - begin);
    const bool is_last = end == path.size();
    const bool is_name = !part.empty() && part != "." && part != "..";
    const int flags =
        O_CLOEXEC | O_NOFOLLOW | (is_last ? O_RDONLY | O_NONBLOCK : O_PATH | O_DIRECTORY);
    const int next = is_name ? retried([&] { return ::openat(folder, part.c_str(), flags); }) : -1;
    int error = is_name ? errno : ENOENT;
    struct stat status{};
    // A directory is no file, whether it may be listed or not.
    if (next < 0 && error == EACCES &&
        ::fstatat(folder, part.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0 &&
        !S_ISREG(status.st_mode)) {
      error = ENOENT;
    }
    ::close(folder);
    if (next < 0) {
      const bool is_link = error == ELOOP || error == ENOTDIR;
      return FileResult::failed(is_link ? ENOENT : error);
    }
    if (is_last && ::fstat(next, &status) == 0 && S_ISREG(status.st_mode)) return judge(next);
    if (is_last) {
      ::close(next);
      return FileResult::failed(ENOENT);
    }
    folder = next;
    begin = end + 1;
  }
  return judge(folder);
}

FileResult read(int descriptor, std::span<std::byte> into, std::uint64_t offset) {
  if (offset == kNoOffset) {
    return judge(retried([&] { return ::read(descriptor, into.data(), into.size()); }));
  }
  std::size_t done = 0;
  while (done < into.size()) {
    const ssize_t count = retried([&] {
      return ::pread(descriptor, into.data() + done, into.size() - done,
                     static_cast<off_t>(offset + done));
    });
    if (count < 0) return judge(count);
    if (count == 0) break;
    done += static_cast<std::size_t>(count);
  }
  return judge(static_cast<std::int64_t>(done));
}

FileResult write(int descriptor, std::span<const std::byte> from, std::uint64_t offset) {
  std::size_t done = 0;
  while (done < from.size()) {
    const ssize_t count = retried([&] {
      if (offset == kNoOffset) return ::write(descriptor, from.data() + done, from.size() - done);
      return ::pwrite(descriptor, from.data() + done, from.size() - done,
                      static_cast<off_t>(offset + done));
    });
    if (count < 0) return judge(count);
    done += static_cast<std::size_t>(count);
  }
  return judge(static_cast<std::int64_t>(done));
}

FileResult size(int descriptor) {
  struct stat status{};
  if (::fstat(descriptor, &status) != 0) return judge(-1);
  return judge(status.st_size);
}

FileResult modified(int descriptor, bool any_change) {
  struct stat status{};
  if (::fstat(descriptor, &status) != 0) return judge(-1);
  constexpr std::int64_t kPerSecond = 1'000'000'000;
  const timespec& time = any_change ? status.st_ctim : status.st_mtim;
  return judge(time.tv_sec * kPerSecond + time.tv_nsec);
}

// If the file system cannot reserve space, at least sets the size of the file.
FileResult grow(int descriptor, std::uint64_t end) {
  const FileResult now = size(descriptor);
  if (now.error != 0 || static_cast<std::uint64_t>(now.value) >= end) return {now.error, 0};
  return judge(retried([&] { return ::ftruncate(descriptor, static_cast<off_t>(end)); }));
}

FileResult allocate(int descriptor, std::uint64_t offset, std::uint64_t length) {
#if defined(__linux__)
  const FileResult reserved = judge(retried([&] {
    return ::fallocate(descriptor, 0, static_cast<off_t>(offset), static_cast<off_t>(length));
  }));
  if (reserved.error != EOPNOTSUPP) return reserved;
#endif
  return grow(descriptor, offset + length);
}

FileResult datasync(int descriptor, [[maybe_unused]] FileWay way) {
#if defined(__APPLE__)
  return judge(retried([&] { return ::fcntl(descriptor, F_FULLFSYNC); }));
#else
  const FileResult synced = judge(retried([&] { return ::fdatasync(descriptor); }));
  // It is only advice: where it is refused, as by a filter of system calls, nothing else helps.
  if (way == FileWay::uncached) ::posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
  return synced;
#endif
}

FileResult sync_directory(const std::string& path) {
  const int descriptor = open_descriptor(path, O_RDONLY | O_DIRECTORY);
  if (descriptor < 0) return judge(-1);
  const FileResult result = judge(retried([&] { return ::fsync(descriptor); }));
  ::close(descriptor);
  return result;
}

FileResult remove(const std::string& path) {
  if (::unlink(path.c_str()) == 0) return judge(1);
  return errno == ENOENT ? judge(0) : judge(-1);
}

FileResult remove_tree(const std::string& path) {
  std::error_code code;
  const std::uintmax_t count = std::filesystem::remove_all(path, code);
  return judge(code, static_cast<std::int64_t>(count));
}

// Creates the last directory of `path`. Tries mkdir first and checks afterwards, so that it does
// not matter if another process creates the directory at the same time.
FileResult make_one_directory(const std::string& path) {
  if (::mkdir(path.c_str(), kDirectoryPermissions) == 0) return judge(1);
  const FileResult refused = judge(-1);
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0) return refused;
  return S_ISDIR(status.st_mode) ? FileResult::succeeded(0) : FileResult::failed(ENOTDIR);
}

FileResult make_directory(const std::string& path) {
  if (path.empty()) return FileResult::failed(EINVAL);
  FileResult made;
  for (std::size_t end = 0; end != path.size();) {
    end = std::min(path.find('/', end + 1), path.size());
    const FileResult one = make_one_directory(path.substr(0, end));
    if (one.error != 0) return one;
    made.value |= one.value;
  }
  return made;
}

FileResult make_temporary_directory(const std::string& prefix, std::string& path) {
  const char* place = std::getenv("TMPDIR");
  path = place != nullptr && *place != '\0' ? place : "/tmp";
  path.append("/").append(prefix).append("XXXXXX");
  return judge(::mkdtemp(path.data()) == nullptr ? -1 : 0);
}

FileResult list_directory(const std::string& path, std::vector<std::string>& names) {
  std::error_code code;
  std::filesystem::directory_iterator entry(path, code);
  for (; !code && entry != std::filesystem::directory_iterator(); entry.increment(code)) {
    names.push_back(entry->path().filename().string());
  }
  std::sort(names.begin(), names.end());
  return judge(code, 0);
}

FileResult exists(const std::string& path) {
  struct stat status{};
  if (::lstat(path.c_str(), &status) == 0) return judge(1);
  return errno == ENOENT || errno == ENOTDIR ? judge(0) : judge(-1);
}

// A link may lead to a file that is yet to be made. With OpenMode::replace, one that stands for an
// open descriptor, such as /dev/stdout, counts as no regular file.
FileResult follow_links(const FileCall& call) {
  const std::string& path = *call.path;
  constexpr int kLinksMax = 40;
  struct stat status{};
  const bool is_there = ::stat(path.c_str(), &status) == 0;
  if (!is_there && errno != ENOENT && errno != ENOTDIR) return judge(-1);
  std::error_code code;
  std::filesystem::path place = path;
  if (is_there && call.is_absolute) place = std::filesystem::canonical(place, code);
  for (int links = 0; links < kLinksMax; ++links) {
    std::error_code no_link;
    const std::filesystem::path next = std::filesystem::read_symlink(place, no_link);
    if (no_link) break;
    const std::string folder = std::filesystem::canonical(place.parent_path(), no_link).string();
    if (call.mode == OpenMode::replace && folder.starts_with("/proc/")) return judge(0);
    place = place.parent_path() / next;
  }
  *call.text = place.string();
  return judge(code, !is_there || S_ISREG(status.st_mode) ? 1 : 0);
}

// Rounds up, as df does. Space reserved for the superuser counts neither as used nor as free.
FileResult disk_use(const std::string& path, DiskSpace* space) {
  struct statvfs status{};
  if (retried([&] { return ::statvfs(path.c_str(), &status); }) != 0) return judge(-1);
  const std::uint64_t used = status.f_blocks - status.f_bfree;
  const std::uint64_t all = used + status.f_bavail;
  if (space != nullptr)
    *space = {.used_bytes = used * status.f_frsize,
              .free_bytes = status.f_bavail * status.f_frsize};
  if (all == 0) return judge(0);  // a file system without a size, e.g. /proc
  return judge(static_cast<std::int64_t>((100 * used + all - 1) / all));
}

// The process id in the lock file; 0 if there is none.
std::int64_t holder(int descriptor) {
  std::array<char, 24> text{};
  const ssize_t count = ::pread(descriptor, text.data(), text.size(), 0);
  std::int64_t process = 0;
  if (count > 0) std::from_chars(text.data(), text.data() + count, process);
  return process;
}

// Errors are ignored, because the id is only for people to read: a full disk must not prevent
// locking.
void write_holder(int descriptor) {
  const std::string text = std::to_string(::getpid()) + "\n";
  if (::ftruncate(descriptor, 0) != 0) return;
  static_cast<void>(write(descriptor, std::as_bytes(std::span(text)), 0));
}

bool share_lock(int descriptor) {
  return retried([&] { return ::flock(descriptor, LOCK_SH | LOCK_NB); }) == 0;
}

// If readers hold the lock, the file names a process that has ended. Then the holder is -1.
FileResult refuse_lock(int descriptor) {
  FileResult refused = judge(-1);
  if (refused.error == EWOULDBLOCK)
    refused = {.error = EBUSY, .value = share_lock(descriptor) ? -1 : holder(descriptor)};
  ::close(descriptor);
  return refused;
}

FileResult lock(const std::string& path) {
  const int descriptor = open_descriptor(path, O_RDWR | O_CREAT);
  if (descriptor < 0) return judge(-1);
  if (retried([&] { return ::flock(descriptor, LOCK_EX | LOCK_NB); }) == 0) {
    write_holder(descriptor);
    return judge(descriptor);
  }
  return refuse_lock(descriptor);
}

FileResult lock_to_read(const std::string& path) {
  const int descriptor = open_descriptor(path, O_RDONLY);
  if (descriptor < 0 || share_lock(descriptor)) return judge(descriptor);
  return refuse_lock(descriptor);
}

}  // namespace

FileResult perform_file(const FileCall& call) noexcept {
  switch (call.action) {
    case FileAction::open: return open(call);
    case FileAction::open_below: return open_below(*call.path, *call.to);
    case FileAction::read: return read(call.descriptor, call.into, call.offset);
    case FileAction::write: return write(call.descriptor, call.from, call.offset);
    case FileAction::size: return size(call.descriptor);
    case FileAction::modified: return modified(call.descriptor, call.any_change);
    case FileAction::truncate:
      return judge(
          retried([&] { return ::ftruncate(call.descriptor, static_cast<off_t>(call.offset)); }));
    case FileAction::allocate: return allocate(call.descriptor, call.offset, call.length);
    case FileAction::datasync: return datasync(call.descriptor, call.way);
    case FileAction::rename: return judge(::rename(call.path->c_str(), call.to->c_str()));
    case FileAction::remove: return remove(*call.path);
    case FileAction::remove_tree: return remove_tree(*call.path);
    case FileAction::make_directory: return make_directory(*call.path);
    case FileAction::make_temporary_directory:
      return make_temporary_directory(*call.path, *call.text);
    case FileAction::list_directory: return list_directory(*call.path, *call.names);
    case FileAction::sync_directory: return sync_directory(*call.path);
    case FileAction::exists: return exists(*call.path);
    case FileAction::follow_links: return follow_links(call);
    case FileAction::disk_use: return disk_use(*call.path, call.space);
    case FileAction::lock:
      return call.offset == kNoOffset ? lock_to_read(*call.path) : lock(*call.path);
  }
  return {.error = ENOSYS, .value = 0};
}

}  // namespace coracle::runtime_detail::uv
