// Who has sent a command or query of a service (docs/guide/callers.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <coracle/runtime/wall_time.h>

namespace coracle::raft {

// An identity that a server has verified. Callers of different kinds are never equal.
class Caller {
 public:
  enum class Kind : std::uint8_t {
    unknown,      // it was not recorded, or has come through a port that the service has opened
    anonymous,    // a client without a certificate or a token
    certificate,  // a client with a certificate
    token,        // a client with a bearer token
    service,      // one of the service's own tasks
    timer,        // Step::set_timer()
  };

  Caller() : Caller("unknown") {}
  [[nodiscard]] static Caller anonymous() { return Caller("anonymous"); }
  [[nodiscard]] static Caller with_certificate(std::string_view subject);
  [[nodiscard]] static Caller with_token(std::string_view name);
  [[nodiscard]] static Caller service() { return Caller("service"); }
  [[nodiscard]] static Caller timer() { return Caller("timer"); }
  // The reverse of to_string().
  [[nodiscard]] static Caller parse(std::string_view text) { return Caller(text); }

  [[nodiscard]] Kind kind() const;
  // Return     the subject of its certificate, and TokenOwner::name; nothing for any other kind.
  [[nodiscard]] std::optional<std::string> subject() const;
  [[nodiscard]] std::optional<std::string> token_owner() const;
  // Returns    `CN=worker`, `token:ann`, or the name of its kind. No release changes this text, so
  //            the state can store it.
  [[nodiscard]] std::string to_string() const { return text_; }

  friend bool operator==(const Caller&, const Caller&) = default;

 private:
  explicit Caller(std::string_view text) : text_(text) {}

  std::string text_;
};

// What a valid bearer token stands for (Program::accept_tokens()).
struct TokenOwner {
  // 1 to 1,024 bytes, and the same for all tokens of this owner. It appears in logs.
  std::string name;
  // From then on the token is refused, and its streams end. A WallTime ends in the year 2262.
  WallTime expires = WallTime::max();
};

}  // namespace coracle::raft
