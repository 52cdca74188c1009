// Finds the field of a value that would not come back from encoding and decoding, for the
// simulator. Internal to service.h.
#pragma once

#include <chrono>
#include <concepts>
#include <functional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <variant>
#include <vector>

#include <coracle/net/json/shape.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::raft::service_detail {

struct Loss {
  enum class Cause : bool { looks_empty, own_codec };

  // Both return true.
  bool by(Cause found) {
    cause = found;
    return true;
  }
  bool in(std::string_view field);

  Cause cause{};
  std::string path{};  // `.tickets.due`
};

template <class T>
inline constexpr bool kIsTemplate = false;
template <template <class...> class Outer, class... Inner>
inline constexpr bool kIsTemplate<Outer<Inner...>> = true;
template <template <class, auto, auto...> class Outer, class Inner, auto size, auto... more>
inline constexpr bool kIsTemplate<Outer<Inner, size, more...>> = true;
template <class Clock, class Span>
inline constexpr bool kIsTemplate<std::chrono::time_point<Clock, Span>> = false;
template <class Count, class Period>
inline constexpr bool kIsTemplate<std::chrono::duration<Count, Period>> = false;

// Other types may declare an == that does not compile, such as the defaulted one of a struct with a
// std::vector whose elements have none.
template <class T>
concept SafelyComparable =
    std::is_trivially_copyable_v<T> && !kIsTemplate<T> && std::equality_comparable<T>;

template <class T>
std::vector<std::byte> bytes_of_field(const T& value) {
  std::vector<std::byte> bytes;
  net::Packer out(bytes);
  net::pack_value(out, value);
  return bytes;
}

// If two decoded copies differ from each other, == is not about values: they hold NaN or pointers.
template <class T>
bool is_changed_by_codec(const T& value) {
  const std::vector<std::byte> bytes = service_detail::bytes_of_field(value);
  T one{};
  T other{};
  net::Unpacker first(bytes);
  net::Unpacker second(bytes);
  return net::unpack_value(first, one) && net::unpack_value(second, other) &&
         std::equal_to<T>()(one, other) && !std::equal_to<T>()(one, value);
}

// Returns    whether a part of `value` is lost; then `loss` says which.
template <class T>
bool is_lost([[maybe_unused]] const T& value, [[maybe_unused]] Loss& loss) {
  using net::json_detail::Is;
  using Kind = net::json_detail::Shape::Kind;
  constexpr Kind kKind = net::json_detail::describe(Is<T>()).kind;
  if constexpr (kKind == Kind::record) {
    return coracle_visit(Is<T>(), value, [&](const auto&... field) {
      std::size_t at = 0;
      const bool has_loss = ((++at, service_detail::is_lost(field, loss)) || ...);
      return has_loss && loss.in(net::fields_detail::kNames<T>[at]);
    });
  } else if constexpr (kKind == Kind::tuple && net::HasFields<T>) {
    return service_detail::is_lost(T::fields(value), loss);
  } else if constexpr (kKind == Kind::tuple) {
    const auto any_lost = [&](const auto&... field) {
      std::size_t at = 0;
      const bool has_loss = ((++at, service_detail::is_lost(field, loss)) || ...);
      return has_loss && loss.in(std::to_string(at));
    };
    return std::apply(any_lost, value);
  } else if constexpr (kKind == Kind::list) {
    for (const auto& element : value) {
      if (service_detail::is_lost<typename T::value_type>(element, loss)) return true;
    }
    return false;
  } else if constexpr (kKind == Kind::map) {
    for (const auto& [key, mapped] : value) {
      if (service_detail::is_lost(key, loss) || service_detail::is_lost(mapped, loss)) return true;
    }
    return false;
  } else if constexpr (kKind == Kind::variant) {
    return std::visit([&](const auto& held) { return service_detail::is_lost(held, loss); }, value);
  } else if constexpr (kKind == Kind::optional) {
    using Held = typename T::value_type;
    constexpr Kind kHeld = net::json_detail::describe(Is<Held>()).kind;
    if constexpr (net::Packable<Held> &&
                  (kHeld == Kind::optional || kHeld == Kind::nil || kHeld == Kind::any)) {
      if (value && service_detail::bytes_of_field(value) == service_detail::bytes_of_field(T()))
        return loss.by(Loss::Cause::looks_empty);
    }
    return value && service_detail::is_lost(*value, loss);
  } else if constexpr (kKind == Kind::any && SafelyComparable<T> && net::Packable<T> &&
                       net::Unpackable<T>) {
    return service_detail::is_changed_by_codec(value) && loss.by(Loss::Cause::own_codec);
  } else {
    return false;
  }
}

}  // namespace coracle::raft::service_detail
