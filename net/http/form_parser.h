// Splits the body of a form into fields. Waits for nothing. (RFC 7578, and WHATWG URL, section 5)
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <coracle/net/http_form.h>

namespace coracle::net {

// Its functions throw the HttpErrors of FormReader.
class FormParser {
 public:
  explicit FormParser(HttpHeaders request);

  // Adds the next bytes of the body. None mean its end; after that, nothing waits for more.
  void add(std::string_view bytes);

  // Skips the rest of the current value.
  //   Returns    the next field; nothing if more must be added, or has_ended().
  [[nodiscard]] std::optional<FormField> take_field();
  // Returns    the next part of its value; an empty text if more must be added, or !is_in_value().
  [[nodiscard]] std::string take_value();

  [[nodiscard]] bool is_in_value() const { return is_in_value_ && fields_ > 0; }
  [[nodiscard]] bool has_ended() const { return has_ended_; }

 private:
  [[nodiscard]] std::optional<FormField> take_name();
  [[nodiscard]] std::optional<FormField> take_headers();
  [[nodiscard]] std::string take_encoded();
  [[nodiscard]] std::string take_part();
  [[nodiscard]] std::string_view rest() const { return std::string_view(buffer_).substr(taken_); }

  std::string delimiter_;  // empty for a form that is URL-encoded
  std::string buffer_;
  std::size_t taken_ = 0;
  std::size_t fields_ = 0;
  std::size_t skipped_ = 0;   // of the empty line: without a body, it begins the next boundary
  bool is_in_value_ = false;  // or in what comes before the first part
  bool has_all_ = false;
  bool has_ended_ = false;
};

}  // namespace coracle::net
