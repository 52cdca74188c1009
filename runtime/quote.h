// Makes untrusted text safe for a log line or a terminal, so that nobody can forge log lines or
// send commands to the terminal.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace coracle {

// Appends the text, with control characters and invalid UTF-8 escaped as `\x0a`. Stops soon after
// `out` has become longer than `bytes_max`.
void append_printable(std::string& out, std::string_view text, std::size_t bytes_max);
// The same in quotation marks. Quotation marks in the text get a backslash. A text that is cut ends
// with `..."`.
void append_quoted(std::string& out, std::string_view text, std::size_t bytes_max);

// If the text is longer than `bytes_max`, cuts it between two characters and adds `...`.
void shorten(std::string& text, std::size_t bytes_max);

// Returns the text in quotation marks, as append_quoted() writes it, cut near `bytes_max`.
[[nodiscard]] std::string quote(std::string_view text, std::size_t bytes_max = 500);

}  // namespace coracle
