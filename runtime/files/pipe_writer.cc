#include <coracle/runtime/pipe_writer.h>

#include <coracle/runtime/check.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/error.h>

namespace coracle {

bool PipeWriteOperation::try_complete() {
  end_.check_thread();
  return end_.writers().empty() && write_more();
}

void PipeWriteOperation::start() {
  if (end_.writers().empty()) end_.wait(*this);
  end_.writers().push_back(this);
}

bool PipeWriteOperation::write_more() {
  while (!bytes_.empty() && error_ == 0) {
    const runtime_detail::PipeResult result = end_.write(bytes_);
    if (result.blocked) return false;
    bytes_ = bytes_.subspan(result.bytes);
    error_ = result.error;
  }
  return true;
}

void PipeWriteOperation::ready() {
  if (write_more()) {
    leave();
    complete();
  } else {
    end_.wait(*this);
  }
}

void PipeWriteOperation::leave() {
  std::list<runtime_detail::PipeSink*>& writers = end_.writers();
  if (writers.front() != this) {
    writers.remove(this);
    return;
  }
  end_.stop_waiting();
  writers.pop_front();
  if (!writers.empty()) end_.wait(*writers.front());
}

void PipeWriteOperation::take() const {
  if (error_ != 0) throw Error(error_, "write", end_.name());
}

void PipeWriteOperation::on_cancel() {
  leave();
  finish_canceled();
}

void PipeWriteOperation::on_tear_down() {
  if (waiting()) leave();
}

PipeWriter PipeWriter::standard_output() {
  return PipeWriter(Loop::current().back_end().shared_standard_output());
}

PipeWriteOperation PipeWriter::write(std::span<const std::byte> bytes) {
  CORACLE_CHECK(end_ != nullptr, "a writer must not be used after it was closed");
  return PipeWriteOperation(*end_, bytes);
}

}  // namespace coracle
