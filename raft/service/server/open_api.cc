// Describes the routes of a service in OpenAPI 3.1.
#include <algorithm>
#include <cctype>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include <coracle/net/json/time_text.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/text/json.h>
#include <coracle/runtime/duration_text.h>

namespace coracle::raft::service_detail {
namespace {

// A std::vector<Json> in braces would be ambiguous.
template <class... Element>
Json json_list(const Element&... element) {
  std::vector<Json> list;
  (list.emplace_back(element), ...);
  return Json(list);
}

Json object_with(std::string_view name, const Json& value) {
  return std::vector<Json::Field>(1, {name, value});
}

Json of_type(const char* type) { return object_with("type", type); }

Json json_content(const Json& schema) {
  return object_with("application/json", object_with("schema", schema));
}

Json text_parameter(const char* name, const char* in, const std::string& description) {
  return {{"name", name}, {"in", in}, {"description", description}, {"schema", of_type("string")}};
}

std::vector<Json> local_read_parameters() {
  return {
      text_parameter("Read-Consistency", "header",
                     "With `local`, the server answers from its own state, which may be stale."),
      text_parameter("Read-Max-Age", "header",
                     "A local read of a state that is at most this old, such as 5s."),
      text_parameter("Read-Min-Position", "header",
                     "A local read of a state that includes this position.")};
}

Json text_header(const char* about) {
  return {{"description", about}, {"schema", of_type("string")}};
}

Json outcome_header() {
  return text_header(
      "`applied`, `not-applied` or `unknown`. With `;final`, that holds for all attempts with this "
      "Idempotency-Key, and otherwise only for this attempt.");
}

Json failure(const std::string& about, const Json& code) {
  const Json error{{"type", "object"},
                   {"properties", {{"error", code}, {"message", of_type("string")}}},
                   {"required", json_list("error", "message")}};
  return {{"description", about},
          {"headers",
           {{"Outcome", outcome_header()},
            {"Retry-After",
             text_header("How many seconds to wait before this server is asked again.")}}},
          {"content", json_content(error)}};
}

// Coracle and the service's rules may use other codes with the same status.
Json declared_failures(const std::vector<DeclaredRefusal>& refusals) {
  struct OfStatus {
    std::vector<std::string> codes;
    std::string about;
  };
  std::map<int, OfStatus> statuses;
  for (const DeclaredRefusal& refusal : refusals) {
    OfStatus& those = statuses[refusal.status];
    those.codes.push_back(refusal.code);
    those.about += "- `" + refusal.code + "`: " + refusal.about + "\n";
  }
  Json responses;
  for (const auto& [status, those] : statuses) {
    const Json declared{{"type", "string"}, {"enum", those.codes}};
    const Json code = object_with("anyOf", json_list(declared, of_type("string")));
    responses.update(object_with(std::to_string(status), failure(those.about, code)));
  }
  return responses;
}

struct Components {
  Json schemas;
  std::set<std::string> titles;
};

// A request may leave out fields, and must have no unknown ones. A reply has all its fields, and a
// later version may add more.
class Schemas {
 public:
  enum class Of : bool { requests, replies };

  Schemas(Components& components, Of side)
      : components_(components), is_request_(side == Of::requests) {}

  Json schema(const Shape& shape) {
    switch (shape.kind) {
      case Shape::Kind::any: return {};
      case Shape::Kind::nil: return of_type("null");
      case Shape::Kind::boolean: return of_type("boolean");
      case Shape::Kind::integer: return integer(shape);
      case Shape::Kind::real:
        if (is_request_) return of_type("number");
        return {{"type", json_list("number", "null")},
                {"description", "null stands for an infinite number, or for NaN"}};
      case Shape::Kind::string:
        if (shape.may_be_binary) return text_or_bytes();
        if (shape.names.empty()) return of_type("string");
        return {{"type", "string"},
                {"enum", std::vector<std::string>(shape.names.begin(), shape.names.end())}};
      case Shape::Kind::bytes: return {{"type", "string"}, {"contentEncoding", "base64"}};
      case Shape::Kind::list: return {{"type", "array"}, {"items", schema(shape.parts[0]())}};
      case Shape::Kind::optional:
        return object_with("anyOf", json_list(schema(shape.parts[0]()), of_type("null")));
      case Shape::Kind::tuple: return tuple(shape);
      case Shape::Kind::record: return record(shape);
      case Shape::Kind::variant: return variant(shape);
      case Shape::Kind::map: break;
    }
    const auto pairs = [&] { return Json{{"type", "array"}, {"items", tuple(shape)}}; };
    if (!shape.has_plain_keys()) return pairs();
    Json object{{"type", "object"}, {"additionalProperties", schema(shape.part(1))}};
    if (!shape.part(0).may_be_binary) return object;
    return {{"anyOf", json_list(object, pairs())},
            {"description", "An array of pairs if a key is not UTF-8"}};
  }

