// The types that a service stores, as its cluster and its baselines record them, and the changes
// that old data or old servers would not survive. (U8)
#pragma once

#include <map>
#include <string>

#include <coracle/raft/log/data_layout.h>
#include <coracle/raft/service/typed/definition.h>

namespace coracle::raft::service_detail {

// Each part of the stored types: its path by position, with its kind; and its path by name. If the
// state has `migrations`, also the service version, and the last migration that is retired.
using Layout = std::map<std::string, std::string>;

[[nodiscard]] Layout layout_of(const Definition& service);

// Returns    why the service would misread data of this layout, with advice; an empty text if it
//            would not.
[[nodiscard]] std::string misfit(const Definition& service, const Layout& stored);

// Returns    the first enumerator or alternative of a command that servers with this layout cannot
//            read, with advice; an empty text if there is none.
[[nodiscard]] std::string unreadable_choice(const Definition& service, const Layout& released);

//   Borrows    `service` for the lifetime of the result.
[[nodiscard]] LayoutRules layout_rules_of(const Definition& service);

}  // namespace coracle::raft::service_detail
