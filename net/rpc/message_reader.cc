#include <coracle/net/rpc/message_reader.h>

#include <algorithm>
#include <optional>

#include <coracle/runtime/error.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

Task<Received> MessageReader::next(RpcMessage& message) {
  for (std::size_t bytes = 0;;) {
    switch (decoder_.next(message)) {
      case Decoded::message: co_return Received::message;
      case Decoded::malformed: co_return Received::malformed;
      case Decoded::incomplete: break;
    }
    if (bytes > 0 && on_progress_) on_progress_();
    if (share_ != nullptr) count_buffer();
    if (decoder_.inside_message() && silence_max_ != Duration::max()) {
      bytes = co_await read_in_time();
    } else {
      bytes = co_await stream_->read(decoder_.space());
    }
    if (bytes == 0) {
      if (!decoder_.inside_message()) co_return Received::end;
      cut_ = "the stream ended inside a message";
      co_return Received::malformed;
    }
    decoder_.received(bytes);
  }
}

void MessageReader::count_buffer() {
  if (share_->is_room_scarce()) decoder_.shrink();
  share_->hold(decoder_.memory() - std::min(decoder_.memory(), MessageDecoder::kSmallestBuffer));
}

Task<std::size_t> MessageReader::read_in_time() {
  const std::optional<std::size_t> bytes =
      co_await try_for(silence_max_, stream_->read(decoder_.space()));
  if (bytes) co_return *bytes;
  throw TimedOut("read", stream_->peer_name() + " (silent in the middle of a message)");
}

}  // namespace coracle::net
