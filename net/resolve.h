// Looks up the addresses of a name.
//
//   for (const net::Address& address : co_await net::resolve("db.example", 5432)) ...
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/runtime/core/leaf.h>

namespace coracle::net {

// Why a lookup failed. The messages are those of the system's resolver.
enum class ResolveError : std::uint8_t {
  unknown_name = 1,  // there is no such name
  no_address,        // the name exists but has no address
  try_again,         // no server answered; a later attempt may succeed
  failed,            // a server reported a permanent failure, or the name is malformed
};

[[nodiscard]] const std::error_category& resolve_category();
[[nodiscard]] std::error_code make_error_code(ResolveError error);

class ResolveOperation;

// A lookup in the hands of the back end. Mechanism.
class Lookup {
 public:
  Lookup() = default;
  Lookup(const Lookup&) = delete;
  Lookup& operator=(const Lookup&) = delete;

  // The caller no longer wants the result; done() will not be called. A lookup that has begun
  // cannot be stopped: it continues in the background, and nothing waits for it.
  virtual void abandon() = 0;

 protected:
  ~Lookup() = default;
};

// What resolve() returns; await it.
class [[nodiscard]] ResolveOperation final : public runtime_detail::Leaf {
 public:
  ResolveOperation(std::string host, std::uint16_t port) : host_(std::move(host)), port_(port) {}

  bool try_complete();
  void start();
  [[nodiscard]] std::vector<Address> take();
  void on_cancel() override;
  void on_tear_down() override;
  [[nodiscard]] const char* waits_for() const override { return "the addresses of a name"; }
  [[nodiscard]] bool is_step() const override { return true; }

  // The back end reports the addresses (with port 0) in the order to try them, or the error.
  void done(std::error_code error, std::vector<Address> addresses);

 private:
  std::string host_;
  std::uint16_t port_;
  std::error_code error_;
  std::vector<Address> addresses_;
  Lookup* lookup_ = nullptr;
};

// Looks up the addresses of `host`: a name, or a numeric address (`10.0.0.7`, `::1`), which needs
// no lookup.
//   Returns    at least one address, without duplicates, in the order in which to try them.
//   Throws     Error: `resolve nosuch.invalid: Name or service not known`; its code is a
//              ResolveError, or that of a failed system call.
//   Canceled   gives up and returns at once, so that with_timeout() works even if the name server
//              does not answer. A lookup that has begun continues on a background thread; neither
//              run() nor the process waits for it.
[[nodiscard]] inline ResolveOperation resolve(std::string host, std::uint16_t port) {
  return {std::move(host), port};
}

// The same for `HOST:PORT`, as people write it on a command line: `localhost:7000`,
// `127.0.0.1:7000`, `[::1]:7000`.
//   Throws     Error (invalid argument) from the call itself if `text` does not have this form.
[[nodiscard]] ResolveOperation resolve(std::string_view text);

}  // namespace coracle::net

template <>
struct std::is_error_code_enum<coracle::net::ResolveError> : std::true_type {};
