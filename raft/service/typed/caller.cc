#include <coracle/raft/caller.h>

namespace coracle::raft {
namespace {

constexpr std::string_view kTokenMark = "token:";
// No subject of X.509 needs it, because each begins with `TYPE=`.
constexpr std::string_view kCertificateMark = "certificate:";

}  // namespace

Caller Caller::with_certificate(std::string_view subject) {
  Caller caller(subject);
  if (caller.kind() != Kind::certificate || subject.starts_with(kCertificateMark))
    caller.text_.insert(0, kCertificateMark);
  return caller;
}

Caller Caller::with_token(std::string_view name) {
  return Caller(std::string(kTokenMark).append(name));
}

Caller::Kind Caller::kind() const {
  if (text_.starts_with(kTokenMark)) return Kind::token;
  if (*this == Caller()) return Kind::unknown;
  if (*this == anonymous()) return Kind::anonymous;
  if (*this == service()) return Kind::service;
  return *this == timer() ? Kind::timer : Kind::certificate;
}

std::optional<std::string> Caller::subject() const {
  if (kind() != Kind::certificate) return std::nullopt;
  return text_.substr(text_.starts_with(kCertificateMark) ? kCertificateMark.size() : 0);
}

std::optional<std::string> Caller::token_owner() const {
  if (kind() != Kind::token) return std::nullopt;
  return text_.substr(kTokenMark.size());
}

}  // namespace coracle::raft
