// Names the fields of a struct once, for MessagePack (codec.h) and JSON (json.h).
//
//   struct Job {
//     std::string id;
//     std::uint64_t attempts = 0;
//   };
//   CORACLE_FIELDS(Job, id, attempts)
//
// Write it after the struct, in the same namespace. All members must be public, and all must be
// listed, at most 64: if one is missing, the compiler says that there are too few names.
//
// MessagePack has the struct as an array, in the order of the list, as with fields(). So add new
// fields at the end. A map with the names as keys is accepted, too. Fields that are missing keep
// their defaults, except for the first `kRequiredFields`, if the struct has that constant.
//
// `CORACLE_ENUM(Color, red, green)` does the same for an enum: its values are written as these
// names, which so must never change, and a request with any other value is refused.
#pragma once

#include <array>
#include <concepts>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include <coracle/net/codec.h>

// clang-format off
#define CORACLE_FIELDS(Type, ...)                                                                \
  [[maybe_unused]] inline void coracle_all_fields_must_be_listed([[maybe_unused]] Type& self) {  \
    __VA_OPT__([[maybe_unused]] auto& [CORACLE_EACH(CORACLE_FIELD_BINDING, __VA_ARGS__)] = self;) \
    static_assert(__VA_OPT__(true ||) std::is_empty_v<Type>, "CORACLE_FIELDS must list all fields"); \
  }                                                                                              \
  [[maybe_unused]] constexpr auto coracle_names(std::type_identity<Type>) {                      \
    return std::to_array<std::string_view>(                                                      \
        {#Type __VA_OPT__(, CORACLE_EACH(CORACLE_FIELD_NAME, __VA_ARGS__))});                    \
  }                                                                                              \
  constexpr auto coracle_visit(std::type_identity<Type>, [[maybe_unused]] auto& self, auto visitor) { \
    return visitor(__VA_OPT__(CORACLE_EACH(CORACLE_FIELD_OF_SELF, __VA_ARGS__)));                \
  }

#define CORACLE_ENUM(Type, ...)                                                                  \
  [[maybe_unused]] constexpr auto coracle_enumerators(std::type_identity<Type>) {                \
    using CoracleEnum = Type;                                                                    \
    return std::pair(std::array{CORACLE_EACH(CORACLE_ENUMERATOR, __VA_ARGS__)},                  \
                     std::to_array<std::string_view>({CORACLE_EACH(CORACLE_FIELD_NAME, __VA_ARGS__)})); \
  }

// ---- Mechanism ----

#define CORACLE_ENUMERATOR(name) CoracleEnum::name
#define CORACLE_FIELD_BINDING(name) coracle_field_##name
#define CORACLE_FIELD_NAME(name) #name
#define CORACLE_FIELD_OF_SELF(name) self.name

// Each scan of the preprocessor expands one more element.
#define CORACLE_EACH(each, ...) CORACLE_SCAN_64(CORACLE_EACH_FIRST(each, __VA_ARGS__))
#define CORACLE_EACH_FIRST(each, first, ...) \
  each(first) __VA_OPT__(, CORACLE_EACH_NEXT CORACLE_PARENTHESES (each, __VA_ARGS__))
#define CORACLE_EACH_NEXT() CORACLE_EACH_FIRST
#define CORACLE_PARENTHESES ()
#define CORACLE_SCAN_64(...) CORACLE_SCAN_16(CORACLE_SCAN_16(CORACLE_SCAN_16(CORACLE_SCAN_16(__VA_ARGS__))))
#define CORACLE_SCAN_16(...) CORACLE_SCAN_4(CORACLE_SCAN_4(CORACLE_SCAN_4(CORACLE_SCAN_4(__VA_ARGS__))))
#define CORACLE_SCAN_4(...) CORACLE_SCAN(CORACLE_SCAN(CORACLE_SCAN(CORACLE_SCAN(__VA_ARGS__))))
#define CORACLE_SCAN(...) __VA_ARGS__
// clang-format on

namespace coracle::net {
namespace fields_detail {

template <class T>
concept Named = requires { coracle_names(std::type_identity<T>()); };

// The name of the type, and then those of its fields.
template <class T>
inline constexpr auto kNames = coracle_names(std::type_identity<T>());

template <class T>
constexpr std::size_t required() {
  if constexpr (requires { T::kRequiredFields; }) return T::kRequiredFields;
  return 0;
}

template <class T>
concept NamedEnum = requires { coracle_enumerators(std::type_identity<T>()); };

// The values, and their names.
template <class T>
inline constexpr auto kEnumerators = coracle_enumerators(std::type_identity<T>());

// Returns    the index of the name; nothing after a failure, or if stored data has a number.
std::optional<std::size_t> unpack_enumerator(Unpacker& in, std::span<const std::string_view> names);

struct Field {
  void* value = nullptr;
  bool (*unpack)(Unpacker& in, void* value) = nullptr;
};

template <class T>
bool unpack_into(Unpacker& in, void* value) {
  return unpack_value(in, *static_cast<T*>(value));
}

// `fields` has one element for each name.
bool unpack_named(Unpacker& in, std::span<const std::string_view> names, const Field* fields,
                  std::size_t required);

}  // namespace fields_detail

template <fields_detail::Named T>
struct FallbackCodec<T> {
  static void pack(Packer& out, const T& value) {
    coracle_visit(std::type_identity<T>(), value, [&out](const auto&... field) {
      out.array(sizeof...(field));
      (pack_value(out, field), ...);
    });
  }
  static bool unpack(Unpacker& in, T& value) {
    return coracle_visit(std::type_identity<T>(), value, [&in]<class... Each>(Each&... field) {
      const fields_detail::Field all[] = {{&field, fields_detail::unpack_into<Each>}..., {}};
      return fields_detail::unpack_named(in,
                                         {fields_detail::kNames<T>.data() + 1, sizeof...(field)},
                                         all, fields_detail::required<T>());
    });
  }
};

// A value that the list lacks is written as its number, so that it is not lost.
template <fields_detail::NamedEnum T>
struct FallbackCodec<T> {
  static void pack(Packer& out, T value) {
    const auto& [values, names] = fields_detail::kEnumerators<T>;
    for (std::size_t at = 0; at < values.size(); ++at) {
      if (values[at] == value) return out.string(names[at]);
    }
    out.integer(static_cast<std::int64_t>(value));
  }
  static bool unpack(Unpacker& in, T& value) {
    const auto& [values, names] = fields_detail::kEnumerators<T>;
    const std::optional<std::size_t> at = fields_detail::unpack_enumerator(in, names);
    std::int64_t number = 0;
    if (!at && !unpack_value(in, number)) return false;
    value = at ? values[*at] : static_cast<T>(number);
    return true;
  }
};

}  // namespace coracle::net
