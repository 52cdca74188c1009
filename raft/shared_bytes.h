// Immutable bytes with shared ownership.
#pragma once

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/runtime/core/copy_bytes.h>

namespace coracle::raft {

// The data of a log entry, or a state machine's result. Copying it copies only a pointer, so log,
// messages and storage share the same bytes. May be used on any thread.
class SharedBytes {
 public:
  SharedBytes() = default;
  // Copies them.
  explicit SharedBytes(std::span<const std::byte> bytes) : size_(bytes.size()) {
    if (bytes.empty()) return;
    auto own = std::make_shared_for_overwrite<std::byte[]>(bytes.size());
    bytes_detail::copy_bytes(bytes, own.get());
    bytes_ = std::move(own);
  }
  explicit SharedBytes(std::string_view text) : SharedBytes(std::as_bytes(std::span(text))) {}
  // NOLINTNEXTLINE(google-explicit-constructor): the same bytes in another holder
  SharedBytes(const std::vector<std::byte>& bytes) : SharedBytes(std::span(bytes)) {}
  SharedBytes(std::initializer_list<std::byte> bytes) : SharedBytes(std::span(bytes)) {}

  [[nodiscard]] std::span<const std::byte> view() const { return {bytes_.get(), size_}; }
  // NOLINTNEXTLINE(google-explicit-constructor): a view of the same bytes
  operator std::span<const std::byte>() const { return view(); }
  // Returns    the same as text; borrows these bytes.
  [[nodiscard]] std::string_view text() const {
    return {reinterpret_cast<const char*>(bytes_.get()), size_};
  }
  [[nodiscard]] const std::byte* data() const { return bytes_.get(); }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

  friend bool operator==(const SharedBytes& a, const SharedBytes& b) {
    return std::ranges::equal(a.view(), b.view());
  }

 private:
  std::shared_ptr<const std::byte[]> bytes_;
  std::size_t size_ = 0;
};

}  // namespace coracle::raft
