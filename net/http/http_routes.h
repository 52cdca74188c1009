// Finds the handler of a request: a tree of the parts of all registered paths.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/http_request.h>
#include <coracle/net/http_server.h>

namespace coracle::net {

class HttpRoutes {
 public:
  using Action = HttpServer::Action;

  // See HttpServer::handle().
  void add(std::string_view method, std::string_view path, Action action);

  // Finds the best route for the path and the method of `request`, and sets its parameters. A route
  // for GET is also one for HEAD, unless the same path has one of its own.
  //   Returns    its handler. nullptr if there is none: then `allowed` is the value of an Allow
  //              header, with the methods of all routes that fit the path. It is empty if there is
  //              no such page; routes for OPTIONS alone do not make a page.
  //   Throws     HttpError(400) if the path is not encoded correctly.
  [[nodiscard]] const Action* find(HttpRequest& request, std::string& allowed) const;

  // Returns    the methods of all routes.
  [[nodiscard]] const std::vector<std::string>& methods() const { return methods_; }

 private:
  struct Handler {
    std::string method;
    std::vector<std::string> names;  // of the parameters
    Action action;
  };
  struct Node {
    std::map<std::string, std::unique_ptr<Node>, std::less<>> parts;
    std::unique_ptr<Node> parameter;  // `{name}`
    std::unique_ptr<Node> rest;       // `{name...}`
    std::vector<Handler> handlers;
  };

  // Calls `visit` for each node that fits the rest of a path (nullopt: `node` is its last part),
  // the best one first, until it returns true. `values` are the parameters of the node.
  //   Returns    whether it did.
  template <class Visit>
  static bool find(const Node& node, std::optional<std::string_view> rest,
                   std::vector<std::string_view>& values, const Visit& visit);
  // Returns    the handler for a method, or nullptr.
  static const Handler* handler_of(const Node& node, std::string_view method);

  // Returns    the methods of all routes that fit a path, as an Allow header lists them.
  [[nodiscard]] std::string allowed_methods(std::string_view path) const;

  Node root_;
  std::vector<std::string> methods_;
};

}  // namespace coracle::net
