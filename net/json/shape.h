// Describes a type at run time, so that one function converts all types between MessagePack and
// JSON. Internal.
#pragma once

#include <chrono>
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
#include <variant>
#include <vector>

#include <coracle/net/binary_string.h>
#include <coracle/net/fields.h>
#include <coracle/net/quoted_integer.h>

namespace coracle::net::outline_detail {
class ItemSink;
}

namespace coracle::net::json_detail {

struct Shape;
// A function, because a type may contain itself.
using ShapeOf = const Shape& (*)();

struct Shape {
  // Baselines store these numbers.
  enum class Kind : std::uint8_t {
    any,
    nil,
    boolean,
    integer,
    real,
    string,
    bytes,
    list,
    map,
    optional,
    tuple,
    record,
    variant
  };

  Kind kind = Kind::any;  // a type with a Codec of the user's is `any`
  std::span<const ShapeOf> parts{};
  std::span<const std::string_view> names{};  // of fields, alternatives or enumerators
  std::string_view title{};                   // of a record
  std::size_t required = 0;                   // fields of a record
  std::int64_t lowest = 0;                    // of an integer
  std::uint64_t highest = 0;
  outline_detail::ItemSink* (*new_item_sink)() = nullptr;  // of a map that is read pair by pair
  bool is_quoted = false;                                  // an integer that JSON has as a string
  std::int64_t tick_nanoseconds = 0;                       // of an integer that is a date
  std::intmax_t period_num = 0;  // of an integer that is a duration: its std::ratio
  std::intmax_t period_den = 1;
  int digits = 0;              // binary ones, of a real
  bool is_set = false;         // a list that keeps neither the order nor repeated elements
  bool may_be_binary = false;  // a string that JSON has in base64 unless it is UTF-8

  // Returns    `any` if there is no such part.
  [[nodiscard]] const Shape& part(std::size_t index) const;
  [[nodiscard]] const Shape& part(std::string_view name) const;
  [[nodiscard]] const Shape& without_optional() const;
  // Returns    whether JSON has this map as an object, and not as an array of pairs.
  [[nodiscard]] bool has_plain_keys() const;
  [[nodiscard]] bool is_date() const { return tick_nanoseconds != 0; }
  [[nodiscard]] bool is_duration() const { return period_num != 0; }
  // Returns    the unit of this duration.
  [[nodiscard]] double tick_seconds() const {
    return static_cast<double>(period_num) / static_cast<double>(period_den);
  }
  // Returns    whether this date has no time of day.
  [[nodiscard]] bool has_whole_days() const {
    return tick_nanoseconds % (86'400 * std::nano::den) == 0;
  }
};

template <class T>
const Shape& shape_of();

template <class... T>
struct Parts {
  static constexpr std::array<ShapeOf, sizeof...(T)> kShapes{&shape_of<std::remove_cvref_t<T>>...};
  static constexpr Shape as(Shape::Kind kind) { return {.kind = kind, .parts = kShapes}; }
};

struct PartsOfFields {
  template <class... T>
  Parts<T...> operator()(const T&... /*fields*/) const {
    return {};
  }
};

template <class... T>
inline constexpr std::array<std::string_view, sizeof...(T)> kTags{kVariantTag<T>...};

template <class T>
using Is = std::type_identity<T>;

template <class T>
concept LacksCodec = !requires { sizeof(Codec<T>); };

template <class T>
constexpr Shape describe(Is<std::vector<T>>) {
  return Parts<T>::as(std::is_same_v<T, std::byte> ? Shape::Kind::bytes : Shape::Kind::list);
}
template <class T, std::size_t n>
constexpr Shape describe(Is<std::array<T, n>>) {
  return describe(Is<std::vector<T>>());
}
template <class Key, class Value>
constexpr Shape describe(Is<std::map<Key, Value>>) {
  return Parts<Key, Value>::as(Shape::Kind::map);
}
template <class T>
constexpr Shape describe(Is<std::optional<T>>) {
  return Parts<T>::as(Shape::Kind::optional);
}
template <class... T>
constexpr Shape describe(Is<std::tuple<T...>>) {
  return Parts<T...>::as(Shape::Kind::tuple);
}
template <class First, class Second>
constexpr Shape describe(Is<std::pair<First, Second>>) {
  return Parts<First, Second>::as(Shape::Kind::tuple);
}
template <class... T>
  requires LacksCodec<std::variant<T...>>
constexpr Shape describe(Is<std::variant<T...>>) {
  return {.kind = Shape::Kind::variant, .parts = Parts<T...>::kShapes, .names = kTags<T...>};
}

template <class T>
constexpr Shape describe(Is<T>) {
  using Kind = Shape::Kind;
  if constexpr (WireInteger<T>) {
    return {.kind = Kind::integer,
            .lowest = std::numeric_limits<T>::min(),
            .highest = std::numeric_limits<T>::max()};
  } else if constexpr (requires { typename Codec<T>::Number; }) {  // an enum
    return describe(Is<typename Codec<T>::Number>());
  } else if constexpr (requires { typename Codec<T>::Span::rep; }) {  // a duration
    Shape span = describe(Is<typename T::rep>());
    span.period_num = T::period::num;
    span.period_den = T::period::den;
    return span;
  } else if constexpr (LacksCodec<T> && requires { FallbackCodec<T>::kTickNanoseconds; }) {
    Shape date = describe(Is<typename T::rep>());
    date.tick_nanoseconds = FallbackCodec<T>::kTickNanoseconds;
    return date;
  } else if constexpr (requires { Codec<T>::new_item_sink; }) {  // a table
    return {.kind = Kind::map,
            .parts = Parts<typename T::key_type, typename T::mapped_type>::kShapes,
            .new_item_sink = Codec<T>::new_item_sink};
  } else if constexpr (fields_detail::NamedEnum<T> && LacksCodec<T>) {
    return {.kind = Kind::string, .names = fields_detail::kEnumerators<T>.second};
  } else if constexpr (HasFields<T>) {
    return describe(Is<decltype(T::fields(std::declval<T&>()))>());
  } else if constexpr (fields_detail::Named<T> && LacksCodec<T>) {
    using Fields = decltype(coracle_visit(Is<T>(), std::declval<const T&>(), PartsOfFields()));
    return {.kind = Kind::record,
            .parts = Fields::kShapes,
            .names = {fields_detail::kNames<T>.data() + 1, Fields::kShapes.size()},
            .title = fields_detail::kNames<T>[0],
            .required = fields_detail::required<T>()};
  } else if constexpr (LacksCodec<T> && requires { typename FallbackCodec<T>::Element; }) {
    Shape list = Parts<typename T::value_type>::as(Kind::list);
    list.is_set = requires { typename T::key_type; };
    return list;
  } else if constexpr (std::is_floating_point_v<T>) {
    return {.kind = Kind::real, .digits = std::numeric_limits<T>::digits};
  } else {
    if (std::is_same_v<T, std::monostate>) return {.kind = Kind::nil};
    if (std::is_same_v<T, bool>) return {.kind = Kind::boolean};
    return {.kind = std::is_same_v<T, std::string> ? Kind::string : Kind::any};
  }
}

template <class T>
constexpr Shape describe(Is<QuotedInteger<T>>) {
  Shape shape = describe(Is<T>());
  shape.is_quoted = true;
  return shape;
}

constexpr Shape describe(Is<BinaryString>) {
  return {.kind = Shape::Kind::string, .may_be_binary = true};
}

template <class T>
const Shape& shape_of() {
  static constexpr Shape kShape = json_detail::describe(Is<T>());
  return kShape;
}

}  // namespace coracle::net::json_detail
