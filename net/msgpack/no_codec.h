// Tells the author of a struct why a type cannot be encoded, and what to use instead. Internal to
// codec.h. It recognizes types by their members, so that it need not include their headers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <type_traits>

namespace coracle::net::codec_detail {

enum class Obstacle : std::uint8_t {
  unknown,
  unordered,
  multimap,
  comparator,
  linked_list,
  character,
  wide_text,
  file_path,
  c_array,
  pointer,
  view,
  coroutine,
  other_clock,
  odd_unit,
  calendar,
  long_double,
  no_default
};

template <typename T, typename... Each>
inline constexpr bool kIsOneOf = (std::is_same_v<T, Each> || ...);

template <typename T>
constexpr Obstacle obstacle_in() {
  using enum Obstacle;
  if constexpr (requires { typename T::hasher; }) {
    return unordered;
  } else if constexpr (requires {
                         typename T::mapped_type;
                         typename T::key_compare;
                       }) {
    return requires { typename T::insert_return_type; } ? comparator : multimap;
  } else if constexpr (requires { typename T::promise_type; }) {
    return coroutine;
  } else if constexpr (requires(T list) {
                         list.reverse();
                         list.pop_front();
                       }) {
    return linked_list;
  } else if constexpr (
      requires(T span) { span.first(0); } || requires(T text) { text.remove_prefix(0); }) {
    return view;
  } else if constexpr (requires {
                         typename T::traits_type;
                         T::npos;
                       }) {
    return wide_text;
  } else if constexpr (requires(T path) { path.lexically_normal(); }) {
    return file_path;
  } else if constexpr (std::is_pointer_v<T> || requires { typename T::element_type; }) {
    return pointer;
  } else if constexpr (requires { typename T::period; }) {
    constexpr bool kIsSpan = !requires { typename T::clock; };
    return kIsSpan || requires { T::clock::from_time_t(0); } ? odd_unit : other_clock;
  } else if constexpr (requires(T date) { date.year().ok(); }) {
    return calendar;
  } else {
    if (kIsOneOf<T, char, wchar_t, char8_t, char16_t, char32_t>) return character;
    if (std::is_array_v<T>) return c_array;
    if (std::is_same_v<T, long double>) return long_double;
    return std::is_default_constructible_v<T> ? unknown : no_default;
  }
}

// Exactly one of these assertions fails.
template <typename T>
struct NoCodec {
  static constexpr Obstacle kObstacle = obstacle_in<T>();

  static_assert(kObstacle != Obstacle::unordered,
                "an unordered container has another order in each process, so replicas would "
                "differ: use std::map, std::set or raft::StateTable");
  static_assert(kObstacle != Obstacle::multimap,
                "a map in MessagePack or JSON has each key once: in place of std::multimap, use "
                "std::set<std::pair<Key, Value>> or std::map<Key, std::vector<Value>>");
  static_assert(kObstacle != Obstacle::comparator,
                "this map has no codec: use std::map<Key, Value> with its default comparator and "
                "allocator, or raft::StateTable<Key, Value, Less>");
  static_assert(kObstacle != Obstacle::linked_list,
                "a linked list has no codec: use std::deque or std::vector");
  static_assert(kObstacle != Obstacle::character,
                "a character type is neither a text nor a number, and char is signed only on some "
                "machines: use std::string, or std::int8_t or std::uint8_t, also as the base of an "
                "enum");
  static_assert(kObstacle != Obstacle::wide_text, "texts are encoded in UTF-8: use std::string");
  static_assert(kObstacle != Obstacle::file_path,
                "a path has no codec: store its string() in a std::string");
  static_assert(kObstacle != Obstacle::c_array,
                "a C array has no codec: use std::array, or std::string for a text");
  static_assert(kObstacle != Obstacle::pointer,
                "a pointer means nothing in another process: store the value itself, a "
                "std::optional of it, or its id");
  static_assert(kObstacle != Obstacle::view,
                "a view does not own its data, so it cannot be decoded: use std::string or "
                "std::vector");
  static_assert(kObstacle != Obstacle::coroutine,
                "a Task is not a value: await it, and encode its result");
  static_assert(kObstacle != Obstacle::other_clock,
                "the time of this clock means nothing on another machine: use "
                "std::chrono::sys_time for a date, or a duration such as Step::steady_time");
  static_assert(kObstacle != Obstacle::odd_unit,
                "a duration or date must count in integers, and a date in whole nanoseconds: use "
                "a type such as std::chrono::milliseconds or std::chrono::sys_seconds");
  static_assert(kObstacle != Obstacle::calendar,
                "a calendar type can hold days that do not exist: use std::chrono::sys_days, "
                "which converts from and to year_month_day");
  static_assert(kObstacle != Obstacle::long_double,
                "long double differs between machines: use double");
  static_assert(kObstacle != Obstacle::no_default,
                "a type that is decoded needs a default constructor; and CORACLE_FIELDS after it, "
                "or fields(), or a specialization of coracle::net::Codec");
  static_assert(kObstacle != Obstacle::unknown,
                "give this type fields(), or specialize coracle::net::Codec for it, or write "
                "CORACLE_FIELDS after it");

  static constexpr bool kIsExplained = true;
};

}  // namespace coracle::net::codec_detail