 private:
  static Json text_or_bytes() {
    const Json bytes{
        {"type", "object"},
        {"properties", object_with("base64", {{"type", "string"}, {"contentEncoding", "base64"}})},
        {"required", json_list("base64")}};
    return {{"anyOf", json_list(of_type("string"), bytes)},
            {"description", "An object if the bytes are not UTF-8"}};
  }

  [[nodiscard]] Json integer(const Shape& shape) const {
    if (shape.is_date() && shape.has_whole_days()) return {{"type", "string"}, {"format", "date"}};
    if (shape.is_date()) {
      return {{"type", "string"},
              {"format", "date-time"},
              {"x-unit", unit_of(shape)},
              {"description", "In whole " + unit_of(shape) +
                                  (is_request_ ? ": a more precise date is refused" : "")}};
    }
    if (shape.is_quoted) return {{"type", "string"}, {"pattern", "^-?[0-9]+$"}};
    const bool is_small = shape.highest <= std::numeric_limits<std::int32_t>::max();
    const bool is_huge = std::cmp_greater(shape.highest, std::numeric_limits<std::int64_t>::max());
    Json all{{"type", "integer"}, {"format", is_small ? "int32" : is_huge ? "uint64" : "int64"}};
    if (shape.is_duration()) {
      all.update(
          {{"x-unit", unit_of(shape)},
           {"description",
            "In " + unit_of(shape) + (is_request_ ? R"(; a text such as "10s" works, too)" : "")}});
    }
    if (is_small || shape.lowest == 0)
      all.update(object_with("minimum", static_cast<int>(shape.lowest)));
    if (shape.highest <= std::numeric_limits<std::uint32_t>::max())
      all.update(object_with("maximum", shape.highest));
    return all;
  }

  Json tuple(const Shape& shape) {
    if (shape.parts.empty() || !open_tuples_.insert(&shape).second) return of_type("array");
    std::vector<Json> parts;
    for (const auto part : shape.parts) parts.push_back(schema(part()));
    open_tuples_.erase(&shape);
    // Some validators require `items`.
    Json all{{"type", "array"}, {"prefixItems", parts}, {"items", object_with("anyOf", parts)}};
    if (!is_request_) all.update(object_with("minItems", parts.size()));
    return all;
  }

  Json variant(const Shape& shape) {
    std::vector<Json> alternatives;
    for (const std::string_view tag : shape.names) {
      alternatives.push_back({{"type", "object"},
                              {"properties", object_with(tag, schema(shape.part(tag)))},
                              {"required", json_list(tag)}});
    }
    return object_with("oneOf", alternatives);
  }

  Json record(const Shape& shape) {
    const auto [place, is_new] = titles_.try_emplace(&shape, shape.title);
    std::string& title = place->second;
    if (is_new) {
      std::ranges::replace_if(title, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
      if (is_request_ && components_.titles.contains(title)) title += "Input";
      while (!components_.titles.insert(title).second) title += '_';
      Json properties;
      for (const std::string_view name : shape.names)
        properties.update(object_with(name, schema(shape.part(name))));
      Json all{{"type", "object"}, {"properties", properties}};
      if (is_request_) all.update(object_with("additionalProperties", false));
      const auto required = is_request_
                                ? shape.names.first(std::min(shape.required, shape.names.size()))
                                : shape.names;
      if (!required.empty())
        all.update(
            object_with("required", std::vector<std::string>(required.begin(), required.end())));
      components_.schemas.update(object_with(title, all));
    }
    return object_with("$ref", "#/components/schemas/" + title);
  }

  Components& components_;
  const bool is_request_;
  std::map<const Shape*, std::string> titles_;
  std::set<const Shape*> open_tuples_;  // a struct with fields() may contain itself
};

class OpenApi {
 public:
  OpenApi(const Definition& service, Duration key_lifetime)
      : service_(service), key_lifetime_(key_lifetime) {}

  Json document(std::uint64_t version) {
    for (const Method& method : service_.methods) {  // first, so that replies get the plain titles
      if (method.is_for_clients()) replies_.schema(method.reply.shape());
    }
    if (service_.event != nullptr) replies_.schema(service_.event->shape());
    Json paths;
    for (const Method& method : service_.methods) {
      if (!method.is_for_clients()) continue;
      Json operations = object_with("post", post(method));
      if (method.kind == Method::Kind::query) operations.update(object_with("get", get(method)));
      paths.update(object_with("/" + method.name, operations));
    }
    if (service_.event != nullptr)
      paths.update(object_with("/events", object_with("get", events())));
    Json components{{"schemas", components_.schemas},
                    {"responses", object_with("Error", failure("`error` is a code for programs.",
                                                               of_type("string")))}};
    Json all{{"openapi", "3.1.0"},
             {"info",
              {{"title", service_.name},
               {"description", service_.about},
               {"version", std::to_string(version)}}},
             {"servers", json_list(object_with("url", "."))},  // also below a path of a proxy
             {"paths", paths}};
    if (service_.verify_token) {
      const Json bearer{{"type", "http"}, {"scheme", "bearer"}};
      components.update(object_with("securitySchemes", object_with("token", bearer)));
      all.update(object_with("security", json_list(object_with("token", json_list()))));
    }
    all.update(object_with("components", components));
    return all;
  }

