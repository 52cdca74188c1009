// Converts between C++ types and MessagePack values.
//
//   C++                                                  MessagePack
//   bool; integers and enums; float, double              boolean; integer; float
//   std::chrono durations                                integer: the count, in the type's own unit
//   std::chrono::sys_time, sys_days (dates)              integer: the same, since 1970-01-01 UTC
//   std::string (views and literals: only written)       string
//   std::vector<std::byte>, std::array<std::byte, n>     bytes (bin)
//   std::vector<T>, std::array<T, n>                     array
//   std::deque<T>, std::set<T>, std::multiset<T>         array
//   std::variant<T...>                                   array of the alternative's tag and value
//   std::map<K, V>                                       map (in order: the same bytes each time)
//   std::pair, std::tuple, structs with fields()         array, one element per field
//   std::optional<T>                                     nil, or T, which must not be nil itself
//   std::monostate                                       nil
//   Packed                                               any one value, as it is
//
// Some languages have fewer types. So a float without a fraction is accepted as an integer, and
// strings and bytes are accepted as each other. In calls and their results, `undefined` counts as
// nil; and nil, an empty array and an empty map all count as an empty container.
//
// A struct lists its fields, in their order on the wire:
//
//   struct Vote {
//     std::uint64_t term = 0;
//     std::string voter;
//     static auto fields(auto& self) { return std::tie(self.term, self.voter); }
//   };
//
// CORACLE_FIELDS (fields.h) does the same with names, and notices a field that is missing.
//
// You can add fields at the end of a struct: a reader skips elements that it does not know, and
// std::optional fields at the end may be missing. A struct that will grow, such as the result of a
// method, should also say how many fields it had at first. Later ones may be missing, too, whatever
// their type, and then keep their defaults:
//
//     static constexpr std::size_t kRequiredFields = 2;
//
// Each alternative of a variant has a tag, a name that never changes. So a later version may add or
// reorder alternatives, and rename their types:
//
//     static constexpr std::string_view kTag = "vote";
//
// For other types, specialize Codec. Your own Codec for a variant, set, deque or date takes
// precedence.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <coracle/net/msgpack/no_codec.h>
#include <coracle/net/packer.h>
#include <coracle/net/unpacker.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {

// Encodes and decodes a T. Specialize it for your own types, with one or both of these functions:
//   static void pack(Packer& out, const T& value);   // exactly one value
//   static bool unpack(Unpacker& in, T& value);      // false after in.fail("expected ...")
template <typename T>
struct Codec;

// The tag of T as an alternative of a variant: T::kTag, or else "nil", "boolean", "integer",
// "float", "string" or "bytes". Specialize it for other types that cannot have a kTag.
template <typename T>
inline constexpr std::string_view kVariantTag = []() -> std::string_view {
  if constexpr (requires { T::kTag; }) return T::kTag;
  if (std::is_same_v<T, std::monostate>) return "nil";
  if (std::is_same_v<T, bool>) return "boolean";
  if (std::is_integral_v<T>) return "integer";
  if (std::is_floating_point_v<T>) return "float";
  if (std::is_same_v<T, std::string>) return "string";
  return std::is_same_v<T, std::vector<std::byte>> ? "bytes" : "";
}();

// Mechanism: for the types that programs had to write a Codec for. A second specialization of Codec
// would clash with theirs.
template <typename T>
struct FallbackCodec;

// A type that can be written.
template <typename T>
concept Packable = requires(Packer& out, const T& value) { Codec<T>::pack(out, value); } ||
                   (!requires { sizeof(Codec<T>); } && requires { sizeof(FallbackCodec<T>); });

// A type that can be read. It needs a default constructor.
template <typename T>
concept Unpackable =
    std::default_initializable<T> && (requires(Unpacker& in, T& value) {
      { Codec<T>::unpack(in, value) } -> std::same_as<bool>;
    } || (!requires { sizeof(Codec<T>); } && requires { sizeof(FallbackCodec<T>); }));

