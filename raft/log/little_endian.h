// Little-endian integers, for files that any machine can read; and sequences of values, as in the
// data of log entries.
//
// Not MessagePack: here each value has only one encoding, so that equal entries have equal bytes.
#pragma once

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <span>
#include <string_view>
#include <vector>

#include <coracle/raft/shared_bytes.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft {

// Swaps the bytes on a big-endian machine.
template <std::unsigned_integral Value>
[[nodiscard]] Value as_little_endian(Value value) {
  if constexpr (std::endian::native == std::endian::little) return value;
  return static_cast<Value>(__builtin_bswap64(value) >> (64 - 8 * sizeof(Value)));
}

//   Requires   room for the value at `offset`.
template <std::unsigned_integral Value>
void put_little_endian(std::span<std::byte> out, std::size_t offset, Value value) {
  value = as_little_endian(value);
  std::memcpy(out.subspan(offset, sizeof(value)).data(), &value, sizeof(value));
}

//   Requires   sizeof(Value) bytes at `offset`.
template <std::unsigned_integral Value>
[[nodiscard]] Value get_little_endian(std::span<const std::byte> in, std::size_t offset) {
  Value value = 0;
  std::memcpy(&value, in.subspan(offset, sizeof(value)).data(), sizeof(value));
  return as_little_endian(value);
}

class ValueWriter {
 public:
  ValueWriter() { bytes_.reserve(128); }  // most entries need less

  template <std::unsigned_integral Value>
  void number(Value value) {
    const std::size_t at = bytes_.size();
    bytes_.resize(at + sizeof(Value));
    put_little_endian(std::span(bytes_), at, value);
  }
  // A text, after its length in 4 bytes.
  void text(std::string_view value) {
    CORACLE_CHECK(value.size() <= std::numeric_limits<std::uint32_t>::max(),
                  "a text must be shorter than 4 GiB");
    number(static_cast<std::uint32_t>(value.size()));
    bytes(std::as_bytes(std::span(value)));
  }
  void bytes(std::span<const std::byte> value) {
    bytes_.insert(bytes_.end(), value.begin(), value.end());
  }
  [[nodiscard]] SharedBytes take() const { return SharedBytes(bytes_); }

 private:
  std::vector<std::byte> bytes_;
};

// After a failure it reads only 0 and empty values.
class ValueReader {
 public:
  //   Borrows    `bytes` as long as the reader, or a text that it returned, is in use.
  explicit ValueReader(std::span<const std::byte> bytes) : rest_(bytes) {}

  template <std::unsigned_integral Value>
  [[nodiscard]] Value number() {
    const std::span<const std::byte> taken = take(sizeof(Value));
    return taken.empty() ? Value{0} : get_little_endian<Value>(taken, 0);
  }
  [[nodiscard]] std::string_view text() {
    const std::span<const std::byte> taken = take(number<std::uint32_t>());
    return {reinterpret_cast<const char*>(taken.data()), taken.size()};
  }

  [[nodiscard]] bool failed() const { return failed_; }
  // Returns    whether there is more to read.
  [[nodiscard]] bool has_more() const { return !failed_ && !rest_.empty(); }
  // Returns    whether everything was read, without a failure and with nothing left over.
  [[nodiscard]] bool is_whole() const { return !failed_ && rest_.empty(); }

 private:
  std::span<const std::byte> take(std::size_t count) {
    failed_ = failed_ || count > rest_.size();
    if (failed_) return {};
    const std::span<const std::byte> taken = rest_.first(count);
    rest_ = rest_.subspan(count);
    return taken;
  }

  std::span<const std::byte> rest_;
  bool failed_ = false;
};

}  // namespace coracle::raft
