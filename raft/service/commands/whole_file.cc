#include <coracle/raft/service/commands/whole_file.h>

#include <cerrno>

#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/page/page.h>
#include <coracle/raft/service/page/page_index.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>

namespace coracle::raft::service_detail {
namespace {

Task<> write_file(std::string path, std::string_view content) {
  const bool exists = co_await file_exists(path);
  if (exists) {
    co_await overwrite_file(path, content);
  } else {
    co_await replace_file(path, content);
  }
}

}  // namespace

Task<> write_whole_file(std::string_view path, std::string_view content) {
  return write_file(std::string(path), content);
}

Task<> demand_folder_of(std::string path) {
  if (path.empty()) co_return;
  const bool has_folder = co_await file_exists(parent_directory(path));
  if (!has_folder) throw Error(ENOENT, "write", path);
}

Task<> demand_own_page(std::string path) {
  const bool exists = co_await file_exists(path);
  if (!exists) co_return;
  const std::string page = co_await read_file(path, kAnySize);
  if (page.empty() || is_replay_page(page) || is_index_page(page)) co_return;
  throw Error(EEXIST, "write",
              path + " (" + program_name() + " did not write it: choose another folder)");
}

}  // namespace coracle::raft::service_detail