// Appends `value` as one MessagePack value.
template <typename T>
void pack_value(Packer& out, const T& value) {
  if constexpr (!Packable<T>) {
    static_assert(codec_detail::NoCodec<T>::kIsExplained);
  } else if constexpr (requires { sizeof(Codec<T>); }) {
    Codec<T>::pack(out, value);
  } else {
    FallbackCodec<T>::pack(out, value);
  }
}

// Reads the next value.
//   Returns    true, and `value` is set; or false, and in.error() says why.
template <typename T>
bool unpack_value(Unpacker& in, T& value) {
  if constexpr (!Unpackable<T>) {
    return codec_detail::NoCodec<T>::kIsExplained;
  } else if constexpr (requires { sizeof(Codec<T>); }) {
    return Codec<T>::unpack(in, value);
  } else {
    return FallbackCodec<T>::unpack(in, value);
  }
}

// One value of any type, stored as its bytes: to forward it, or to decode it later. In a
// std::optional, nil is the empty optional.
struct Packed {
  std::vector<std::byte> bytes = {std::byte{0xc0}};  // must be one well-formed value; initially nil
  friend bool operator==(const Packed&, const Packed&) = default;
};

// ---- Mechanism: the codecs of the types in the table above ----

// Failures of many codecs. They are not inline, because each codec would compile their texts again.
namespace codec_detail {
bool fail_duplicate(Unpacker& in, std::string_view kind, std::size_t number);
bool fail_too_few(Unpacker& in, std::size_t required, std::size_t present);
// Fails for a date outside the years 0000 to 9999.
bool check_date(Unpacker& in, std::int64_t ticks, std::int64_t tick_nanoseconds);
// Sets `ticks` to those of a timestamp. Fails if it is malformed, or would have to be rounded.
bool read_timestamp(Unpacker& in, std::span<const std::byte> payload, std::int64_t tick_nanoseconds,
                    std::int64_t& ticks);
}  // namespace codec_detail

template <>
struct Codec<Packed> {
  static void pack(Packer& out, const Packed& value) { out.packed(value.bytes); }
  static bool unpack(Unpacker& in, Packed& value) {
    std::span<const std::byte> view;
    if (!in.packed(view)) return false;
    value.bytes.assign(view.begin(), view.end());
    return true;
  }
};

template <>
struct Codec<std::monostate> {
  static void pack(Packer& out, std::monostate) { out.nil(); }
  static bool unpack(Unpacker& in, std::monostate&) { return in.nil(); }
};

template <>
struct Codec<bool> {
  static void pack(Packer& out, bool value) { out.boolean(value); }
  static bool unpack(Unpacker& in, bool& value) { return in.boolean(value); }
};

// Integers, but not character types.
template <typename T>
concept WireInteger = std::integral<T> && !std::same_as<T, bool> && !std::same_as<T, char> &&
                      !std::same_as<T, wchar_t> && !std::same_as<T, char8_t> &&
                      !std::same_as<T, char16_t> && !std::same_as<T, char32_t>;

template <WireInteger T>
struct Codec<T> {
  using Wide = std::conditional_t<std::is_signed_v<T>, std::int64_t, std::uint64_t>;
  using Limits = std::numeric_limits<T>;

  static void pack(Packer& out, T value) { out.integer(static_cast<Wide>(value)); }
  static bool unpack(Unpacker& in, T& value) {
    Wide wide = 0;
    if constexpr (std::is_signed_v<T>) {
      if (!in.integer(wide, Limits::min(), Limits::max())) return false;
    } else {
      if (!in.integer(wide, Limits::max())) return false;
    }
    value = static_cast<T>(wide);
    return true;
  }
};

// An enum is sent as its number. The reader must check whether the number is a valid enumerator.
// CORACLE_ENUM (fields.h) does that, with names.
template <typename T>
  requires std::is_enum_v<T> && (!requires { coracle_enumerators(std::type_identity<T>()); })
