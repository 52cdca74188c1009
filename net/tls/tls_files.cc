#include <coracle/net/tls/tls_files.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include <coracle/net/tls/certificate.h>
#include <coracle/net/tls/local_files.h>
#include <coracle/net/tls/pem_file.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

constexpr Duration kCheckEvery = std::chrono::seconds(1);

// Explains why OpenSSL could not use a file.
[[noreturn]] void throw_unusable(const std::string& file, const std::string& why) {
  const unsigned long code = ERR_peek_last_error();
  ERR_clear_error();
  const char* text = ERR_reason_error_string(code);
  throw Error(TlsError::wrong_file, "read",
              file + " (" + why + (text == nullptr ? "" : std::string(": ") + text) + ")");
}

[[noreturn]] void throw_not_pem(const std::string& file, const std::string& content) {
  throw_unusable(file, "it must contain " + content + " in PEM format" +
                           tls_detail::flaw_in_pem(content_of(file)));
}

// Each name with its length in front. (RFC 7301, section 3.1)
std::vector<unsigned char> wire_format(const std::vector<std::string>& protocols) {
  std::vector<unsigned char> list;
  for (const std::string& protocol : protocols) {
    CORACLE_CHECK(!protocol.empty() && protocol.size() <= 255,
                  "the name of a protocol must have 1 to 255 bytes");
    list.push_back(static_cast<unsigned char>(protocol.size()));
    list.insert(list.end(), protocol.begin(), protocol.end());
  }
  return list;
}

std::vector<std::string> after_h2(std::vector<std::string> list) {
  if (list.empty()) list.emplace_back("http/1.1");
  if (list.front() != "h2") list.insert(list.begin(), "h2");
  return list;
}

// Where a connection has its own list.
int protocols_index() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

int choose_protocol(SSL* ssl, const unsigned char** chosen, unsigned char* bytes,
                    const unsigned char* offered, unsigned int offered_bytes, void* ours) {
  using List = const std::vector<unsigned char>;
  const std::string_view names(reinterpret_cast<const char*>(offered), offered_bytes);
  if (names.substr(1) == kUrgentProtocol) return SSL_TLSEXT_ERR_NOACK;  // it has no list of its own
  const void* const own = SSL_get_ex_data(ssl, protocols_index());
  List& list = *static_cast<List*>(own != nullptr ? own : ours);
  if (!list.empty() && SSL_select_next_proto(const_cast<unsigned char**>(chosen), bytes,
                                             list.data(), static_cast<unsigned int>(list.size()),
                                             offered, offered_bytes) == OPENSSL_NPN_NEGOTIATED)
    return SSL_TLSEXT_ERR_OK;
  // A server of HTTP also speaks 1.0, which `curl --http1.0` offers. (RFC 7301, section 3.2)
  const bool may_go_on = own == nullptr || names.find("\x08http/1.0") != names.npos;
  return may_go_on && static_cast<List*>(ours)->empty() ? SSL_TLSEXT_ERR_NOACK
                                                        : SSL_TLSEXT_ERR_ALERT_FATAL;
}

STACK_OF(X509) * chain_of(SSL_CTX* context) {
  STACK_OF(X509)* sent = nullptr;
  SSL_CTX_ctrl(context, SSL_CTRL_GET_CHAIN_CERTS, 0, static_cast<void*>(&sent));
  return sent;
}

// A certificate that comes alone gets its intermediate authorities from those that we trust.
// OpenSSL would look for them in each handshake, and send the root, too, which the peer then has to
// decode.
void complete_chain(SSL_CTX* context) {
  if (SSL_CTX_get0_certificate(context) == nullptr || sk_X509_num(chain_of(context)) > 0) return;
  constexpr long kFlags = SSL_BUILD_CHAIN_FLAG_NO_ROOT | SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR;
  if (SSL_CTX_build_cert_chain(context, kFlags) > 0)
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
  ERR_clear_error();
}

