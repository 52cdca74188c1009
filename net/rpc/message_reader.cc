#include <coracle/net/rpc/message_reader.h>

#include <algorithm>
#include <optional>

#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

// If room for the whole message is counted already, a smaller buffer frees none, and costs a copy.
void shrink_unless_counted(MessageDecoder& decoder, const HeldBytes::Share& share) {
  const std::size_t whole = decoder.inside_message() ? decoder.announced() : 0;
  if (share.bytes() < whole || decoder.memory() > whole) decoder.shrink();
}

}  // namespace

Task<Received> MessageReader::next(RpcMessage& message) {
  for (std::size_t bytes = 0;;) {
    switch (decoder_.next(message)) {
      case Decoded::message: co_return Received::message;
      case Decoded::malformed: co_return Received::malformed;
      case Decoded::incomplete: break;
    }
    if (bytes > 0 && on_progress_) on_progress_();
    if (share_ != nullptr && share_->is_room_scarce()) shrink_unless_counted(decoder_, *share_);
    const std::span<std::byte> space = decoder_.space();
    if (share_ != nullptr && !decoder_.inside_message()) share_->hold(decoder_.memory());
    if (decoder_.inside_message() && (share_ != nullptr || silence_max_ != Duration::max())) {
      bytes = co_await read_rest(space);
    } else {
      bytes = co_await stream_->read(space);
    }
    if (bytes == 0) {
      if (!decoder_.inside_message()) co_return Received::end;
      cut_ = "the stream ended inside a message";
      co_return Received::malformed;
    }
    decoder_.received(bytes);
  }
}

void MessageReader::free_memory() {
  decoder_.shrink();
  if (share_ != nullptr) share_->hold(0);
}

Task<std::size_t> MessageReader::read_rest(std::span<std::byte> space) {
  constexpr std::size_t kStep = HeldBytes::kFreeBytes / 2;
  if (share_ != nullptr) {
    const std::size_t whole =
        decoder_.arrived() < kStep || !share_->is_crowded() ? 0 : decoder_.announced();
    const std::size_t wanted = std::max(decoder_.memory(), whole);
    if (wanted <= share_->bytes()) {
      share_->hold(wanted);
    } else {
      co_await share_->take(wanted - share_->bytes());
    }
    if (share_->is_room_scarce()) {
      space = space.first(std::min(space.size(), std::max(kStep, wanted - decoder_.arrived())));
    }
    share_->set_receiving(true);
  }
  const ScopeGuard at_end([this] {
    if (share_ != nullptr) share_->set_receiving(false);
  });
  const std::optional<std::size_t> bytes = co_await try_for(silence_max_, stream_->read(space));
  if (bytes) co_return *bytes;
  throw TimedOut("read", stream_->peer_name() + " (silent in the middle of a message)");
}

}  // namespace coracle::net
