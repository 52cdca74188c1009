// The page as one HTML document (docs/internals/web-ui.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace coracle::raft::service_detail {

// Returns    the page for a live cluster. It reads its records from `events`, next to itself.
[[nodiscard]] std::string live_page();

// Returns    a page that replays a recording: the records, one per line. It needs no server. The
//            records are the end of the document, so that more of them can be appended, and the
//            page still works if the recording ends early, because the recorded process died.
[[nodiscard]] std::string replay_page(std::string_view title, std::string_view recording);

// Returns    the page of a lesson, or their `index.html`; nothing if there is no such file.
[[nodiscard]] std::optional<std::string> lesson_page(std::string_view file);

// The header Content-Security-Policy that a server should send with these pages. It allows only
// their own script and style sheet, and requests to that server.
extern const std::string_view kPagePolicy;

// Returns    whether replay_page() has made this page.
[[nodiscard]] bool is_replay_page(std::string_view html);

// Returns    the text as HTML, also for an attribute in double quotes.
[[nodiscard]] std::string escaped(std::string_view text);

}  // namespace coracle::raft::service_detail
