#include <coracle/runtime/sim/disk_files.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <limits>
#include <span>
#include <vector>

#include <coracle/runtime/check.h>
#include <coracle/runtime/files/disk_space.h>

namespace coracle::sim {

using runtime_detail::FileResult;

namespace {

constexpr std::string_view kTemporaryNameCharacters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
constexpr int kTemporaryNameLength = 6;

// The process id in a lock file; 0 if there is none.
std::int64_t holder(const Node& node) {
  std::array<char, 24> text{};
  const std::size_t count = node.content.cached().read(std::as_writable_bytes(std::span(text)), 0);
  std::int64_t process = 0;
  std::from_chars(text.data(), text.data() + count, process);
  return process;
}

// Returns whether `node` is one of the directories on the way to `place`.
bool passes_through(const Place& place, const NodeRef& node) {
  for (const NodeRef& directory : place.way) {
    if (directory == node) return true;
  }
  return false;
}

// Removes everything below a directory, but at most `left` files and directories.
//   Returns    how many.
std::uint64_t remove_below(Tree& tree, Node& directory, std::uint64_t& left) {
  std::uint64_t removed = 0;
  const Names names = directory.names.cached();
  for (const auto& [name, node] : names) {
    if (node->directory) removed += remove_below(tree, *node, left);
    if (left == 0) break;
    tree.remove(directory, name);
    ++removed;
    --left;
  }
  return removed;
}

}  // namespace

FileResult DiskFiles::perform(const FileCall& call, int pid) {
  switch (call.action) {
    case FileAction::open:
      // So restarts pass a log from each way of writing to the same way, and to the other.
      if (call.way == FileWay::direct && pid % 4 >= 2) return FileResult::failed(EOPNOTSUPP);
      return open(*call.path, call.mode, pid);
    case FileAction::open_below: return open_below(*call.path, *call.to, pid);
    case FileAction::read: return read(call, pid);
    case FileAction::write: return write(call, pid);
    case FileAction::size: return size(call.descriptor, pid);
    case FileAction::modified: return modified(call.descriptor, pid);
    case FileAction::truncate: return truncate(call.descriptor, call.offset, pid);
    case FileAction::allocate: return allocate(call, pid);
    case FileAction::datasync: return datasync(call, pid);
    case FileAction::rename: return rename(*call.path, *call.to);
    case FileAction::remove: return remove(*call.path);
    case FileAction::remove_tree:
      return remove_tree(*call.path, std::numeric_limits<std::uint64_t>::max());
    case FileAction::make_directory: return make_directory(*call.path);
    case FileAction::make_temporary_directory:
      return make_temporary_directory(*call.path, *call.text);
    case FileAction::list_directory: return list_directory(*call.path, *call.names);
    case FileAction::sync_directory: return sync_directory(*call.path);
    case FileAction::exists: return exists(*call.path);
    case FileAction::follow_links: return follow_links(*call.path, *call.text);
    case FileAction::disk_use: return disk_use(*call.path, call.space);
    case FileAction::lock: return lock(*call.path, call.offset == kNoOffset, pid);
  }
  return FileResult::failed(ENOSYS);
}

void DiskFiles::fail(const FileCall& call, int pid) {
  if (call.action == FileAction::write) write_part(call, pid);
  if (call.action == FileAction::datasync) {
    Descriptor* open = find(call.descriptor, pid);
    if (open == nullptr) return;
    open->node->content.fail_sync(random_);
    if (call.way == FileWay::direct) open->node->content.drop_cache();
  }
}

std::string_view DiskFiles::interrupt(const FileCall& call, int pid) {
  const std::uint64_t fate = random_.below(3);
  if (fate == 0) return "nothing";
  if (fate == 1) {
    if (call.action == FileAction::write) {
      write_part(call, pid);
    } else if (call.action == FileAction::remove_tree) {
      const std::uint64_t removed = random_.below(4);
      static_cast<void>(remove_tree(*call.path, removed));
    } else {
      return "nothing";
    }
    return "part";
  }
  FileCall alone = call;  // without the caller's buffers, because the process is dying
  std::vector<std::string> names;
  std::string text;
  alone.names = &names;
  alone.text = &text;
  alone.space = nullptr;
  if (call.action == FileAction::read) return "all";
  const FileResult result = perform(alone, pid);
  if (gives_descriptor(call.action) && result.error == 0) close(static_cast<int>(result.value));
  return "all";
}

FileResult DiskFiles::open(const std::string& path, OpenMode mode, int pid) {
  const bool makes = mode != OpenMode::read && mode != OpenMode::update;
  const Place place = tree_.find(path);
  if (place.error != 0) return FileResult::failed(place.error);
  if (makes && place.slash) return FileResult::failed(EISDIR);
  NodeRef node = place.node;
  if (node != nullptr) {
    if (mode == OpenMode::create_new) return FileResult::failed(EEXIST);
    if (node->directory && mode != OpenMode::read) return FileResult::failed(EISDIR);
    if (!node->directory && place.slash) return FileResult::failed(ENOTDIR);
    if (mode == OpenMode::replace) node->content.resize(0);
  } else {
    if (!makes) return FileResult::failed(ENOENT);
    node = tree_.make(place, /*directory=*/false);
  }
  descriptors_.emplace(++last_descriptor_,
                       Descriptor{.node = node, .pid = pid, .writable = mode != OpenMode::read});
  return FileResult::succeeded(last_descriptor_);
}

// There are no links here.
FileResult DiskFiles::open_below(const std::string& directory, const std::string& path, int pid) {
  for (std::size_t begin = 0; begin <= path.size();) {
    const std::size_t end = std::min(path.find('/', begin), path.size());
    const std::string part = path.substr(begin, end - begin);
    if (part.empty() || part == "." || part == "..") return FileResult::failed(ENOENT);
    begin = end + 1;
  }
  const Place place = tree_.find(directory + "/" + path);
  if (place.node == nullptr || place.node->directory) return FileResult::failed(ENOENT);
  return open(directory + "/" + path, OpenMode::read, pid);
}

FileResult DiskFiles::lock(const std::string& path, bool only_reads, int pid) {
  const FileResult opened = open(path, only_reads ? OpenMode::read : OpenMode::create, pid);
  if (opened.error != 0) return opened;
  Descriptor& descriptor = descriptors_.at(static_cast<int>(opened.value));
  Node& node = *descriptor.node;
  const auto is_reader = [&](const auto& other) {
    return other.second.shares_lock && other.second.node == descriptor.node;
  };
  if (node.locked || (!only_reads && std::ranges::any_of(descriptors_, is_reader))) {
    const FileResult refused{.error = EBUSY, .value = node.locked ? holder(node) : -1};
    close(static_cast<int>(opened.value));
    return refused;
  }
  descriptor.shares_lock = only_reads;
  if (only_reads) return opened;
  node.locked = true;
  descriptor.locks = true;
  // Errors are ignored, because the id is only for people to read: a full disk must not prevent
  // locking.
  node.content.resize(0);
  const std::string text = std::to_string(pid) + "\n";
  if (free_sectors() > 0) node.content.write(std::as_bytes(std::span(text)), 0);
  return opened;
}

// Makes the checks in the same order as the kernel.
FileResult DiskFiles::rename(const std::string& from, const std::string& to) {
  const Place source = tree_.find(from);
  if (source.error != 0) return FileResult::failed(source.error);
  const Place target = tree_.find(to);
  if (target.error != 0) return FileResult::failed(target.error);
  if (source.name.empty() || target.name.empty()) return FileResult::failed(EBUSY);
  if (source.node == nullptr) return FileResult::failed(ENOENT);
  const bool directory = source.node->directory;
  if (!directory && (source.slash || target.slash)) return FileResult::failed(ENOTDIR);
  if (passes_through(target, source.node)) return FileResult::failed(EINVAL);
  if (target.node != nullptr) {
    if (passes_through(source, target.node)) return FileResult::failed(ENOTEMPTY);
    if (source.node == target.node) return FileResult::succeeded();
    if (directory && !target.node->directory) return FileResult::failed(ENOTDIR);
    if (!directory && target.node->directory) return FileResult::failed(EISDIR);
    if (!target.node->names.cached().empty()) return FileResult::failed(ENOTEMPTY);
  }
  tree_.move(source, target);
  return FileResult::succeeded();
}

FileResult DiskFiles::remove(const std::string& path) {
  const Place place = tree_.find(path);
  if (place.error == ENOENT) return FileResult::succeeded(0);
  if (place.error != 0) return FileResult::failed(place.error);
  if (place.name.empty()) return FileResult::failed(EISDIR);
  if (place.node == nullptr) return FileResult::succeeded(0);
  if (place.node->directory) return FileResult::failed(EISDIR);
  if (place.slash) return FileResult::failed(ENOTDIR);
  tree_.remove(place.directory(), place.name);
  return FileResult::succeeded(1);
}

FileResult DiskFiles::remove_tree(const std::string& path, std::uint64_t left) {
  const Place place = tree_.find(path);
  if (place.error == ENOENT) return FileResult::succeeded(0);
  if (place.error != 0) return FileResult::failed(place.error);
  if (place.name.empty())
    return FileResult::failed(place.way.size() == 1 ? EBUSY : EINVAL);  // the root, a dot
  if (place.node == nullptr) return FileResult::succeeded(0);
  if (!place.node->directory && place.slash) return FileResult::failed(ENOTDIR);
  std::uint64_t removed = 0;
  if (place.node->directory) removed = remove_below(tree_, *place.node, left);
  if (left == 0) return FileResult::succeeded(static_cast<std::int64_t>(removed));
  tree_.remove(place.directory(), place.name);
  return FileResult::succeeded(static_cast<std::int64_t>(removed + 1));
}

FileResult DiskFiles::make_directory(const std::string& path) {
  if (path.empty()) return FileResult::failed(EINVAL);
  bool made = false;
  for (std::size_t end = 0; end != path.size();) {
    end = std::min(path.find('/', end + 1), path.size());
    const Place place = tree_.find(std::string_view(path).substr(0, end));
    if (place.error != 0) return FileResult::failed(place.error);
    if (place.node != nullptr && !place.node->directory) return FileResult::failed(ENOTDIR);
    if (place.node != nullptr) continue;
    tree_.make(place, /*directory=*/true);
    made = true;
  }
  return FileResult::succeeded(made ? 1 : 0);
}

FileResult DiskFiles::make_temporary_directory(const std::string& prefix, std::string& path) {
  for (;;) {
    path = "/tmp/" + prefix;
    for (int i = 0; i < kTemporaryNameLength; ++i) {
      path += kTemporaryNameCharacters[random_.below(kTemporaryNameCharacters.size())];
    }
    const Place place = tree_.find(path);
    if (place.error != 0) return FileResult::failed(place.error);
    if (place.node != nullptr) continue;
    tree_.make(place, /*directory=*/true);
    return FileResult::succeeded();
  }
}

FileResult DiskFiles::list_directory(const std::string& path,
                                     std::vector<std::string>& names) const {
  const Place place = tree_.find(path);
  if (place.error != 0) return FileResult::failed(place.error);
  if (place.node == nullptr) return FileResult::failed(ENOENT);
  if (!place.node->directory) return FileResult::failed(ENOTDIR);
  for (const auto& [name, node] : place.node->names.cached()) names.push_back(name);
  return FileResult::succeeded();
}

FileResult DiskFiles::sync_directory(const std::string& path) {
  const Place place = tree_.find(path);
  if (place.error != 0) return FileResult::failed(place.error);
  if (place.node == nullptr) return FileResult::failed(ENOENT);
  if (!place.node->directory) return FileResult::failed(ENOTDIR);
  tree_.sync(*place.node);
  return FileResult::succeeded();
}

FileResult DiskFiles::disk_use(const std::string& path, DiskSpace* space) const {
  if (exists(path).value == 0) return FileResult::failed(ENOENT);
  if (!capacity_) return FileResult::succeeded(0);
  const std::uint64_t free = free_sectors();
  const std::uint64_t used = used_sectors();
  if (space != nullptr)
    *space = {.used_bytes = used * kSectorBytes, .free_bytes = free * kSectorBytes};
  if (free == 0) return FileResult::succeeded(100);
  return FileResult::succeeded(static_cast<std::int64_t>(100 * used / (used + free)));
}

FileResult DiskFiles::exists(const std::string& path) const {
  const Place place = tree_.find(path);
  if (place.error != 0 && place.error != ENOENT && place.error != ENOTDIR) {
    return FileResult::failed(place.error);
  }
  const bool found = place.error == 0 && place.node != nullptr;
  return FileResult::succeeded(found && (place.node->directory || !place.slash) ? 1 : 0);
}

// This disk has no links.
FileResult DiskFiles::follow_links(const std::string& path, std::string& target) const {
  target = path;
  const Place place = tree_.find(path);
  return FileResult::succeeded(place.node != nullptr && place.node->directory ? 0 : 1);
}

void DiskFiles::lose_power(
    const std::function<void(const std::string& path, std::string_view kept)>& kept) {
  descriptors_.clear();
  tree_.lose_names(random_);
  tree_.visit_all([&](const std::string& path, Node& node) {
    node.locked = false;
    const std::string_view what = node.content.lose_power(random_);
    if (!what.empty()) kept(path, what);
  });
}

}  // namespace coracle::sim
