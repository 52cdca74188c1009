#include <coracle/raft/service/typed/layout.h>

#include <spdlog/fmt/fmt.h>
#include <xxhash.h>

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include <coracle/raft/client_codec.h>
#include <coracle/raft/service/typed/migration_commands.h>
#include <coracle/runtime/check.h>

namespace coracle::raft::service_detail {
namespace {

constexpr const char* kVersionKey = "coracle.version";
constexpr const char* kRetiredKey = "coracle.retired";
constexpr std::string_view kUnitMark = "@";  // in the key of a date or a duration
constexpr std::string_view kCapacityMark = ":#";

// Returns    a letter for each thing that a type can hold. A wider type has all those letters, too.
std::string capacity_of(const Shape& shape) {
  std::string letters;
  if (shape.lowest < 0) letters += '-';
  char letter = 'a';
  for (const unsigned bits : {7U, 8U, 15U, 16U, 31U, 32U, 63U}) {
    if (shape.highest >> bits > 0) letters += letter++;
  }
  if (shape.kind == Shape::Kind::list && !shape.is_set) letters += 'o';   // an order
  if (shape.digits > std::numeric_limits<float>::digits) letters += 'p';  // double precision
  return letters;
}

void add_parts(Layout& layout, const Shape& shape, const std::string& path, const std::string& name,
               std::set<const Shape*> around = {}) {
  const std::string unit =
      shape.is_date() ? fmt::format("{}{}", kUnitMark, shape.tick_nanoseconds) : "";
  layout[fmt::format("{}:{}{}", path, static_cast<int>(shape.kind), unit)] = name;
  if (shape.is_duration())
    layout[fmt::format("{}:{}{}s", path, kUnitMark, shape.tick_seconds())] = name;
  if (const std::string capacity = capacity_of(shape); !capacity.empty())
    layout[fmt::format("{}{}{}", path, kCapacityMark, capacity)] = name;
  if (!around.insert(&shape).second) return;
  for (std::size_t at = 0; at < std::max(shape.parts.size(), shape.names.size()); ++at) {
    const std::string own = at < shape.names.size() ? "." + std::string(shape.names[at]) : "";
    const bool is_by_name = !own.empty() && shape.kind != Shape::Kind::record;
    add_parts(layout, shape.part(at), path + (is_by_name ? "/" + own : "." + std::to_string(at)),
              name + own, around);
  }
}

bool has_prefix(const Layout& layout, const std::string& prefix) {
  const auto found = layout.lower_bound(prefix);
  return found != layout.end() && found->first.starts_with(prefix);
}

std::uint64_t number_in(const std::string& text) {
  return std::strtoull(text.c_str(), nullptr, 10);
}

// ---- Fields ----

// The fields of one struct: the full name at each position, and the position of each short name.
struct StructFields {
  std::map<std::string, std::string> name_at;
  std::map<std::string, std::string> position_of;
};

std::string short_name(const std::string& name) { return name.substr(name.rfind('.') + 1); }

// Returns    the structs by their paths, so that outer structs come first.
std::map<std::string, StructFields> structs_in(const Layout& layout) {
  const std::string record = fmt::format(":{}", static_cast<int>(Shape::Kind::record));
  std::map<std::string, StructFields> structs;
  for (const auto& [key, name] : layout) {
    const std::string path = key.substr(0, key.rfind(':'));
    const std::string owner = path.substr(0, path.rfind('.'));
    if (owner == path || !layout.contains(owner + record)) continue;
    structs[owner].name_at[path] = name;
    structs[owner].position_of[short_name(name)] = path;
  }
  return structs;
}

// A field may get a new name. If another field has its old name, then that looks the same as a
// move, so the service must declare it.
std::string moved_field(const Definition& service, const Layout& own, const Layout& stored) {
  const std::map<std::string, StructFields> structs = structs_in(own);
  for (const auto& [path, then] : structs_in(stored)) {
    const auto now = structs.find(path);
    if (now == structs.end()) continue;
    for (const auto& [position, name] : then.name_at) {
      const std::string field = short_name(name);
      const auto found = now->second.position_of.find(field);
      if (found == now->second.position_of.end() || found->second == position) continue;
      const auto there = now->second.name_at.find(position);
      const std::string other = there == now->second.name_at.end() ? "" : short_name(there->second);
      if (service.renamed_fields.contains({field, other})) continue;
      constexpr std::string_view kRule =
          "Fields are stored by their position, so old data would be read into the wrong fields";
      if (other.empty() || then.position_of.contains(other)) {
        return fmt::format(
            "the field `{}` has moved: keep the order of the fields, and keep those that are no "
            "longer used. {}",
            name, kRule);
      }
      return fmt::format(
          "the new field `{0}` was inserted before `{1}`: move it to the end of the struct and of "
          "CORACLE_FIELDS. {2}. If `{3}` is only the new name of that field, declare "
          "renamed_field(\"{1}\", \"{3}\")",
          there->second, field, kRule, other);
    }
  }
  return {};
}

// Returns    whether the layout has this key, or that of a wider type.
bool holds_part(const Layout& layout, const std::string& key) {
  const std::size_t mark = key.rfind(kCapacityMark);
  if (mark == std::string::npos) return layout.contains(key);
  const std::string prefix = key.substr(0, mark + kCapacityMark.size());
  if (!has_prefix(layout, prefix)) return false;
  const std::string capacity = layout.lower_bound(prefix)->first.substr(prefix.size());
  return key.find_first_not_of(capacity, prefix.size()) == std::string::npos;
}

std::string lost_part(const Definition& service, const Layout& own, const Layout& stored) {
  for (const auto& [key, name] : stored) {
    // A database lists its fields only while it saves or restores them.
    if (service.open_database && (name == "state" || name.starts_with("state."))) continue;
    if (holds_part(own, key) || key == kVersionKey || key == kRetiredKey) continue;
    const bool is_of_migration = key.starts_with(kMigrationPrefix);
    if (is_of_migration && number_in(key.substr(kMigrationPrefix.size())) <= service.retired)
      continue;
    const bool has_unit = key.find(kUnitMark, key.rfind(':')) != std::string::npos;
    return "stored data contains `" + name + "`, so it must keep its place and its type" +
           (has_unit ? ", with its unit of time" : "");
  }
  return {};
}

// ---- Migrations ----

// Data counts as migrated up to a version, so the migrations of released versions are fixed. Data
// without the member `migrations` has finished none.
std::string changed_migration(const Definition& service, const Layout& stored) {
  if (!stored.contains(kVersionKey) || !stored.contains(kRetiredKey)) return {};
  const std::uint64_t version = number_in(stored.at(kVersionKey));
  const std::uint64_t retired = number_in(stored.at(kRetiredKey));
  const bool retires_more = service.retired > retired && service.retired <= version;
  if (retires_more && !has_prefix(stored, name_of_migration(service.retired) + ".")) {
    return fmt::format(
        "version {0} was released without a migration: keep no_migration({0}), and give "
        "retire_migrations() the last version that had one",
        service.retired);
  }
  for (const Method& method : service.methods) {
    if (!method.migrate || method.since > version || method.since <= retired) continue;
    if (has_prefix(stored, method.name + ".")) continue;
    return fmt::format(
        "version {0} was released without a migration, so migration({0}) might never run: give it "
        "a new version, above {1}",
        method.since, version);
  }
  for (const auto& [key, name] : stored) {
    if (!key.starts_with(kMigrationPrefix)) continue;
    const std::uint64_t since = number_in(key.substr(kMigrationPrefix.size()));
    if (since <= service.retired || service.find(name_of_migration(since)) != nullptr) continue;
    return fmt::format(
        "version {0} was released with a migration, which this binary lacks: keep it, or declare "
        "retire_migrations({0})",
        since);
  }
  return {};
}

}  // namespace

Layout layout_of(const Definition& service) {
  Layout layout;
  if (service.state == nullptr) return layout;
  if (service.migrations_in != nullptr) {
    layout[kVersionKey] = std::to_string(service.version);
    layout[kRetiredKey] = std::to_string(service.retired);
  }
  const auto add = [&layout](const Type& type, const std::string& name) {
    add_parts(layout, type.shape(), name, name);
  };
  if (service.has_struct()) add(*service.state, "state");
  if (service.event != nullptr) add(*service.event, "event");
  for (const Method& method : service.methods) {
    if (method.migrate) add(*method.cursor, method.name + ".cursor");
    if (method.kind == Method::Kind::query || is_for_migrations(method.name)) continue;
    add(method.request, method.name + ".request");
    add(method.reply, method.name + ".reply");
  }
  return layout;
}

std::string misfit(const Definition& service, const Layout& stored) {
  const Layout own = layout_of(service);
  std::string why = moved_field(service, own, stored);
  if (why.empty()) why = changed_migration(service, stored);
  if (why.empty()) why = lost_part(service, own, stored);
  return why;
}

// An old server can skip a new field, but not a new enumerator or alternative.
std::string unreadable_choice(const Definition& service, const Layout& released) {
  for (const auto& [path, name] : layout_of(service)) {
    const Method* const method = service.find(path.substr(0, path.find(".request")));
    const std::size_t choice = path.rfind("/.");
    if (method == nullptr || method->kind != Method::Kind::command || choice == std::string::npos ||
        released.contains(path))
      continue;
    if (has_prefix(released, path.substr(0, choice + 1)) &&
        !has_prefix(released, path.substr(0, path.find_first_of(".:", choice + 2)) + ":")) {
      return "old servers cannot read `" + name +
             "`: keep the old type for this command, and add a new command";
    }
  }
  return {};
}

LayoutRules layout_rules_of(const Definition& service) {
  DataLayout own{.description = pack(layout_of(service))};
  CORACLE_CHECK(own.description.size() <= kLayoutBytesMax,
                "the description of a service's stored types must have at most 8 MiB");
  const std::string_view text = own.description.text();
  own.hash = XXH3_64bits(text.data(), text.size()) | 1U;
  const auto check = [&service, hash = own.hash](std::uint64_t behaviour,
                                                 const DataLayout& stored) -> std::string {
    if (behaviour < service.retired) return needs_retired_migration(service);
    if (stored.hash == 0 || stored.hash == hash) return {};
    const std::optional<Layout> parts = unpack<Layout>(stored.description);
    const std::string why = parts ? misfit(service, *parts) : "its layout cannot be read";
    return why.empty() ? why : "this binary does not fit the data: " + why;
  };
  return {.own = std::move(own), .misfit = check};
}

}  // namespace coracle::raft::service_detail
