#include <coracle/runtime/pipe_reader.h>

#include <array>
#include <cerrno>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/error.h>

namespace coracle {
namespace {

Task<std::string> read_rest(runtime_detail::PipeEnd& end, std::size_t bytes_max) {
  std::string text;
  std::array<char, 16 * 1024> part;
  while (const std::size_t count =
             co_await PipeReadOperation(end, std::as_writable_bytes(std::span(part)))) {
    text.append(part.data(), count);
    if (text.size() > bytes_max) throw Error(EFBIG, "read", end.name());
  }
  co_return text;
}

}  // namespace

bool PipeReadOperation::try_complete() {
  end_.check_thread();
  result_ = end_.read(buffer_);
  return !result_.blocked;
}

void PipeReadOperation::ready() {
  if (try_complete()) {
    complete();
  } else {
    end_.wait(*this);
  }
}

std::size_t PipeReadOperation::take() const {
  if (result_.error != 0) throw Error(result_.error, "read", end_.name());
  return result_.bytes;
}

void PipeReadOperation::on_cancel() {
  end_.stop_waiting();
  finish_canceled();
}

void PipeReadOperation::on_tear_down() {
  if (waiting()) end_.stop_waiting();
}

PipeReader PipeReader::standard_input() {
  return PipeReader(Loop::current().back_end().standard_input());
}

PipeReadOperation PipeReader::read(std::span<std::byte> buffer) {
  CORACLE_CHECK(end_ != nullptr, "a reader must not be used after it was moved from");
  CORACLE_CHECK(!buffer.empty(), "a read's buffer must not be empty");
  return PipeReadOperation(*end_, buffer);
}

Task<std::string> PipeReader::read_to_end(std::size_t bytes_max) {
  return read_rest(*end_, bytes_max);
}

}  // namespace coracle
