#include <coracle/raft/service/text/json.h>

#include <nlohmann/json.hpp>

namespace coracle::raft::service_detail {
namespace {

using JsonValue = nlohmann::ordered_json;

std::shared_ptr<const JsonValue> hold(JsonValue value) {
  return std::make_shared<const JsonValue>(std::move(value));
}

}  // namespace

Json::Json() : value_(hold(JsonValue::object())) {}
Json::Json(std::nullptr_t) : value_(hold(nullptr)) {}
Json::Json(bool value) : value_(hold(value)) {}
Json::Json(int value) : value_(hold(value)) {}
Json::Json(std::uint64_t value) : value_(hold(value)) {}
Json::Json(double value) : value_(hold(value)) {}
Json::Json(const char* text) : value_(hold(text)) {}
Json::Json(std::string_view text) : value_(hold(text)) {}
Json::Json(const std::string& text) : value_(hold(text)) {}
Json::Json(const std::vector<std::uint64_t>& values) : value_(hold(values)) {}
Json::Json(const std::vector<std::string>& values) : value_(hold(values)) {}
Json::Json(const std::vector<std::pair<std::uint64_t, std::uint64_t>>& values)
    : value_(hold(values)) {}

Json::Json(const std::vector<Json>& values) {
  JsonValue array = JsonValue::array();
  for (const Json& value : values) array.push_back(*value.value_);
  value_ = hold(std::move(array));
}

Json::Json(std::initializer_list<Field> fields) : Json(std::vector(fields)) {}

Json::Json(const std::vector<Field>& fields) {
  JsonValue object = JsonValue::object();
  for (const Field& field : fields) object[std::string(field.name)] = *field.value.value_;
  value_ = hold(std::move(object));
}

void Json::update(const Json& fields) {
  JsonValue changed = *value_;
  changed.update(*fields.value_);
  value_ = hold(std::move(changed));
}

std::string Json::print(int indentation) const {
  return value_->dump(indentation, ' ', false, JsonValue::error_handler_t::replace);
}

}  // namespace coracle::raft::service_detail
