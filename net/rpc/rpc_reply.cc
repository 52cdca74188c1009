#include <cstddef>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/rpc/rpc_method.h>
#include <coracle/net/rpc_fault.h>
#include <coracle/net/rpc_peer.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

// A reply that is being written counts as unread.
class Unread {
 public:
  Unread(RpcPeer& peer, std::size_t bytes)
      : peer_(peer), bytes_(bytes), refusal_(peer.add_unread(bytes)) {}
  Unread(const Unread&) = delete;
  Unread& operator=(const Unread&) = delete;
  ~Unread() {
    if (refusal_.empty()) peer_.remove_unread(bytes_);
  }

  // Returns why there is no room for the reply; empty if there is.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }

 private:
  RpcPeer& peer_;
  const std::size_t bytes_;
  const std::string refusal_;
};

}  // namespace

RpcReply::RpcReply(RpcPeer& peer, const RpcMessage& call, Semaphore::Permit permit)
    : peer_(&peer, {call.params.size()}), method_(call.method), permit_(std::move(permit)) {
  if (call.kind == MessageKind::request) id_ = call.id;
}

void RpcReply::EndCall::operator()(RpcPeer* peer) const {
  if (reserved > 0) peer->end_reservation(reserved);
  if (decoded > 0) peer->remove_decoded(decoded);
  peer->call_ended(bytes);
}

void RpcReply::set_decoded_bytes(std::size_t bytes) {
  peer_->add_decoded(peer_.get_deleter().decoded = bytes);
}

PooledBuffer RpcReply::begin() const { return peer_->take_buffer(); }

PooledBuffer RpcReply::with_fault(std::string_view code, std::string_view text) const {
  PooledBuffer buffer = begin();
  if (id_) {
    Packer out(buffer.bytes());
    pack_fault(out, *id_, code, text);
  } else if (const std::uint64_t count = peer_->count_complaint()) {
    log_warn("rpc_notification_failed peer={} method={} code={} error={} count={}", peer_->name(),
             quote(method_), quote(code), quote(text), count);
  }
  return buffer;
}

PooledBuffer RpcReply::with_failure(const std::exception_ptr& failure) const {
  try {
    std::rethrow_exception(failure);
  } catch (const RpcError& error) {
    return with_fault(error.fault().code, error.fault().text);
  } catch (const Error& error) {
    return with_fault(kFailed, error.what());
  } catch (...) {
    const std::string text = describe_exception(failure);
    const std::uint64_t count = id_ ? peer_->count_complaint() : 0;  // with_fault() logs the others
    if (count > 0) {
      log_error("rpc_method_threw peer={} method={} error={} count={}", peer_->name(),
                quote(method_), quote(text), count);
    }
    return with_fault(kFailed, text);
  }
}

// A client that gets small results from a method does not wait because others get large ones.
std::size_t RpcReply::expected_bytes() const {
  const bool is_large = id_ && estimate_ != nullptr && estimate_->bytes() > HeldBytes::kFreeBytes;
  return is_large && peer_->got_little_from_ != estimate_ ? estimate_->bytes() : 0;
}

bool RpcReply::begin_now() {
  const std::size_t expected = expected_bytes();
  if (peer_->is_behind() || (expected > 0 && !peer_->try_reserve(expected))) return false;
  peer_.get_deleter().reserved = expected;
  return true;
}

Task<> RpcReply::begin_later() {
  co_await peer_->caught_up();
  if (begin_now()) co_return;
  if (estimate_ == nullptr) co_return;
  const std::size_t reserved = co_await peer_->reserve(*estimate_);
  peer_.get_deleter().reserved = reserved;
}

Task<> RpcReply::send(PooledBuffer message) {
  if (!id_) co_return;
  const std::size_t bytes = message.bytes().size();
  if (bytes > peer_->message_bytes_max()) {
    const std::string size = std::to_string(bytes);
    replace(message, kTooLarge, "a result of " + size + " bytes exceeds the limit for a message");
  }
  if (estimate_ != nullptr) estimate_->learn(message.bytes().size());
  peer_->got_little_from_ = bytes <= HeldBytes::kFreeBytes ? estimate_ : nullptr;
  const Unread unread(*peer_, message.bytes().size());
  if (const std::size_t reserved = std::exchange(peer_.get_deleter().reserved, 0)) {
    peer_->end_reservation(reserved);
  }
  if (!unread.refusal().empty()) replace(message, kBusy, unread.refusal());
  co_await peer_->write(message);
}

// Also frees the memory of the original message.
void RpcReply::replace(PooledBuffer& message, std::string_view code, std::string_view text) {
  counted_.set_succeeded(false);
  message.bytes() = std::vector<std::byte>();
  Packer out(message.bytes());
  pack_fault(out, *id_, code, text);
}

}  // namespace coracle::net