struct Codec<T> {
  using Number = std::underlying_type_t<T>;

  static void pack(Packer& out, T value) { pack_value(out, static_cast<Number>(value)); }
  static bool unpack(Unpacker& in, T& value) {
    Number number{};
    if (!unpack_value(in, number)) return false;
    value = static_cast<T>(number);
    return true;
  }
};

template <WireInteger Count, typename Period>
struct Codec<std::chrono::duration<Count, Period>> {
  using Span = std::chrono::duration<Count, Period>;

  static void pack(Packer& out, Span value) { pack_value(out, value.count()); }
  static bool unpack(Unpacker& in, Span& value) {
    Count count = 0;
    if (!unpack_value(in, count)) return false;
    value = Span(count);
    return true;
  }
};

namespace codec_detail {

// A tick must be whole seconds, or divide a second into whole nanoseconds.
template <typename Count, typename Period>
concept DateUnit =
    WireInteger<Count> &&
    std::numeric_limits<Count>::digits <= std::numeric_limits<std::int64_t>::digits &&
    (Period::den == 1 || (Period::num == 1 && std::nano::den % Period::den == 0));

}  // namespace codec_detail

// Stored data may have any date. A request may not, because RFC 3339 has no other years.
template <typename Count, typename Period>
  requires codec_detail::DateUnit<Count, Period>
struct FallbackCodec<std::chrono::sys_time<std::chrono::duration<Count, Period>>> {
  using Span = std::chrono::duration<Count, Period>;
  static constexpr std::int64_t kTickNanoseconds = std::nano::den / Period::den * Period::num;

  static void pack(Packer& out, std::chrono::sys_time<Span> value) {
    pack_value(out, value.time_since_epoch().count());
  }
  static bool unpack(Unpacker& in, std::chrono::sys_time<Span>& value) {
    Count ticks = 0;
    if (std::span<const std::byte> timestamp; in.take_timestamp(timestamp)) {
      std::int64_t wide = 0;
      if (!codec_detail::read_timestamp(in, timestamp, kTickNanoseconds, wide)) return false;
      ticks = static_cast<Count>(wide);
      if (static_cast<std::int64_t>(ticks) != wide)
        return in.fail("the timestamp is outside the range of this field");
    } else if (!unpack_value(in, ticks)) {
      return false;
    }
    value = std::chrono::sys_time<Span>(Span(ticks));
    return !in.refuses_odd_numbers() || codec_detail::check_date(in, ticks, kTickNanoseconds);
  }
};

template <typename T>
  requires std::same_as<T, float> || std::same_as<T, double>
struct Codec<T> {
  static void pack(Packer& out, T value) { out.real(value); }
  static bool unpack(Unpacker& in, T& value) {
    double wide = 0;
    if (!in.real(wide)) return false;
    value = static_cast<T>(wide);
    return is_finite(value) || (!is_finite(wide) && !in.refuses_odd_numbers()) ||
           in.fail("expected a finite number");
  }

 private:
  static bool is_finite(double real) {
    return real >= std::numeric_limits<double>::lowest() &&
           real <= std::numeric_limits<double>::max();
  }
};

template <>
struct Codec<std::string> {
  static void pack(Packer& out, const std::string& value) { out.string(value); }
  static bool unpack(Unpacker& in, std::string& value) {
    std::string_view view;
    if (!in.string(view)) return false;
    value = view;
    return true;
  }
};

template <>
struct Codec<std::string_view> {
  static void pack(Packer& out, std::string_view value) { out.string(value); }
};
template <>
struct Codec<const char*> {
  static void pack(Packer& out, const char* value) { out.string(value); }
};
template <>
struct Codec<char*> : Codec<const char*> {};
template <std::size_t n>
struct Codec<char[n]> : Codec<const char*> {};

