#include <coracle/runtime/core/file_operation.h>

#include <system_error>

#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>

namespace coracle {

using runtime_detail::FileResult;

std::string_view to_string(FileAction action) {
  switch (action) {
    case FileAction::open: return "open";
    case FileAction::open_below: return "open";
    case FileAction::read: return "read";
    case FileAction::write: return "write";
    case FileAction::size: return "get size of";
    case FileAction::modified: return "get time of";
    case FileAction::truncate: return "truncate";
    case FileAction::allocate: return "allocate";
    case FileAction::datasync: return "datasync";
    case FileAction::rename: return "rename";
    case FileAction::remove: return "remove";
    case FileAction::remove_tree: return "remove tree";
    case FileAction::make_directory: return "make directory";
    case FileAction::make_temporary_directory: return "make temporary directory";
    case FileAction::list_directory: return "list directory";
    case FileAction::sync_directory: return "sync directory";
    case FileAction::exists: return "look for";
    case FileAction::follow_links: return "follow links of";
    case FileAction::disk_use: return "get disk use of";
    case FileAction::lock: return "lock";
  }
  return "unknown";
}

bool FileOperation::try_complete() {
  const auto has_zero = [](const std::string* path) {
    return path != nullptr && path->find('\0') != path->npos;
  };
  if (call.descriptor >= 0 || (!has_zero(call.path) && !has_zero(call.to))) return false;
  result = FileResult::failed(EINVAL);
  return true;
}

void FileOperation::start() {
  runtime_detail::BackEnd& back_end = fiber()->loop().back_end();
  if (back_end.file_observer()) back_end.file_observer()(call);
  try {
    back_end.perform_file(*this);
    fiber()->loop().statistics().file_operations.add();
  } catch (const std::system_error& no_thread) {
    result = FileResult::failed(no_thread.code().value());
    complete();
  }
}

void FileOperation::ended(bool ran) {
  runtime_detail::LoopStatistics& statistics = fiber()->loop().statistics();
  statistics.file_operations.subtract();
  if (!ran) return finish_canceled();
  const auto count = [](auto& tallies, FileAction action) {
    tallies[static_cast<std::size_t>(action)].add();
  };
  if (call.action != first_) count(statistics.files_ended, first_);
  count(statistics.files_ended, call.action);
  if (result.error != 0) count(statistics.files_failed, call.action);
  const bool syncs =
      call.action == FileAction::datasync || call.action == FileAction::sync_directory;
  if (syncs) statistics.sync_seconds.observe(result.took);
  complete();
}

void FileOperation::on_cancel() { fiber()->loop().back_end().cancel(*this); }

void FileOperation::on_tear_down() {
  const bool performed = waiting() ? fiber()->loop().back_end().abandon(*this) : completed();
  if (performed && gives_descriptor(call.action) && result.error == 0) {
    close_file(static_cast<int>(result.value));
  }
}

void close_file(int descriptor) noexcept { Loop::current().back_end().close_file(descriptor); }

}  // namespace coracle
