// The values, results and errors of PostgreSQL statements (postgres.h).
#pragma once

#include <libpq-fe.h>

#include <cerrno>
#include <concepts>
#include <cstddef>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include <coracle/net/core/database_values.h>
#include <coracle/net/core/number_text.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>

namespace coracle::net {

// The server has refused a statement or a connection, or the connection was lost.
class PostgresError final : public Error {
 public:
  explicit PostgresError(std::string_view text, std::string_view sqlstate = "")
      : Error(EREMOTEIO, "use", "PostgreSQL"),
        text_(text.substr(0, text.find_last_not_of('\n') + 1)),
        sqlstate_(sqlstate) {}

  // What the server or libpq says: `ERROR:  relation "x" does not exist`, with details.
  [[nodiscard]] const char* what() const noexcept override { return text_.c_str(); }
  // The code of a refused statement, such as 23505 for a duplicate key. Empty if there was no
  // connection or it was lost: then nobody knows whether the statement was carried out. The same
  // holds for 08007 and 40003. A CALL or DO may have committed a part of its work.
  [[nodiscard]] const std::string& sqlstate() const { return sqlstate_; }

 private:
  std::string text_;
  std::string sqlstate_;
};

// A parameter of a statement, as text; nullopt and nullptr are NULL. PostgreSQL converts it to the
// type that the statement needs, so `$1::int` and `$1::jsonb` work. A vector, array or span of
// std::byte, char or unsigned char becomes the text of a `bytea`.
using PostgresValue = std::optional<std::string>;

template <class T>
PostgresValue to_postgres(const T& value) {
  if constexpr (std::same_as<T, std::nullopt_t> || std::same_as<T, std::nullptr_t>) {
    return std::nullopt;
  } else if constexpr (std::same_as<T, const char*> || std::same_as<T, char*>) {
    return value == nullptr ? std::nullopt : PostgresValue(value);
  } else if constexpr (std::convertible_to<const T&, std::string_view>) {
    return std::string(std::string_view(value));
  } else if constexpr (database_detail::Bytes<T>) {
    constexpr std::string_view kHex = "0123456789abcdef";
    std::string text = "\\x";
    for (const auto each : value) {
      const auto byte = static_cast<unsigned char>(each);
      text += {kHex[byte / 16U], kHex[byte % 16U]};
    }
    return text;
  } else if constexpr (std::same_as<T, bool>) {
    return value ? "true" : "false";
  } else if constexpr (std::is_arithmetic_v<T>) {
    return number_as_text(value);
  } else {  // a std::optional
    return value.has_value() ? to_postgres(*value) : std::nullopt;
  }
}

// Returns    any number of values as one parameter, for `id = any($1)` or `unnest($1::text[])`.
template <std::ranges::input_range Values>
PostgresValue postgres_array(const Values& values) {
  std::string text = "{";
  for (const auto& each : values) {
    if (text.size() > 1) text += ',';
    const PostgresValue value = to_postgres(each);
    if (!value) {
      text += "NULL";
      continue;
    }
    text += '"';
    for (const char letter : *value)
      text.append(letter == '"' || letter == '\\' ? "\\" : "") += letter;
    text += '"';
  }
  return text + "}";
}

// What a statement has returned.
class PostgresResult {
 public:
  explicit PostgresResult(PGresult* result = nullptr) : result_(result) {}

  [[nodiscard]] int rows() const { return PQntuples(result_.get()); }

  // Returns    one value as text, nullopt if it is NULL. The text lives as long as this result.
  //   Requires   that there is such a row and column.
  [[nodiscard]] std::optional<std::string_view> at(int row, int column) const {
    CORACLE_CHECK(row >= 0 && row < rows() && column >= 0 && column < PQnfields(result_.get()),
                  "a PostgresResult must have the row and the column that are asked for");
    if (PQgetisnull(result_.get(), row, column) != 0) return std::nullopt;
    const int bytes = PQgetlength(result_.get(), row, column);
    return std::string_view(PQgetvalue(result_.get(), row, column),
                            static_cast<std::size_t>(bytes));
  }
  // The same by the name of the column: as it is in the result, or else as SQL would spell it.
  [[nodiscard]] std::optional<std::string_view> at(int row, const char* column) const {
    return at(row, number_of(column));
  }

  // The same for the bytes of a `bytea`. NULL has none, so ask at() to tell it from an empty value.
  //   Throws     Error for a column of another type.
  [[nodiscard]] std::vector<std::byte> bytes_at(int row, int column) const {
    constexpr Oid kBytea = 17;
    const std::optional<std::string_view> text = at(row, column);
    if (PQftype(raw(), column) != kBytea)
      throw Error(EBADMSG, "read",
                  "the column " + std::string(PQfname(raw(), column)) + " as a bytea");
    if (!text) return {};
    std::size_t size = 0;
    const std::unique_ptr<void, void (*)(void*)> bytes(
        PQunescapeBytea(reinterpret_cast<const unsigned char*>(text->data()), &size), PQfreemem);
    if (bytes == nullptr) throw std::bad_alloc();
    const auto* const first = static_cast<const std::byte*>(bytes.get());
    return std::vector<std::byte>(first, first + size);
  }
  [[nodiscard]] std::vector<std::byte> bytes_at(int row, const char* column) const {
    return bytes_at(row, number_of(column));
  }

  // Returns    what was done, and to how many rows: `UPDATE 3`.
  [[nodiscard]] std::string_view done() const { return PQcmdStatus(result_.get()); }

  // Returns    the result as libpq describes it.
  [[nodiscard]] const PGresult* raw() const { return result_.get(); }

 private:
  struct Clear {
    void operator()(PGresult* result) const { PQclear(result); }
  };

  [[nodiscard]] int number_of(const char* column) const {
    for (int each = 0; each < PQnfields(raw()); ++each) {
      if (std::string_view(PQfname(raw(), each)) == column) return each;
    }
    return PQfnumber(raw(), column);
  }

  std::unique_ptr<PGresult, Clear> result_;
};

}  // namespace coracle::net
