// Sends files over a stream: without a copy where the kernel can do that.
#include <algorithm>
#include <memory>

#include <coracle/net/core/stream_core.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/file.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

// Each takes a few hundred microseconds, in which the loop does nothing else.
constexpr std::uint64_t kKernelPieceBytes = std::uint64_t{2} << 20;
constexpr std::uint64_t kCopiedPieceBytes = std::uint64_t{256} << 10;

}  // namespace

bool StreamCore::has_room_for_file() {
  if (room_for_file_ != nullptr) room_for_file_->set();
  return room_for_file_ != nullptr;
}

// Waits for room before each piece, so that other streams get their turns. If the kernel takes
// nothing, the copy either works or finds the reason.
Task<std::size_t> StreamCore::write_file(File& file, std::uint64_t offset, std::uint64_t bytes) {
  begin_operation();
  CORACLE_CHECK(room_for_file_ == nullptr, "one file at a time");
  if (write_error_ == 0 && await_room_for_file()) {
    Event room;
    room_for_file_ = &room;
    const ScopeGuard at_end([this] { room_for_file_ = nullptr; });
    co_await room.wait();
    if (write_error_ == 0 && !has_unsent()) {
      const std::size_t taken =
          try_write_file(file.descriptor(), offset, std::min(bytes, kKernelPieceBytes));
      count_sent(taken);
      if (taken > 0) co_return taken;
    }
  }
  const std::size_t size = std::min(bytes, kCopiedPieceBytes);
  const auto memory = std::make_unique_for_overwrite<std::byte[]>(size);
  const std::span<std::byte> piece(memory.get(), size);
  const std::size_t found = co_await file.read_at(piece, offset);
  co_await WriteOperation(*this, piece.first(found));
  co_return found;
}

}  // namespace coracle::net