bool is_key_of_later_certificate(const std::string& file, SSL_CTX* context) {
  const STACK_OF(X509)* later = chain_of(context);
  if (sk_X509_num(later) <= 0) return false;
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(BIO_new_file(file.c_str(), "r"), BIO_free);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      in == nullptr ? nullptr : PEM_read_bio_PrivateKey(in.get(), nullptr, ask_nobody, nullptr),
      EVP_PKEY_free);
  const auto has_key = [&](const X509* each) {
    return key != nullptr && X509_check_private_key(each, key.get()) == 1;
  };
  bool is_later = false;
  for (int i = 0; i < sk_X509_num(later); ++i) is_later |= has_key(sk_X509_value(later, i));
  is_later = is_later && !has_key(SSL_CTX_get0_certificate(context));
  ERR_clear_error();
  return is_later;
}

bool is_revoked(X509* certificate, X509_STORE_CTX* check) {
  STACK_OF(X509_CRL)* lists = X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(certificate));
  bool is_listed = false;
  for (int i = 0; i < sk_X509_CRL_num(lists); ++i) {
    is_listed |= X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, i), nullptr, certificate) == 1;
  }
  sk_X509_CRL_pop_free(lists, X509_CRL_free);
  return is_listed;
}

// OpenSSL's own check would refuse everybody whose authority has no list, or an outdated one. The
// lists are trusted like the authorities in the same file.
int verify_with_revocation(X509_STORE_CTX* check, void* /*argument*/) {
  const int verdict = X509_verify_cert(check);
  if (verdict != 1) return verdict;
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(check);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    if (!is_revoked(sk_X509_value(chain, i), check)) continue;
    X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
    X509_STORE_CTX_set_current_cert(check, sk_X509_value(chain, i));
    return X509_STORE_CTX_get_verify_cb(check)(0, check);
  }
  return 1;
}

// An authority that was extended with the same key may be listed twice.
WallTime last_expiry_of(const X509* authority, const X509_STORE* store) {
  WallTime last = expiry_of(authority);
  const STACK_OF(X509_OBJECT)* trusted = X509_STORE_get0_objects(store);
  for (int i = 0; i < sk_X509_OBJECT_num(trusted); ++i) {
    const X509* other = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(trusted, i));
    const bool is_same = other != nullptr && X509_subject_name_cmp(other, authority) == 0 &&
                         EVP_PKEY_eq(X509_get0_pubkey(other), X509_get0_pubkey(authority)) == 1;
    if (is_same) last = std::max(last, expiry_of(other));
  }
  return last;
}

// What a peer with the same authorities finds out about our own certificate, apart from its dates.
struct OwnChain {
  int verdict = X509_V_OK;
  WallTime expires = WallTime::max();  // the first certificate of the chain to do so
  WallTime renewal_due = WallTime::max();

  void add(WallTime start, WallTime end) {
    constexpr Duration kNoticeMax = std::chrono::days(14);
    const Duration fifth = end.time_since_epoch() / 5 - start.time_since_epoch() / 5;
    expires = std::min(expires, end);
    renewal_due = std::min(renewal_due, end - std::clamp(fifth, Duration(), kNoticeMax));
  }
};

OwnChain check_own_chain(SSL_CTX* context, int purpose, std::string name,
                         bool accepts_common_name = false) {
  X509* own = SSL_CTX_get0_certificate(context);
  if (own == nullptr) return {};
  STACK_OF(X509)* sent = chain_of(context);
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              X509_STORE_CTX_free);
  CORACLE_CHECK(
      check != nullptr &&
          X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context), own, sent) == 1,
      "OpenSSL must have memory");
  X509_VERIFY_PARAM* rules = X509_STORE_CTX_get0_param(check.get());
  X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_NO_CHECK_TIME);
  X509_VERIFY_PARAM_set_purpose(rules, purpose);
  if (name.ends_with('.')) name.pop_back();
  if (!name.empty()) demand_name(rules, name, accepts_common_name);
  X509_verify_cert(check.get());
  ERR_clear_error();
  OwnChain found{.verdict = X509_STORE_CTX_get_error(check.get())};
  found.add(start_of(own), expiry_of(own));
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 1; i < sk_X509_num(chain); ++i) {
    const X509* issuer = sk_X509_value(chain, i);
    found.add(start_of(issuer), last_expiry_of(issuer, SSL_CTX_get_cert_store(context)));
  }
  return found;
}

}  // namespace

