// JSON values to write. Unlike nlohmann::json, which only json.cc uses, they compile fast.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace coracle::raft::service_detail {

class Json {
 public:
  struct Field;

  Json();  // an object without fields
  // NOLINTBEGIN(google-explicit-constructor): fields read as `{"id", 7}`
  Json(std::nullptr_t);
  Json(bool value);
  Json(int value);
  Json(std::uint64_t value);
  Json(double value);
  Json(const char* text);
  Json(std::string_view text);
  Json(const std::string& text);
  Json(const std::vector<std::uint64_t>& values);
  Json(const std::vector<std::string>& values);
  Json(const std::vector<std::pair<std::uint64_t, std::uint64_t>>& values);
  Json(const std::vector<Json>& values);
  Json(std::initializer_list<Field> fields);  // an object with these fields, in this order
  Json(const std::vector<Field>& fields);
  // NOLINTEND(google-explicit-constructor)

  // Adds the fields of another object to this one, and replaces those that it has already.
  void update(const Json& fields);

  // Returns    the text: on one line, or with this indentation. Invalid UTF-8 is replaced.
  [[nodiscard]] std::string print(int indentation = -1) const;

 private:
  std::shared_ptr<const nlohmann::ordered_json> value_;  // copies share it
};

struct Json::Field {
  std::string_view name;
  Json value;
};

}  // namespace coracle::raft::service_detail
