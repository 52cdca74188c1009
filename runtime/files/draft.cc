#include <coracle/runtime/files/draft.h>

#include <chrono>
#include <exception>
#include <utility>

#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/shielded.h>

namespace coracle {
namespace {

constexpr Duration kRemovalTimeout = std::chrono::minutes(1);  // a slow disk may need so long

std::string draw_draft_name(const std::string& path) {
  constexpr std::size_t kKeptBytes = 240;  // of the name, which may have 255
  std::string kept = path;
  const std::size_t name = path.rfind('/') + 1;
  shorten(kept, name + kKeptBytes);
  return fmt::format("{}.new-{:06x}", kept, rng().below(1U << 24U));
}

}  // namespace

Task<File> make_draft_file(std::string path) {
  for (;;) {
    try {
      co_return co_await File::open(draw_draft_name(path), OpenMode::create_new);
    } catch (const Error& error) {
      if (error.code() != std::errc::file_exists)
        throw Error(error.code(), error.operation(), path);
    }
  }
}

Task<std::string> make_draft_directory(std::string path) {
  for (;;) {
    const std::string draft = draw_draft_name(path);
    try {
      const bool is_new = co_await make_directory(draft);
      if (is_new) co_return draft;
    } catch (const Error& error) {
      throw Error(error.code(), error.operation(), path);
    }
  }
}

Task<> finish_draft(std::string draft, Task<> work) {
  std::exception_ptr failure;
  try {
    co_await std::move(work);
    co_return;
  } catch (...) {
    failure = std::current_exception();
  }
  try {
    co_await shielded(kRemovalTimeout, remove_tree(draft));
  } catch (const Error& error) {
    log_warn("not_removed path={} error={}", quote(draft), quote(error.what()));
  }
  std::rethrow_exception(failure);
}

}  // namespace coracle