 private:
  static Json operation(const std::string& id, const std::string& about, const Json& success,
                        const std::vector<DeclaredRefusal>& refusals = {}) {
    Json responses = object_with("200", success);
    responses.update(declared_failures(refusals));
    responses.update(object_with("default", object_with("$ref", "#/components/responses/Error")));
    return {{"operationId", id}, {"summary", about.empty() ? id : about}, {"responses", responses}};
  }

  Json reply(const Method& method) {
    Json success{{"description", "The reply."},
                 {"content", json_content(replies_.schema(method.reply.shape()))}};
    Json headers{{"Write-Position", text_header("For Read-Min-Position.")},
                 {"Outcome", outcome_header()}};
    if (method.kind == Method::Kind::query) {
      headers = Json{{"Watch-Position", text_header("For `after` of /events.")},
                     {"Read-Age", text_header("Of a local read: such as 120ms, or `unknown`.")}};
    }
    success.update(object_with("headers", headers));
    return success;
  }

  Json post(const Method& method) {
    const bool is_query = method.kind == Method::Kind::query;
    Json all = operation(method.name + (is_query ? ".post" : ""), method.about, reply(method),
                         method.refusals);
    const Json body{{"required", method.request.shape().required > 0},
                    {"content", json_content(requests_.schema(method.request.shape()))}};
    all.update(object_with("requestBody", body));
    const std::string once =
        "For " + print_duration(key_lifetime_) +
        ", the same request with this key gets the first reply, and is not applied again.";
    if (is_query) all.update(object_with("parameters", local_read_parameters()));
    if (!is_query)
      all.update(object_with(
          "parameters",
          json_list(text_parameter("Idempotency-Key", "header", once),
                    text_parameter("Idempotency-Key-Age", "header",
                                   "Of a retry: the time since the first attempt, such as 5s."))));
    return all;
  }

  Json get(const Method& method) {
    const Shape& request = method.request.shape();
    std::vector<Json> parameters;
    for (std::size_t at = 0; at < request.names.size(); ++at) {
      const Shape& field = request.part(at).without_optional();
      Json parameter{
          {"name", request.names[at]}, {"in", "query"}, {"required", at < request.required}};
      const bool is_plain = field.kind <= Shape::Kind::bytes;
      const Json schema = field.may_be_binary ? of_type("string") : requests_.schema(field);
      parameter.update(is_plain ? object_with("schema", schema)
                                : object_with("content", json_content(schema)));
      parameters.push_back(parameter);
    }
    for (const Json& header : local_read_parameters()) parameters.push_back(header);
    Json all = operation(method.name, method.about, reply(method), method.refusals);
    all.update(object_with("parameters", parameters));
    return all;
  }

  Json events() {
    const Json published{
        {"type", "object"},
        {"properties",
         {{"key", replies_.schema(net::json_detail::shape_of<net::BinaryString>())},
          {"value", replies_.schema(service_.event->shape())}}},
        {"required", json_list("key", "value")}};
    const Json named{
        {"type", "object"},
        {"maxProperties", 0},
        {"description",
         "Of the events named `position` and `unavailable`. A stream may begin with either"}};
    const Json data = object_with("oneOf", json_list(published, named));
    Json all =
        operation("events", "Server-sent events",
                  {{"description", "The schema is that of each event's data."},
                   {"content", object_with("text/event-stream", object_with("schema", data))}});
    all.update(object_with(
        "parameters",
        json_list(
            text_parameter("prefix", "query", "Only keys that begin with this."),
            text_parameter("after", "query", "The id of an event, or a Watch-Position."),
            text_parameter("Last-Event-ID", "header", "Replaces `after`."),
            text_parameter("Watch-Heartbeat", "header",
                           "Asks for the event `position` after this much silence, such as 1s."))));
    return all;
  }

  const Definition& service_;
  const Duration key_lifetime_;
  Components components_;
  Schemas replies_{components_, Schemas::Of::replies};
  Schemas requests_{components_, Schemas::Of::requests};
};

}  // namespace

std::string open_api_of(const Definition& service, std::uint64_t version, Duration key_lifetime) {
  return OpenApi(service, key_lifetime).document(version).print(2) + "\n";
}

}  // namespace coracle::raft::service_detail
