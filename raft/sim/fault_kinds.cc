#include <coracle/raft/sim/fault_kinds.h>

#include <spdlog/fmt/fmt.h>
#include <spdlog/fmt/ranges.h>

#include <algorithm>
#include <array>

namespace coracle::raft::sim {
namespace {

constexpr std::array<std::string_view, kFaultKinds> kFaultNames = {
    "crash",    "machine",   "pause",    "clock",   "partition", "cut",      "connections",
    "links",    "messages",  "disk",     "flip",    "damage",    "lost",     "copy",
    "members",  "strangers", "clients",  "stop",    "replace",   "transfer", "load",
    "distance", "moment",    "behind",   "upgrade", "restore",   "clone",    "image",
    "apply",    "priority",  "slowness", "service", "database",  "overload", "readers",
    "space",    "network"};

}  // namespace

std::optional<std::set<FaultKind>> parse_fault_kinds(std::string_view text) {
  std::set<FaultKind> kinds;
  if (text == "none") return kinds;
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view name = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(rest.size(), name.size() + 1));
    const auto found = std::ranges::find(kFaultNames, name);
    if (found == kFaultNames.end() && text != "all") return std::nullopt;
    if (text != "all") kinds.insert(static_cast<FaultKind>(found - kFaultNames.begin()));
  }
  for (std::size_t kind = 0; text == "all" && kind < kFaultKinds; ++kind) {
    kinds.insert(static_cast<FaultKind>(kind));
  }
  return kinds;
}

std::string all_fault_names() { return fmt::format("{}", fmt::join(kFaultNames, ",")); }

std::string print_fault_kinds(const std::set<FaultKind>& kinds) {
  if (kinds.empty()) return "none";
  if (kinds.size() == kFaultKinds) return "all";
  std::string text;
  for (const FaultKind kind : kinds) {
    if (!text.empty()) text += ',';
    text += kFaultNames[static_cast<std::size_t>(kind)];
  }
  return text;
}

}  // namespace coracle::raft::sim
