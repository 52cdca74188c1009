// The query `list` of the store. JSON shows the bytes of a key that are not UTF-8 as U+FFFD, so a
// client cannot name such a key, and continues with a cursor.
#pragma once

#include <optional>
#include <string>

#include <coracle/net/fields.h>
#include "apps/cli/map/map_service.h"

namespace coracle::app::listing {

struct List {
  std::string prefix{};
  std::optional<std::string> after{};
  std::optional<std::string> cursor{};  // wins over `after`
};
CORACLE_FIELDS(List, prefix, after, cursor)

struct Page {
  MapPairs pairs{};
  bool more = false;
  std::optional<std::string> cursor{};  // with `more`
};
CORACLE_FIELDS(Page, pairs, more, cursor)

//   Throws     Refused for a malformed cursor, and for an `after` that would leave out keys.
[[nodiscard]] Page list(const raft::ReplicatedMap& map, const List& asked);

}  // namespace coracle::app::listing
