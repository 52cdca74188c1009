// Finds out who calls a server, and refuses what that caller may not do. The caller is a task-local
// value, so it also reaches the calls that the service's own handlers make.
#pragma once

#include <array>
#include <optional>
#include <set>
#include <string>

#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/service_server.h>
#include <coracle/runtime/core/local_values.h>
#include <coracle/runtime/log_throttle.h>

namespace coracle::raft::service_detail {

// RPC has an error code of its own for this refusal.
class Forbidden final : public Refused {
 public:
  explicit Forbidden(std::string_view why) : Refused(kForbidden, why, 403) {}
};

class AccessControl {
 public:
  //   Borrows    both for its lifetime.
  AccessControl(const Definition& service, ServiceServer& server);

  // Identifies the caller of each call and request, and asks Program::authorize().
  void guard_ports(const ServerSetup& setup);

  // As in ServiceServer.
  [[nodiscard]] static Caller caller();
  static void set_caller(Caller caller);
  void allow_anonymous(std::string_view route) { open_routes_.emplace(route); }
  // Returns    caller(); or the client, if its handler acts as the service.
  [[nodiscard]] static Caller owner_of_keys();

  // Return     the running task's caller.
  //   Throw      Forbidden; Refused for what a rule throws.
  Caller check(const Method& method, const void* request);
  Caller check_packed(const Method& method, std::span<const std::byte> request);
  Caller check_watch(std::string_view prefix);

 private:
  enum Reason : std::uint8_t { forbidden, no_token, invalid_token, unverified_token };
  struct Denials {
    const char* reason;
    std::uint64_t count = 0;
    LogThrottle logged{};
  };

  void admit(const net::RpcPeer& peer, std::string_view method);
  Task<std::optional<net::HttpResponse>> admit(net::HttpRequest& request);
  Task<std::optional<net::HttpResponse>> admit_token(net::HttpRequest& request, std::string token);
  void set_visitor(const net::RpcPeer& peer);
  void authorize(std::string_view method);
  [[nodiscard]] bool passes(std::string_view method, const std::function<bool()>& rule);
  [[noreturn]] void forbid(std::string_view method, const std::string& action);
  void report(Reason reason, std::string_view method, std::string_view why);
  net::HttpResponse demand_token(Reason reason, const net::HttpRequest& request,
                                 std::string_view why);
  // Returns    the name by which Program::authorize() knows its route, if only its path counts.
  [[nodiscard]] std::string method_of(const net::HttpRequest& request) const;
  // Returns    whether the service has added its route, instead of add_http_routes().
  [[nodiscard]] bool has_own_route(net::HttpRequest& request) const;

  const Definition& service_;
  ServiceServer& server_;
  bool has_tls_ = false;
  bool has_rules_ = false;
  bool guards_operator_methods_ = false;  // although there is no authorize()
  local_detail::Values last_values_;      // of an RPC call that had no others than its visitor
  std::set<std::string, std::less<>> open_routes_;
  std::array<Denials, 4> denials_{
      {{"forbidden"}, {"no_token"}, {"invalid_token"}, {"unverified_token"}}};
};

}  // namespace coracle::raft::service_detail
