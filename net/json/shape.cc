#include <coracle/net/json/shape.h>

#include <algorithm>

namespace coracle::net::json_detail {

const Shape& Shape::part(std::size_t index) const {
  return index < parts.size() ? parts[index]() : shape_of<Packed>();
}

const Shape& Shape::part(std::string_view name) const {
  return part(static_cast<std::size_t>(std::ranges::find(names, name) - names.begin()));
}

const Shape& Shape::without_optional() const {
  return kind == Kind::optional ? parts[0]().without_optional() : *this;
}

bool Shape::has_plain_keys() const {
  return kind != Kind::map || parts[0]().kind == Kind::string || parts[0]().kind == Kind::integer;
}

}  // namespace coracle::net::json_detail
