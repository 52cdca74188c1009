#include <coracle/raft/disk/segment_files.h>

#include <algorithm>
#include <cerrno>
#include <exception>
#include <span>
#include <string_view>

#include <coracle/runtime/error.h>
#include <coracle/runtime/files/log_writer.h>

namespace coracle::raft {
namespace {

constexpr std::string_view kUnfinished = ".new";

// Makes the file of a segment, reserves its space, and writes its header.
Task<> fill(std::string path, SegmentHeader header) {
  File file = co_await File::open(path, OpenMode::replace);
  co_await file.allocate(0, header.size);
  const std::vector<std::byte> block = segment_header_block(header);
  co_await file.write_durably_at(block, 0);
}

bool is_unfinished(std::string_view name) {
  if (!name.ends_with(kUnfinished)) return false;
  name.remove_suffix(kUnfinished.size());
  return segment_number(name).has_value();
}

}  // namespace

bool says_disk_is_full(const Error& error) {
  if (error.operation() == to_string(FileAction::sync_directory)) return false;
  return error.code() == std::errc::no_space_on_device || error.code().value() == EDQUOT;
}

std::string SegmentFiles::path_of(std::uint64_t number) const {
  return directory_ + "/" + segment_name(number);
}

Task<SegmentNames> SegmentFiles::list() const {
  SegmentNames found;
  const std::vector<std::string> names = co_await list_directory(directory_);
  for (const std::string& name : names) {
    if (segment_number(name)) found.segments.push_back(name);
    if (is_unfinished(name)) found.unfinished.push_back(name);
  }
  std::ranges::sort(found.segments, {},
                    [](const std::string& name) { return segment_number(name); });
  co_return found;
}

Task<ServerId> SegmentFiles::owner() const {
  const SegmentNames names = co_await list();
  if (names.segments.empty()) throw Error(ENOENT, "read", directory_ + " (it has no segments)");
  const std::string path = directory_ + "/" + names.segments.front();
  const std::string content = co_await read_file(path, kAnySize);
  std::string why;
  const auto header = read_segment_header(std::as_bytes(std::span(content)), why);
  if (!header) throw Error(EBADMSG, "read", path + " (" + why + ")");
  co_return header->server;
}

// Uses another name until the file is complete and synced, so that a segment is never incomplete.
Task<std::shared_ptr<File>> SegmentFiles::make(SegmentHeader header,
                                               std::function<bool()> wants_zeros) const {
  const std::string path = path_of(header.number);
  const std::string unfinished = path + std::string(kUnfinished);
  std::exception_ptr failure;
  try {
    co_await fill(unfinished, header);
    if (wants_zeros)
      co_await LogWriter::write_zeros(unfinished, kSegmentHeaderBytes, header.size, wants_zeros);
  } catch (const Error&) {
    failure = std::current_exception();
  }
  if (failure != nullptr) {
    co_await remove_file(unfinished);
    std::rethrow_exception(failure);
  }
  co_await rename_file(unfinished, path);
  co_await sync_directory(directory_);
  co_return co_await update(header.number);
}

Task<std::shared_ptr<File>> SegmentFiles::update(std::uint64_t number) const {
  File file = co_await File::open(path_of(number), OpenMode::update);
  co_return std::make_shared<File>(std::move(file));
}

Task<std::shared_ptr<File>> SegmentFiles::read(std::uint64_t number) {
  const auto open = std::ranges::find(open_, number, &Open::number);
  if (open != open_.end()) {
    std::rotate(open, std::next(open), open_.end());
    co_return open_.back().file;
  }
  File file = co_await File::open(path_of(number), OpenMode::read);
  auto shared = std::make_shared<File>(std::move(file));
  keep(number, shared);
  co_return shared;
}

void SegmentFiles::forget(std::uint64_t number) {
  std::erase_if(open_, [=](const Open& open) { return open.number == number; });
}

// A read in progress keeps its file open even if the file is dropped from the list.
void SegmentFiles::keep(std::uint64_t number, std::shared_ptr<File> file) {
  forget(number);
  if (open_.size() == kOpenMax) open_.erase(open_.begin());
  open_.push_back({.number = number, .file = std::move(file)});
}

}  // namespace coracle::raft
