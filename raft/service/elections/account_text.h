// Accounts in sentences, for people and as JSON.
#pragma once

#include <string>
#include <vector>

#include <coracle/raft/service/elections/account.h>
#include <coracle/raft/service/text/json.h>

namespace coracle::raft::service_detail {

// Returns    three significant digits or more, without the unit.
[[nodiscard]] std::string print_milliseconds(double milliseconds);

// Returns    `server 2 (term 6) -> server 3 (term 7)`.
[[nodiscard]] std::string change_of(const Account& account);
// Returns    the cause in a sentence.
[[nodiscard]] std::string why(const Account& account);

// Return     the whole account: as a paragraph of lines, and as an object.
[[nodiscard]] std::string describe(const Account& account, const ServerReports& reports);
[[nodiscard]] Json to_json(const Account& account, const ServerReports& reports);

// Returns    a sentence for each server that does not answer, knows no leader, tells less
//            than others, or has a wrong date.
[[nodiscard]] std::vector<std::string> caveats_of(const ServerReports& reports);
// Returns    a sentence for each server that has given up its leader, and then found it again.
[[nodiscard]] std::vector<std::string> failed_attempts_of(const ServerReports& reports);

}  // namespace coracle::raft::service_detail