template <std::size_t extent>
struct Codec<std::span<const std::byte, extent>> {
  static void pack(Packer& out, std::span<const std::byte> value) { out.bytes(value); }
};

template <>
struct Codec<std::vector<std::byte>> {
  static void pack(Packer& out, const std::vector<std::byte>& value) { out.bytes(value); }
  static bool unpack(Unpacker& in, std::vector<std::byte>& value) {
    std::span<const std::byte> view;
    if (!in.take_empty() && !in.bytes(view)) return false;
    value.assign(view.begin(), view.end());
    return true;
  }
};

template <std::size_t n>
struct Codec<std::array<std::byte, n>> {
  static void pack(Packer& out, const std::array<std::byte, n>& value) { out.bytes(value); }
  static bool unpack(Unpacker& in, std::array<std::byte, n>& value) {
    std::span<const std::byte> view;
    if (!in.bytes(view)) return false;
    if (view.size() != n) {
      return in.fail("expected " + std::to_string(n) + " bytes, got " +
                     std::to_string(view.size()));
    }
    std::copy(view.begin(), view.end(), value.begin());
    return true;
  }
};

template <typename T>
struct Codec<std::vector<T>> {
  static void pack(Packer& out, const std::vector<T>& value) {
    out.array(value.size());
    for (const auto& element : value) pack_value<T>(out, element);
  }
  static bool unpack(Unpacker& in, std::vector<T>& value) {
    std::uint32_t elements = 0;
    if (!in.take_empty() && !in.array(elements)) return false;
    if (!in.allocate(elements, sizeof(T))) return false;
    value.clear();
    // An element may cost the peer one byte, but us sizeof(T). So do not allocate memory for all
    // declared elements at once.
    value.reserve(std::min(elements, kReservedMax));
    for (std::uint32_t i = 0; i < elements; ++i) {
      T element{};
      if (!unpack_value(in, element)) return in.fail_in("element", i + 1);
      value.push_back(std::move(element));
    }
    return true;
  }

 private:
  static constexpr std::uint32_t kReservedMax = 1024;
};

template <typename T, std::size_t n>
struct Codec<std::array<T, n>> {
  static void pack(Packer& out, const std::array<T, n>& value) {
    out.array(n);
    for (const T& element : value) pack_value(out, element);
  }
  static bool unpack(Unpacker& in, std::array<T, n>& value) {
    std::uint32_t elements = 0;
    if (!in.array(elements)) return false;
    if (elements != n) {
      return in.fail("expected array of " + std::to_string(n) + ", got " +
                     std::to_string(elements));
    }
    for (std::size_t i = 0; i < n; ++i) {
      if (!unpack_value(in, value[i])) return in.fail_in("element", i + 1);
    }
    return true;
  }
};

template <typename Key, typename Value>
struct Codec<std::map<Key, Value>> {
  static void pack(Packer& out, const std::map<Key, Value>& value) {
    out.map(value.size());
    for (const auto& [key, mapped] : value) {
      pack_value(out, key);
      pack_value(out, mapped);
    }
  }
  static bool unpack(Unpacker& in, std::map<Key, Value>& value) {
    std::uint32_t pairs = 0;
    if (!in.take_empty() && !in.map(pairs)) return false;
    constexpr std::size_t kLinkBytes = 4 * sizeof(void*);  // of a node of the tree
    if (!in.allocate(pairs, sizeof(std::pair<Key, Value>) + kLinkBytes)) return false;
    value.clear();
    for (std::uint32_t i = 0; i < pairs; ++i) {
      Key key{};
      Value mapped{};
      if (!unpack_value(in, key)) return in.fail_in("key", i + 1);
      if (!unpack_value(in, mapped)) return in.fail_in("value", i + 1);
      if (!value.emplace(std::move(key), std::move(mapped)).second) {
        return codec_detail::fail_duplicate(in, "key", i + 1);
      }
    }
    return true;
  }
};