TlsFiles::TlsFiles(const TlsOptions& options)
    : options_(options),
      protocols_(wire_format(options.protocols)),
      with_http2_(wire_format(after_h2(options.protocols))),
      stamps_(stamps()),
      context_(load()) {}

SSL_CTX* TlsFiles::current() {
  const TimePoint time = now();
  if (checked_ && time - *checked_ < kCheckEvery) return context_.get();
  checked_ = time;
  const Stamps present = stamps();
  if (present == stamps_) return context_.get();
  try {
    UniqueSslContext next = load();
    std::string trouble = trouble_with_dates(next.get());
    if (trouble.empty()) trouble = trouble_with_peers(next.get());
    if (!trouble.empty() && trouble_with_dates(context_.get()).empty()) {
      throw Error(TlsError::wrong_file, "use", trouble);
    }
    context_ = std::move(next);
    stamps_ = present;
    has_checked_fitness_ = false;
    last_failure_.clear();
    log_info("certificates_renewed certificate={} valid_until={}", quote(options_.certificate),
             print_wall_time(expires()));
  } catch (const Error& error) {
    if (std::exchange(last_failure_, error.what()) != error.what()) failures_ = {};
    const std::uint64_t count = failures_.count();
    if (count > 0) {
      log_warn("certificates_not_renewed error={} count={} note=\"the old ones remain in use\"",
               quote(error.what()), count);
    }
  }
  return context_.get();
}

WallTime TlsFiles::expires() {
  return check_own_chain(context_.get(), X509_PURPOSE_ANY, {}).expires;
}

WallTime TlsFiles::renewal_due() {
  return check_own_chain(context_.get(), X509_PURPOSE_ANY, {}).renewal_due;
}

// Only in a group whose programs all have the same options is it known what peers will accept.
std::string TlsFiles::trouble_with_peers(SSL_CTX* next) const {
  if (!options_.clients_need_certificates || options_.server_name.empty()) return {};
  for (const int purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT}) {
    const bool is_server = purpose == X509_PURPOSE_SSL_SERVER;
    const std::string name = is_server ? options_.server_name : "";
    const auto verdict_on = [&](SSL_CTX* context) {
      return check_own_chain(context, purpose, name, options_.accepts_common_name).verdict;
    };
    const int verdict = verdict_on(next);
    if (verdict == X509_V_OK || verdict_on(context_.get()) != X509_V_OK) continue;
    return options_.certificate + " (peers with " + options_.authorities + " would refuse it for " +
           (is_server ? "the server " + name : "a client") + ": " +
           X509_verify_cert_error_string(verdict) + ")";
  }
  return {};
}

void TlsFiles::warn_if_unfit() {
  if (std::exchange(has_checked_fitness_, true)) return;
  if (!options_.clients_need_certificates || options_.server_name.empty()) return;
  for (const int purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT}) {
    const int verdict =
        check_own_chain(context_.get(), purpose, options_.server_name, options_.accepts_common_name)
            .verdict;
    if (verdict != X509_V_ERR_INVALID_PURPOSE && reason_of(verdict) != TlsError::wrong_name)
      continue;
    log_warn("certificate_unfit certificate={} error={} advice={}", quote(options_.certificate),
             quote(X509_verify_cert_error_string(verdict)),
             quote("peers demand the name " + options_.server_name +
                   ", and the purposes serverAuth and clientAuth"));
    return;
  }
}

void TlsFiles::offer_also(SSL* ssl, std::string_view protocol) const {
  std::vector<std::string> names = options_.protocols;
  names.emplace_back(protocol);
  const std::vector<unsigned char> list = wire_format(names);
  SSL_set_alpn_protos(ssl, list.data(), static_cast<unsigned int>(list.size()));
}

