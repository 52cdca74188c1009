// Decodes the types of fields.h. Not a template, so that each struct compiles quickly.
#include <algorithm>
#include <bitset>
#include <string>

#include <coracle/net/fields.h>
#include <coracle/runtime/quote.h>

namespace coracle::net::fields_detail {
namespace {

using Names = std::span<const std::string_view>;

constexpr std::size_t kFieldsMax = 128;  // more than CORACLE_FIELDS can expand

bool unpack_field(Unpacker& in, std::string_view name, const Field& field) {
  return field.unpack(in, field.value) || in.fail_in("field " + quote(name));
}

bool fail_missing(Unpacker& in, std::string_view name) {
  return in.fail("field " + quote(name) + " is missing");
}

bool fail_unknown(Unpacker& in, const std::string& what, std::string_view name, Names names) {
  std::string known;
  for (const std::string_view each : names) known.append(known.empty() ? "" : ", ").append(each);
  return in.fail("unknown " + what + " " + quote(name, 64) +
                 " (there are: " + (known.empty() ? "none" : known) + ")");
}

bool comes_next(const Unpacker& in, ValueType type) {
  ValueHeader next;
  return read_head(in.rest(), next) == HeadStatus::whole && next.type == type;
}

bool unpack_by_position(Unpacker& in, Names names, const Field* fields, std::size_t required) {
  std::uint32_t count = 0;
  if (!in.take_empty() && !in.array(count)) return false;
  if (count < required) return fail_missing(in, names[count]);
  for (std::size_t at = 0; at < count && at < names.size(); ++at) {
    if (!unpack_field(in, names[at], fields[at])) return false;
  }
  return count <= names.size() || in.skip_unknown_fields(count - names.size());
}

bool unpack_by_name(Unpacker& in, Names names, const Field* fields, std::size_t required) {
  std::uint32_t count = 0;
  if (!in.map(count)) return false;
  std::bitset<kFieldsMax> is_present;
  for (std::string_view name; count > 0; --count) {
    if (!in.string(name)) return in.fail_in("name of a field");
    const auto at = static_cast<std::size_t>(std::ranges::find(names, name) - names.begin());
    if (at < names.size()) {
      if (is_present[at]) return in.fail("field " + quote(name) + " is a duplicate");
      is_present[at] = true;
      if (!unpack_field(in, name, fields[at])) return false;
    } else if (in.refuses_unknown_fields()) {
      return fail_unknown(in, "field", name, names);
    } else if (!in.skip()) {
      return false;
    }
  }
  for (std::size_t at = 0; at < required; ++at) {
    if (!is_present[at]) return fail_missing(in, names[at]);
  }
  return true;
}

}  // namespace

bool unpack_named(Unpacker& in, Names names, const Field* fields, std::size_t required) {
  required = std::min(required, names.size());
  return (comes_next(in, ValueType::map) ? unpack_by_name : unpack_by_position)(in, names, fields,
                                                                                required);
}

std::optional<std::size_t> unpack_enumerator(Unpacker& in, Names names) {
  if (!in.refuses_odd_numbers() && comes_next(in, ValueType::integer)) return std::nullopt;
  std::string_view name;
  if (!in.string(name)) return std::nullopt;
  const auto found = std::ranges::find(names, name);
  if (found != names.end()) return found - names.begin();
  fail_unknown(in, "value", name, names);
  return std::nullopt;
}

}  // namespace coracle::net::fields_detail