template <typename T>
inline constexpr bool is_optional = false;
template <typename T>
inline constexpr bool is_optional<std::optional<T>> = true;

template <typename T>
struct Codec<std::optional<T>> {
  static void pack(Packer& out, const std::optional<T>& value) {
    check_is_never_nil();
    value ? pack_value(out, *value) : out.nil();
  }
  static bool unpack(Unpacker& in, std::optional<T>& value) {
    check_is_never_nil();
    value.reset();
    return in.take_nil() || unpack_value(in, value.emplace());
  }

 private:
  static void check_is_never_nil() {
    static_assert(!is_optional<T> && !std::is_same_v<T, std::monostate>,
                  "an empty optional is encoded as nil, so an optional of an optional or of "
                  "std::monostate would lose its value: use a bool beside one optional, or a "
                  "std::variant");
  }
};

template <typename Container, std::size_t link_bytes>
struct ElementsCodec {
  using Element = typename Container::value_type;

  static void pack(Packer& out, const Container& value) {
    out.array(value.size());
    for (const Element& element : value) pack_value(out, element);
  }
  static bool unpack(Unpacker& in, Container& value) {
    std::uint32_t elements = 0;
    if (!in.take_empty() && !in.array(elements)) return false;
    if (!in.allocate(elements, sizeof(Element) + link_bytes)) return false;
    value.clear();
    for (std::uint32_t i = 0; i < elements; ++i) {
      Element element{};
      if (!unpack_value(in, element)) return in.fail_in("element", i + 1);
      value.insert(value.end(), std::move(element));
      if (value.size() == i) return codec_detail::fail_duplicate(in, "element", i + 1);
    }
    return true;
  }
};

template <typename T, typename Less>
struct FallbackCodec<std::set<T, Less>> : ElementsCodec<std::set<T, Less>, 4 * sizeof(void*)> {};
template <typename T, typename Less>
struct FallbackCodec<std::multiset<T, Less>>
    : ElementsCodec<std::multiset<T, Less>, 4 * sizeof(void*)> {};

template <typename T>
struct FallbackCodec<std::deque<T>> : ElementsCodec<std::deque<T>, 0> {
  static bool unpack(Unpacker& in, std::deque<T>& value) {
    constexpr std::size_t kEmptyBytes = 576;  // even an empty deque allocates a block and a table
    return in.allocate(1, kEmptyBytes) && ElementsCodec<std::deque<T>, 0>::unpack(in, value);
  }
};

template <typename... T>
struct FallbackCodec<std::variant<T...>> {
  static void pack(Packer& out, const std::variant<T...>& value) {
    check_tags();
    out.array(2);
    std::visit(
        [&out]<typename Held>(const Held& held) {
          out.string(kVariantTag<Held>);
          pack_value(out, held);
        },
        value);
  }
  static bool unpack(Unpacker& in, std::variant<T...>& value) {
    check_tags();
    std::uint32_t elements = 0;
    if (!in.array(elements)) return false;
    if (elements != 2)
      return in.fail("expected a tag and a value, got " + std::to_string(elements) + " elements");
    std::string_view tag;
    if (!in.string(tag)) return in.fail_in("tag");
    if (count(tag) == 0) return in.fail("unknown tag " + quote(tag, 64));
    return ((tag == kVariantTag<T> && unpack_value(in, value.template emplace<T>())) || ...) ||
           in.fail_in(std::string(tag));
  }

 private:
  static constexpr int count(std::string_view tag) { return (int{tag == kVariantTag<T>} + ...); }
  static void check_tags() {
    static_assert(count("") == 0,
                  "each alternative of a variant needs a name that never changes: give it `static "
                  "constexpr std::string_view kTag`, or specialize coracle::net::kVariantTag");
    static_assert(count("") > 0 || ((count(kVariantTag<T>) == 1) && ...),
                  "the alternatives of a variant must have different tags");
  }
};