void TlsFiles::prefer_http2(SSL* ssl) {
  SSL_set_alpn_protos(ssl, with_http2_.data(), static_cast<unsigned int>(with_http2_.size()));
  SSL_set_ex_data(ssl, protocols_index(), &with_http2_);
}

std::string TlsFiles::trouble_with_dates(const SSL_CTX* context) const {
  const X509* own = SSL_CTX_get0_certificate(context);
  std::string trouble = own == nullptr ? "" : trouble_with_dates_of(own);
  if (!trouble.empty()) return options_.certificate + " (" + trouble + ")";
  if (options_.authorities.empty()) return {};
  const STACK_OF(X509_OBJECT)* trusted = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(trusted); ++i) {
    const X509* authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(trusted, i));
    if (authority == nullptr) continue;  // a list of revoked certificates
    trouble = trouble_with_dates_of(authority);
    if (trouble.empty()) return {};
  }
  return trouble.empty() ? "" : options_.authorities + " (" + trouble + ")";
}

TlsFiles::Stamps TlsFiles::stamps() const {
  return {stamp_of(options_.certificate), stamp_of(options_.key), stamp_of(options_.authorities)};
}

UniqueSslContext TlsFiles::load() const {
  UniqueSslContext context(SSL_CTX_new(TLS_method()));
  CORACLE_CHECK(context != nullptr, "OpenSSL must have memory");
  SSL_CTX* raw = context.get();
  const long of_machine = SSL_CTX_get_min_proto_version(raw);
  const long ours = options_.needs_tls_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION;
  if (of_machine < ours) SSL_CTX_set_min_proto_version(raw, ours);
  SSL_CTX_set_options(raw, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION |
                               SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(raw, 0);
  SSL_CTX_set_mode(raw, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_default_passwd_cb(raw, ask_nobody);
  if (!options_.certificate.empty() || !options_.key.empty()) load_certificate(raw);
  load_authorities(raw);
  if (!protocols_.empty()) {
    SSL_CTX_set_alpn_protos(raw, protocols_.data(), static_cast<unsigned int>(protocols_.size()));
  }
  SSL_CTX_set_alpn_select_cb(raw, choose_protocol,
                             const_cast<void*>(static_cast<const void*>(&protocols_)));
  return context;
}

void TlsFiles::load_certificate(SSL_CTX* context) const {
  const std::string& certificate = options_.certificate;
  const std::string& key = options_.key;
  CORACLE_CHECK(!certificate.empty() && !key.empty(), "a certificate must come with its key");
  check_readable(certificate);  // OpenSSL does not tell a missing file from a damaged one
  check_readable(key);
  if (SSL_CTX_use_certificate_chain_file(context, certificate.c_str()) != 1) {
    throw_not_pem(certificate, "certificates");
  }
  if (is_key_of_later_certificate(key, context)) {
    throw_unusable(certificate, "the order is wrong: the certificate of " + key +
                                    " must come first, and those of authorities after it");
  }
  if (SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1) {
    throw_not_pem(key, "the unencrypted key of " + certificate);
  }
  // The call above does not notice a key of another type.
  if (SSL_CTX_check_private_key(context) != 1) {
    throw_unusable(key, "it must be the key of " + certificate);
  }
}

void TlsFiles::load_authorities(SSL_CTX* context) const {
  const std::string& authorities = options_.authorities;
  if (authorities.empty()) {
    SSL_CTX_set_default_verify_paths(context);
    return;
  }
  check_readable(authorities);
  if (SSL_CTX_load_verify_file(context, authorities.c_str()) != 1) {
    throw_not_pem(authorities, "certificates");
  }
  if (const std::string why = tls_detail::skipped_part_of(content_of(authorities)); !why.empty())
    throw_unusable(authorities, why);
  complete_chain(context);
  SSL_CTX_set_cert_verify_callback(context, verify_with_revocation, nullptr);
  X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
  // Servers send these names, so that clients can choose a suitable certificate.
  SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(authorities.c_str()));
}

}  // namespace coracle::net
