// Reads MessagePack values from a byte buffer, in place.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/msgpack/value_header.h>

namespace coracle::net {

namespace outline_detail {
struct Outline;
}

// A cursor over consecutive values. Each read takes the next value if it has the requested type.
// Otherwise it returns false and stores an error message for the peer ("expected integer, got
// string"). After the first failure all reads fail, and its message is kept. Reads never go beyond
// the buffer, whatever it contains, and allocate nothing unless they fail.
//
// A type that contains itself is decoded by recursion. Reading an array or a map fails when that
// has nearly used up the thread's stack: after some ten thousand levels with the usual 8 MiB.
class Unpacker {
 public:
  //   Borrows    `values` as long as the Unpacker, or a view that it returned, is used.
  explicit Unpacker(std::span<const std::byte> values) : values_(values) {}
  explicit Unpacker(std::vector<std::byte>&&) = delete;  // would dangle

  [[nodiscard]] bool at_end() const { return offset_ == values_.size(); }
  [[nodiscard]] std::size_t offset() const { return offset_; }

  // Takes the next value if it is nil.
  //   Returns    false otherwise. This is not a failure: the value can still be read.
  bool take_nil();

  // Mechanism: fails unless the next value has this type. Does not take the value.
  bool expect(ValueType type);

  // Each of these takes the next value.
  //   Returns    true, and the value is set; or false, and all later reads fail, too.
  bool nil();
  bool boolean(bool& value) {
    std::uint8_t byte = 0;
    if (!take_byte(0xc2, 0xc3, byte)) return any_boolean(value);
    value = byte != 0;
    return true;
  }
  // Also accepts a float without a fraction, because some languages have no integers.
  bool integer(std::int64_t& value, std::int64_t lowest, std::int64_t highest) {
    std::uint8_t byte = 0;
    const bool all_will_do = lowest <= 0 && highest >= 0x7f;
    if (!all_will_do || !take_byte(0, 0x7f, byte)) return any_integer(value, lowest, highest);
    value = byte;
    return true;
  }
  bool integer(std::uint64_t& value, std::uint64_t highest) {
    std::uint8_t byte = 0;
    if (highest < 0x7f || !take_byte(0, 0x7f, byte)) return any_integer(value, highest);
    value = byte;
    return true;
  }
  bool real(double& value);  // also accepts an integer
  // Both return a view into the buffer, and each accepts the other's type: some languages write all
  // text as bytes, and old encoders have no type for bytes.
  bool string(std::string_view& value);
  bool bytes(std::span<const std::byte>& value);
  bool array(std::uint32_t& elements) {  // the elements are the next values
    std::uint8_t byte = 0;
    if (++arrays_ % kArraysPerCheck == 0 || !take_byte(0x90, 0x9f, byte))
      return any_array(elements);
    elements = byte;
    return true;
  }
  bool map(std::uint32_t& pairs);                  // keys and values follow alternately
  bool packed(std::span<const std::byte>& value);  // any complete value, as a view of its bytes
  bool skip(std::uint64_t values = 1);             // skips complete values of any type

  // Structs may have more fields than their reader knows, which are skipped. After this call, that
  // is an error: for a reader that would do something else than was meant.
  void refuse_unknown_fields() { knows_all_fields_ = true; }
  [[nodiscard]] bool refuses_unknown_fields() const { return knows_all_fields_; }
  bool skip_unknown_fields(std::uint64_t fields);

  // After this call, NaN, infinity, and a number for an enum with names (fields.h) are errors.
  void refuse_odd_numbers() { refuses_odd_numbers_ = true; }
  [[nodiscard]] bool refuses_odd_numbers() const { return refuses_odd_numbers_; }

  // After this call, what other languages send for "nothing" is understood: JavaScript's
  // `undefined` as nil; and nil, an empty array and an empty map as each other, by take_empty().
  // So are their dates, by take_timestamp().
  // For messages, not for stored data, which every version must read in the same way.
  void accept_other_languages() { is_lenient_ = true; }
  // Takes the next value if it stands for an empty list or map.
  //   Returns    false otherwise, which is not a failure; always without accept_other_languages().
  bool take_empty() { return is_lenient_ && take_any_empty(); }
  // The same for MessagePack's timestamp, the extension -1. Sets `payload`, which is not checked.
  bool take_timestamp(std::span<const std::byte>& payload);

  // One byte of input can become an element of any size. So a Codec of a container counts the
  // memory for its elements before it allocates them. (Strings and bytes take what they took here.)
  //   Returns    true; or false, after failing, if all together exceed the limit.
  bool allocate(std::size_t elements, std::size_t bytes_each);
  void limit_allocations(std::size_t bytes) { allocated_max_ = bytes; }
  [[nodiscard]] std::size_t allocated() const { return allocated_; }

  // Returns all bytes that were not taken yet.
  [[nodiscard]] std::span<const std::byte> rest() const { return values_.subspan(offset_); }

  // Fails with the caller's message.
  //   Returns    false.
  bool fail(std::string why);
  // Adds a location in front of the error message: `element 7: `. Call it for the innermost
  // container first.
  //   Returns    false.
  //   Requires   failed().
  bool fail_in(std::string_view where);
  bool fail_in(std::string_view kind, std::size_t number);  // the same for ("element", 7)

  [[nodiscard]] bool failed() const { return failed_; }
  // Returns why; empty before a failure.
  [[nodiscard]] const std::string& error() const { return error_; }
  // Returns the offset of the value that failed.
  [[nodiscard]] std::size_t failed_at() const { return last_; }
  // Moves the error message out.
  [[nodiscard]] std::string take_error() { return std::move(error_); }

  // Mechanism: see msgpack/outline.h.
  outline_detail::Outline* outline = nullptr;

 private:
  static constexpr unsigned kArraysPerCheck = 8;  // of the stack

  // A fast path: most integers, booleans and array headers are a single byte.
  //   Returns    whether the next byte is from `first` to `last`. If so, takes it and sets `value`
  //              to its distance from `first`.
  bool take_byte(unsigned first, unsigned last, std::uint8_t& value) {
    if (failed_ || at_end()) return false;
    const unsigned byte = std::to_integer<unsigned>(values_[offset_]);
    if (byte < first || byte > last) return false;
    last_ = offset_++;
    value = static_cast<std::uint8_t>(byte - first);
    return true;
  }
  bool any_boolean(bool& value);
  bool any_integer(std::int64_t& value, std::int64_t lowest, std::int64_t highest);
  bool any_integer(std::uint64_t& value, std::uint64_t highest);
  bool any_array(std::uint32_t& elements);

  bool take_any_empty();
  bool check_stack();
  bool fail_type(ValueType expected, ValueType got);
  bool next(ValueHeader& head);
  bool next(ValueHeader& head, ValueType expected);
  bool next_integer(ValueHeader& head);
  bool next_payload(ValueType expected, std::span<const std::byte>& payload);
  std::uint64_t skip_small(std::uint64_t values);
  bool take_payload(const ValueHeader& head, std::span<const std::byte>& payload);

  std::span<const std::byte> values_;
  std::size_t offset_ = 0;
  std::size_t last_ = 0;  // the offset of the last value that was read
  std::size_t allocated_ = 0;
  std::size_t allocated_max_ = std::numeric_limits<std::size_t>::max();
  std::uintptr_t first_frame_ = 0;  // of check_stack()
  unsigned arrays_ = 0;
  bool is_lenient_ = false;
  bool failed_ = false;
  bool knows_all_fields_ = false;
  bool refuses_odd_numbers_ = false;
  std::string error_;
};

}  // namespace coracle::net
