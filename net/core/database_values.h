// Which arguments the clients of databases take as bytes, and which as lists. Mechanism of
// postgres.h and redis.h.
#pragma once

#include <concepts>
#include <cstddef>
#include <ranges>
#include <string_view>

namespace coracle::net::database_detail {

template <class T>
concept Text = std::convertible_to<const T&, std::string_view>;

template <class T>
concept Bytes = !Text<T> && std::ranges::contiguous_range<const T> &&
                (std::same_as<std::ranges::range_value_t<const T>, std::byte> ||
                 std::same_as<std::ranges::range_value_t<const T>, char> ||
                 std::same_as<std::ranges::range_value_t<const T>, unsigned char>);

// In C++26, a std::optional is a range, too. A std::filesystem::path is a range of paths.
template <class T>
concept List = !Text<T> && !Bytes<T> && std::ranges::input_range<const T> &&
               !std::same_as<std::ranges::range_value_t<const T>, T> &&
               !requires(const T& value) { value.has_value(); };

template <Bytes T>
std::string_view view_of(const T& bytes) {
  return {reinterpret_cast<const char*>(std::ranges::data(bytes)), std::ranges::size(bytes)};
}

// Calls `take` with the value; or, for lists and pairs, with each value in them.
template <class T, class Take>
void for_each_value(const T& value, const Take& take) {
  if constexpr (List<T>) {
    for (const auto& each : value) database_detail::for_each_value(each, take);
  } else if constexpr (requires { typename T::second_type; }) {
    database_detail::for_each_value(value.first, take);
    database_detail::for_each_value(value.second, take);
  } else {
    take(value);
  }
}

}  // namespace coracle::net::database_detail
