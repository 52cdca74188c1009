#include <coracle/net/tls.h>

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <chrono>
#include <string>
#include <utility>

#include <coracle/net/address.h>
#include <coracle/net/core/stream_core.h>
#include <coracle/net/tls/certificate.h>
#include <coracle/net/tls/tls_core.h>
#include <coracle/net/tls/tls_files.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {
namespace {

class TlsCategory final : public std::error_category {
 public:
  [[nodiscard]] const char* name() const noexcept override { return "tls"; }
  [[nodiscard]] std::string message(int code) const override {
    switch (static_cast<TlsError>(code)) {
      case TlsError::cut_off: return "The connection was cut off, so data may be missing";
      case TlsError::expired: return "The peer's certificate has expired";
      case TlsError::untrusted: return "The peer's certificate is not trusted here";
      case TlsError::wrong_name: return "The peer's certificate is for another name";
      case TlsError::no_certificate: return "The peer has no certificate, but needs one here";
      case TlsError::refused: return "The peer refused the connection";
      case TlsError::not_tls: return "The peer does not use TLS";
      case TlsError::failed: return "TLS failed";
      case TlsError::wrong_file: return "The file is not usable";
    }
    return "Unknown TLS error";
  }
};

// A certificate is valid or not at the loop's time, which a simulation sets.
void check_against(SSL* ssl, std::string name, bool accepts_common_name = false) {
  X509_VERIFY_PARAM* rules = SSL_get0_param(ssl);
  const auto seconds = std::chrono::floor<std::chrono::seconds>(wall_time_now());
  X509_VERIFY_PARAM_set_time(rules, seconds.time_since_epoch().count());
  if (name.size() > 1 && name.ends_with('.')) name.pop_back();  // RFC 6066, section 3
  if (name.empty() || !demand_name(rules, name, accepts_common_name)) return;
  // SSL_set_tlsext_host_name() is a macro with a C cast.
  SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
}

}  // namespace

const std::error_category& tls_category() {
  static const TlsCategory category;
  return category;
}

std::error_code make_error_code(TlsError error) {
  return {static_cast<int>(error), tls_category()};
}

class Tls::Variant final : public Encryption {
 public:
  Variant(const Tls& tls, Purpose purpose) : tls_(tls), purpose_(purpose) {}

  [[nodiscard]] Task<Stream> accept(Stream plain) const override {
    return tls_.shake_hands(std::move(plain), std::nullopt, purpose_);
  }
  [[nodiscard]] Task<Stream> accept_unless_silent(Stream plain, Event& stopping) const override {
    return tls_.shake_hands(std::move(plain), std::nullopt, purpose_, &stopping);
  }
  [[nodiscard]] Task<Stream> connect(Stream plain, std::string server) const override {
    return tls_.shake_hands(std::move(plain), std::move(server), purpose_);
  }
  [[nodiscard]] const Encryption& with_http2() const override {
    return purpose_ >= Purpose::optional ? *tls_.optional_with_http2_ : *tls_.with_http2_;
  }
  [[nodiscard]] const Encryption& with_optional_certificates() const override {
    return &with_http2() == this ? *tls_.optional_with_http2_ : *tls_.optional_;
  }
  [[nodiscard]] WallTime renewal_due() const override { return tls_.renewal_due(); }
  [[nodiscard]] WallTime expires() const override { return tls_.expires(); }

 private:
  const Tls& tls_;
  const Purpose purpose_;
};

Tls::Tls(TlsOptions options)
    : options_(std::move(options)),
      files_(std::make_unique<TlsFiles>(options_)),
      urgent_(std::make_unique<Variant>(*this, Purpose::urgent)),
      with_http2_(std::make_unique<Variant>(*this, Purpose::http2)),
      optional_(std::make_unique<Variant>(*this, Purpose::optional)),
      optional_with_http2_(std::make_unique<Variant>(*this, Purpose::optional_http2)),
      admissions_(std::make_unique<HandshakeTurns>(options_.handshakes_max)) {
  CORACLE_CHECK(options_.handshakes_max > 0, "a server must allow at least one handshake");
  CORACLE_CHECK(!options_.clients_need_certificates || !options_.authorities.empty(),
                "who needs certificates of clients must name the authorities that issue them");
}

Tls::~Tls() = default;

WallTime Tls::expires() const {
  if (Loop::current_or_null() != nullptr)
    static_cast<void>(files_->current());  // notices a renewal
  return files_->expires();
}

WallTime Tls::renewal_due() const {
  if (Loop::current_or_null() != nullptr) static_cast<void>(files_->current());
  return files_->renewal_due();
}

Task<Stream> Tls::accept(Stream plain) const { return shake_hands(std::move(plain), std::nullopt); }

Task<Stream> Tls::accept_unless_silent(Stream plain, Event& stopping) const {
  return shake_hands(std::move(plain), std::nullopt, Purpose::usual, &stopping);
}

Task<Stream> Tls::connect(Stream plain, std::string server) const {
  return shake_hands(std::move(plain), std::move(server));
}

Task<Stream> Tls::shake_hands(Stream plain, std::optional<std::string> server, Purpose purpose,
                              Event* stopping) const {
  UniqueSsl ssl(SSL_new(files_->current()));
  CORACLE_CHECK(ssl != nullptr, "OpenSSL must have memory");
  const bool is_urgent = server && purpose == Purpose::urgent;
  if (purpose == Purpose::http2 || purpose == Purpose::optional_http2)
    files_->prefer_http2(ssl.get());
  if (server) {
    const std::string& name = options_.server_name.empty() ? *server : options_.server_name;
    CORACLE_CHECK(!name.empty(), "a client must know the name that the server has to prove");
    if (!is_exact_name(name))
      throw Error(TlsError::wrong_name, "encrypt", quote(name) + " (not a name)");
    if (is_urgent) files_->offer_also(ssl.get(), kUrgentProtocol);
    SSL_set_connect_state(ssl.get());
    SSL_set_verify(ssl.get(), SSL_VERIFY_PEER, nullptr);
    check_against(ssl.get(), name, options_.accepts_common_name);
  } else {
    files_->warn_if_unfit();
    SSL_set_accept_state(ssl.get());
    const int demand =
        SSL_VERIFY_PEER | (purpose >= Purpose::optional ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT);
    SSL_set_verify(ssl.get(), options_.clients_need_certificates ? demand : SSL_VERIFY_NONE,
                   nullptr);
    check_against(ssl.get(), {});
  }
  const std::string peer = plain.peer_name();
  TlsCore& core = *new TlsCore(plain.give_core(), std::move(ssl));  // owned by the connection
  TlsStream stream(core);
  HandshakeTurns* const admissions =
      !server && options_.clients_need_certificates ? admissions_.get() : nullptr;
  const runtime_detail::WaitingFor step("the TLS handshake");
  const bool is_done =
      co_await try_for(options_.handshake_timeout,
                       core.shake_hands(server.has_value(), is_urgent, admissions, stopping));
  if (!is_done) throw TimedOut("encrypt", peer);
  if (!core.is_up()) co_return Stream();
  co_return std::move(stream);
}

TlsStream::TlsStream(Stream&& stream) : Stream(std::move(stream)) { static_cast<void>(tls()); }

const TlsCore& TlsStream::tls() const {
  const auto* tls = dynamic_cast<const TlsCore*>(&core());
  CORACLE_CHECK(tls != nullptr, "this stream must be encrypted with TLS");
  return *tls;
}

std::string TlsStream::version() const { return SSL_get_version(tls().ssl()); }

}  // namespace coracle::net
