// HTML forms, URL-encoded or multipart, and the files in them.
//
//   const net::Form form = co_await net::read_form(request);      // all of it, in memory
//
//   net::FormReader form(request);                                // or piece by piece
//   while (const auto field = co_await form.next()) {
//     while (const std::size_t bytes = co_await form.read(buffer)) ...
//   }
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/http_request.h>

namespace coracle::net {

class FormParser;

struct FormField {
  std::string name{};
  // Only for a file: its name without folders; empty if none was chosen. The client has picked it,
  // so do not let it decide where you write.
  std::optional<std::string> filename{};
  std::string content_type{};  // as the client says; may be empty
  std::string value{};         // only from read_form()
};

// The fields of a form, in order. A name may occur several times.
struct Form {
  std::vector<FormField> fields;

  // Returns    the value of the first field of that name; nullopt if there is none.
  [[nodiscard]] std::optional<std::string> find(std::string_view name) const;
};

// Reads a whole form.
//   Throws     as FormReader, and as HttpRequest::body(), whose limit applies.
//   Canceled   throws.
//   Borrows    `request` until it returns.
[[nodiscard]] Task<Form> read_form(HttpRequest& request);

// Reads a form of any size, with some 50 KB of memory. Like HttpRequest::read(), it has no limit on
// the size of values. Its functions throw HttpError: 415 if the body is no form; 400 if it is
// malformed or cut off; 413 for more than 10,000 fields, or 8 KiB in the name and headers of one.
class FormReader {
 public:
  //   Borrows    `request` for its lifetime.
  explicit FormReader(HttpRequest& request);
  ~FormReader();

  // Skips the rest of the current field.
  //   Returns    the next field; nullopt after the last one.
  [[nodiscard]] Task<std::optional<FormField>> next();

  // Reads the next part of the current field's value.
  //   Returns    how many bytes were put into `into`; 0 at the end of the value.
  //   Canceled   loses nothing.
  //   Requires   a non-empty buffer.
  [[nodiscard]] Task<std::size_t> read(std::span<std::byte> into);

  // Reads the rest of that value.
  //   Throws     also HttpError(413) if it is longer than `bytes_max`.
  [[nodiscard]] Task<std::string> text(std::size_t bytes_max = std::size_t{64} << 10);

 private:
  [[nodiscard]] Task<> receive();
  [[nodiscard]] Task<bool> has_value();

  HttpRequest& request_;
  std::unique_ptr<FormParser> parser_;
  std::string value_;  // decoded, and not read yet
  std::size_t value_read_ = 0;
};

}  // namespace coracle::net
