// The query `list` of the store.
#pragma once

#include <map>
#include <optional>
#include <string>

#include <coracle/net/binary_string.h>
#include <coracle/net/fields.h>
#include "apps/cli/map/map_service.h"

namespace coracle::app::listing {

struct List {
  net::BinaryString prefix{};
  std::optional<net::BinaryString> after{};
  std::optional<std::string> cursor{};  // wins over `after`
};
CORACLE_FIELDS(List, prefix, after, cursor)

struct Page {
  std::map<net::BinaryString, net::BinaryString> pairs{};
  bool more = false;
  std::optional<std::string> cursor{};  // with `more`
};
CORACLE_FIELDS(Page, pairs, more, cursor)

//   Throws     Refused for a malformed cursor.
[[nodiscard]] Page list(const raft::ReplicatedMap& map, const List& asked);

}  // namespace coracle::app::listing
