// The types that a service stores, as a baseline records them, and the changes that old data or old
// servers would not survive.
#pragma once

#include <map>
#include <string>

#include <coracle/raft/service/definition.h>

namespace coracle::service_detail {

// Each part of the stored types: its path by position, with its kind; and its path by name.
using Layout = std::map<std::string, std::string>;

[[nodiscard]] Layout layout_of(const Definition& service);

//   Throws     Mistake.
void check_layout(const Definition& service, const Layout& released);

// A field may be renamed, and its name may be used again. So a name at another position proves no
// mistake, but it explains one.
//   Returns    the first field that has moved, with advice; an empty text if there is none.
[[nodiscard]] std::string moved_field(const Definition& service, const Layout& released);

}  // namespace coracle::service_detail
