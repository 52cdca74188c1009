#include <coracle/net/http/http_routes.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include <coracle/net/http_wire/http_grammar.h>
#include <coracle/runtime/check.h>

namespace coracle::net {
namespace {

// Returns the decoded part of a path, in `decoded` if it differs.
std::string_view decode_part(std::string_view part, std::string& decoded) {
  if (part.find('%') == part.npos) return part;
  std::optional<std::string> text = decode_percent(part);
  if (!text) throw HttpError(400, "a % in the path must be followed by two hexadecimal digits");
  decoded = *std::move(text);
  return decoded;
}

}  // namespace

void HttpRoutes::add(std::string_view method, std::string_view path, Action action) {
  CORACLE_CHECK(is_token(method), "the method of a route must be one, such as GET");
  CORACLE_CHECK(path.starts_with('/'), "the path of a route must begin with a slash");
  Handler handler{std::string(method), {}, std::move(action)};
  Node* node = &root_;
  // A path that ends with a slash has an empty last part.
  for (std::size_t begin = 1; begin <= path.size();) {
    const std::size_t end = std::min(path.find('/', begin), path.size());
    std::string_view part = path.substr(begin, end - begin);
    begin = end + 1;
    const bool is_parameter = part.starts_with('{') && part.ends_with('}');
    if (!is_parameter) {
      std::unique_ptr<Node>& next = node->parts[std::string(part)];
      if (next == nullptr) next = std::make_unique<Node>();
      node = next.get();
      continue;
    }
    part = part.substr(1, part.size() - 2);
    const bool is_rest = part.ends_with("...");
    if (is_rest) part.remove_suffix(3);
    CORACLE_CHECK(!is_rest || end == path.size(), "{name...} must be at the end of a route");
    handler.names.emplace_back(part);
    std::unique_ptr<Node>& next = is_rest ? node->rest : node->parameter;
    if (next == nullptr) next = std::make_unique<Node>();
    node = next.get();
  }
  const bool is_new =
      std::ranges::find(node->handlers, method, &Handler::method) == node->handlers.end();
  CORACLE_CHECK(is_new, "a route must not be registered already");
  node->handlers.push_back(std::move(handler));
  if (std::ranges::count(methods_, method) == 0) methods_.emplace_back(method);
}

template <class Visit>
bool HttpRoutes::find(const Node& node, std::optional<std::string_view> rest,
                      std::vector<std::string_view>& values, const Visit& visit) {
  if (!rest) return visit(node);
  const std::size_t slash = rest->find('/');
  const std::string_view part = rest->substr(0, slash);
  std::optional<std::string_view> after;
  if (slash != rest->npos) after = rest->substr(slash + 1);
  std::string decoded;
  const auto exact = node.parts.find(decode_part(part, decoded));
  if (exact != node.parts.end() && find(*exact->second, after, values, visit)) return true;
  const std::size_t count = values.size();
  if (node.parameter != nullptr && !part.empty()) {
    values.push_back(part);
    if (find(*node.parameter, after, values, visit)) return true;
    values.resize(count);
  }
  if (node.rest == nullptr) return false;
  values.push_back(*rest);
  if (visit(*node.rest)) return true;
  values.resize(count);
  return false;
}

const HttpRoutes::Handler* HttpRoutes::handler_of(const Node& node, std::string_view method) {
  const auto handler = std::ranges::find(node.handlers, method, &Handler::method);
  if (handler != node.handlers.end()) return &*handler;
  return method == "HEAD" ? handler_of(node, "GET") : nullptr;
}

const HttpRoutes::Action* HttpRoutes::find(HttpRequest& request, std::string& allowed) const {
  request.values_.clear();
  const std::string_view path = request.target_.substr(0, request.target_.find('?'));
  if (!path.starts_with('/')) return nullptr;  // OPTIONS *
  const Handler* found = nullptr;
  find(root_, path.substr(1), request.values_, [&](const Node& node) {
    found = handler_of(node, request.method_);
    return found != nullptr;
  });
  if (found != nullptr) {
    request.names_ = &found->names;
    request.route_ = std::string_view(found->action.route).substr(found->method.size() + 1);
    return &found->action;
  }
  allowed = allowed_methods(path.substr(1));
  return nullptr;
}

std::string HttpRoutes::allowed_methods(std::string_view path) const {
  std::vector<std::string_view> methods;
  const auto add = [&](std::string_view method) {
    if (std::ranges::find(methods, method) == methods.end()) methods.push_back(method);
  };
  std::vector<std::string_view> values;
  find(root_, path, values, [&](const Node& node) {
    for (const Handler& handler : node.handlers) {
      add(handler.method);
      if (handler.method == "GET") add("HEAD");
    }
    return false;
  });
  if (methods.size() == 1 && methods.front() == "OPTIONS") return {};
  std::string list;
  for (const std::string_view method : methods) {
    if (!list.empty()) list += ", ";
    list += method;
  }
  return list;
}

}  // namespace coracle::net
