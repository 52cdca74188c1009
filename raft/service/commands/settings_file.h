// The file of settings of `serve`, in TOML (docs/operate/settings.md).
#pragma once

#include <string>
#include <vector>

#include <coracle/runtime/flags/settings.h>

namespace coracle::raft::service_detail {

// Throws     FlagError, with the line.
[[nodiscard]] std::vector<flags_detail::Setting> read_settings(const std::string& path);

}  // namespace coracle::raft::service_detail