// ---- Mechanism: the codecs of std::pair, std::tuple, structs with fields() ----

// Returns how many of these fields must be present: all but the optional ones at the end.
template <typename... Field>
[[nodiscard]] constexpr std::size_t required_fields() {
  constexpr std::array<bool, sizeof...(Field)> kOptional = {is_optional<Field>...};
  std::size_t required = kOptional.size();
  while (required > 0 && kOptional[required - 1]) --required;
  return required;
}

namespace codec_detail {

template <typename Tuple, std::size_t... I>
void pack_all([[maybe_unused]] Packer& out, const Tuple& fields, std::index_sequence<I...>) {
  (pack_value(out, std::get<I>(fields)), ...);
}

template <typename T>
bool unpack_if_present(Unpacker& in, T& field, bool is_present) {
  if (is_present) return unpack_value(in, field);
  if constexpr (is_optional<T>) field.reset();
  return true;
}

// Reads the first `present` fields. The rest keep their values, except that optional ones become
// empty.
//   Returns    the number of the field that has failed, from 1; or 0.
template <typename Tuple, std::size_t... I>
std::size_t unpack_all([[maybe_unused]] Unpacker& in, [[maybe_unused]] std::size_t present,
                       Tuple& fields, std::index_sequence<I...>) {
  std::size_t number = 0;
  return (unpack_if_present(in, std::get<I>(fields), ++number <= present) && ...) ? 0 : number;
}

}  // namespace codec_detail

// Appends an array of the fields.
template <typename... Field>
void pack_fields(Packer& out, const std::tuple<Field&...>& fields) {
  out.array(sizeof...(Field));
  codec_detail::pack_all(out, fields, std::index_sequence_for<Field...>());
}

// Reads an array of the fields, of which at least `required` must be present.
//   Returns    false after a failure.
template <typename... Field>
bool unpack_fields(Unpacker& in, const std::tuple<Field&...>& fields,
                   std::size_t required = required_fields<Field...>()) {
  std::uint32_t elements = 0;
  if (!in.array(elements)) return false;
  if (elements < required) return codec_detail::fail_too_few(in, required, elements);
  const std::size_t failed =
      codec_detail::unpack_all(in, elements, fields, std::index_sequence_for<Field...>());
  if (failed > 0) return in.fail_in("field", failed);
  return elements <= sizeof...(Field) || in.skip_unknown_fields(elements - sizeof...(Field));
}

template <typename... Field>
struct Codec<std::tuple<Field...>> {
  static void pack(Packer& out, const std::tuple<Field...>& value) {
    pack_fields(out, std::apply([](const auto&... field) { return std::tie(field...); }, value));
  }
  static bool unpack(Unpacker& in, std::tuple<Field...>& value) {
    return unpack_fields(in, std::apply([](auto&... f) { return std::tie(f...); }, value));
  }
};

template <typename First, typename Second>
struct Codec<std::pair<First, Second>> {
  static void pack(Packer& out, const std::pair<First, Second>& value) {
    pack_fields(out, std::tie(value.first, value.second));
  }
  static bool unpack(Unpacker& in, std::pair<First, Second>& value) {
    return unpack_fields(in, std::tie(value.first, value.second));
  }
};

template <typename T>
concept HasFields = requires(T& value, const T& constant) {
  T::fields(value);
  T::fields(constant);
};

template <HasFields T>
struct Codec<T> {
  static void pack(Packer& out, const T& value) { pack_fields(out, T::fields(value)); }
  static bool unpack(Unpacker& in, T& value) {
    if constexpr (requires { T::kRequiredFields; }) {
      value = T();  // for the fields that are missing
      return unpack_fields(in, T::fields(value), T::kRequiredFields);
    } else {
      return unpack_fields(in, T::fields(value));
    }
  }
};

}  // namespace coracle::net
