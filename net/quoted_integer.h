// An integer that JSON has as a string, because JavaScript rounds numbers beyond 2^53.
//
//   struct Order { net::QuotedInteger<std::uint64_t> id; };  // {"id":"9007199254740993"}
#pragma once

#include <functional>

#include <coracle/net/codec.h>

namespace coracle::net {

// In MessagePack it is a plain integer, so it can replace one in stored data and in RPC.
template <WireInteger Integer>
class QuotedInteger {
 public:
  // NOLINTBEGIN(google-explicit-constructor): it stands for its number
  constexpr QuotedInteger(Integer value = 0) : value_(value) {}
  constexpr operator Integer() const { return value_; }
  // NOLINTEND(google-explicit-constructor)

  [[nodiscard]] constexpr Integer value() const { return value_; }
  constexpr QuotedInteger& operator+=(Integer more) {
    return *this = static_cast<Integer>(value_ + more);
  }
  constexpr QuotedInteger& operator-=(Integer less) {
    return *this = static_cast<Integer>(value_ - less);
  }
  constexpr QuotedInteger& operator++() { return *this += 1; }
  constexpr QuotedInteger& operator--() { return *this -= 1; }
  constexpr QuotedInteger operator++(int) { return value_++; }
  constexpr QuotedInteger operator--(int) { return value_--; }

 private:
  Integer value_;
};

template <WireInteger Integer>
struct Codec<QuotedInteger<Integer>> {
  static void pack(Packer& out, QuotedInteger<Integer> value) { pack_value(out, value.value()); }
  static bool unpack(Unpacker& in, QuotedInteger<Integer>& value) {
    Integer number = 0;
    if (!unpack_value(in, number)) return false;
    value = number;
    return true;
  }
};

}  // namespace coracle::net

template <class Integer>
struct std::hash<coracle::net::QuotedInteger<Integer>> : std::hash<Integer> {};
