#include <coracle/raft/service/sim/layout.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <set>
#include <tuple>
#include <vector>

#include <coracle/raft/service/migration_commands.h>
#include <coracle/raft/service/sim/replica.h>

namespace coracle::service_detail {
namespace {

void add_parts(Layout& layout, const Shape& shape, const std::string& path, const std::string& name,
               std::set<const Shape*> around = {}) {
  const std::string unit = shape.is_date() ? fmt::format("@{}", shape.tick_nanoseconds) : "";
  layout[fmt::format("{}:{}{}", path, static_cast<int>(shape.kind), unit)] = name;
  if (!around.insert(&shape).second) return;
  for (std::size_t at = 0; at < std::max(shape.parts.size(), shape.names.size()); ++at) {
    const std::string own = at < shape.names.size() ? "." + std::string(shape.names[at]) : "";
    const bool is_by_name = !own.empty() && shape.kind != Shape::Kind::record;
    add_parts(layout, shape.part(at), path + (is_by_name ? "/" + own : "." + std::to_string(at)),
              name + own, around);
  }
}

// Returns    the path by position of each name. The elements of a container have its name, too.
std::map<std::string, std::string> places_in(const Layout& layout) {
  std::map<std::string, std::string> places;
  for (const auto& [key, name] : layout) {
    const std::string path = key.substr(0, key.rfind(':'));
    std::string& known = places.try_emplace(name, path).first->second;
    if (path.size() < known.size()) known = path;
  }
  return places;
}

}  // namespace

Layout layout_of(const Definition& service) {
  Layout layout;
  if (service.state == nullptr) return layout;
  const auto add = [&layout](const Type& type, const std::string& name) {
    add_parts(layout, type.shape(), name, name);
  };
  if (service.has_struct()) add(*service.state, "state");
  if (service.event != nullptr) add(*service.event, "event");
  for (const Method& method : service.methods) {
    if (method.kind == Method::Kind::query || is_for_migrations(method.name)) continue;
    add(method.request, method.name + ".request");
    add(method.reply, method.name + ".reply");
  }
  return layout;
}

void check_layout(const Definition& service, const Layout& released) {
  const Layout own = layout_of(service);
  for (const auto& [path, name] : released) {
    // check_run() finds out whether a database can store the state.
    if (service.open_database && (name == "state" || name.starts_with("state."))) continue;
    if (own.contains(path)) continue;
    const bool is_date = path.find('@', path.rfind(':')) != std::string::npos;
    throw Mistake("stored data contains `" + name + "`, so it must keep its place and its type" +
                  (is_date ? ", with the unit of the date" : ""));
  }
  // An old server can skip a new field, but not a new enumerator or alternative.
  for (const auto& [path, name] : own) {
    const Method* const method = service.find(path.substr(0, path.find(".request")));
    const std::size_t choice = path.rfind("/.");
    if (method == nullptr || method->kind != Method::Kind::command || choice == std::string::npos ||
        released.contains(path))
      continue;
    const auto has_prefix = [&](const std::string& prefix) {
      const auto found = released.lower_bound(prefix);
      return found != released.end() && found->first.starts_with(prefix);
    };
    if (has_prefix(path.substr(0, choice + 1)) &&
        !has_prefix(path.substr(0, path.find_first_of(".:", choice + 2)) + ":")) {
      throw Mistake("old servers cannot read `" + name +
                    "`: keep the old type for this command, and add a new command");
    }
  }
}

std::string moved_field(const Definition& service, const Layout& released) {
  const std::map<std::string, std::string> then = places_in(released);
  const std::map<std::string, std::string> now = places_in(layout_of(service));
  std::vector<std::tuple<std::size_t, std::string, std::string>> moved;  // outer fields sort first
  for (const auto& [name, place] : then) {
    if (now.contains(name) && now.at(name) != place) moved.emplace_back(place.size(), place, name);
  }
  if (moved.empty()) return {};
  const std::string place = std::get<1>(std::ranges::min(moved));
  const std::string name = std::get<2>(std::ranges::min(moved));
  constexpr std::string_view kRule =
      "Fields are stored by their position, so old data would be read into the wrong fields";
  for (const auto& [other, its_place] : now) {
    if (its_place != place || then.contains(other)) continue;
    return fmt::format(
        "the new field `{}` was inserted before `{}`: move it to the end of the struct and of "
        "CORACLE_FIELDS\n  {}.",
        other, name.substr(name.rfind('.') + 1), kRule);
  }
  return fmt::format(
      "the field `{}` has moved: keep the order of the fields, and keep those that are no longer "
      "used\n  {}.",
      name, kRule);
}

}  // namespace coracle::service_detail
