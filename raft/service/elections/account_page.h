// Replays accounts in the web UI, like a lesson (docs/internals/web-ui.md).
#pragma once

#include <span>
#include <string>

#include <coracle/raft/service/elections/account.h>
#include <coracle/raft/service/text/json.h>

namespace coracle::raft::service_detail {

// Returns    the fields of the record `gap`; without times if the new leader has not told them.
[[nodiscard]] Json gap_of(const Account& account, const ServerReports& reports);

// Returns    one HTML document. `more` are further fields of its record `start`.
[[nodiscard]] std::string page_of(std::span<const Account> accounts, const ServerReports& reports,
                                  const std::string& title, const Json& more = {});

}  // namespace coracle::raft::service_detail
