#include <coracle/net/certificate_authority.h>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <memory>
#include <string_view>
#include <utility>

#include <coracle/net/address.h>
#include <coracle/net/tls.h>
#include <coracle/net/tls/certificate.h>
#include <coracle/net/tls/certificate_names.h>
#include <coracle/net/tls/pem_file.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {
namespace {

template <auto release>
struct Free {
  template <class T>
  void operator()(T* object) const {
    release(object);
  }
};
using UniqueCertificate = std::unique_ptr<X509, Free<X509_free>>;
using UniqueKey = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;
using UniqueBio = std::unique_ptr<BIO, Free<BIO_free>>;

// For calls that fail only without memory or randomness.
void expect(bool succeeded) { CORACLE_CHECK(succeeded, "OpenSSL must have memory and randomness"); }

std::string text_of(BIO* bio) {
  char* begin = nullptr;
  const long bytes = BIO_get_mem_data(bio, &begin);
  return {begin, static_cast<std::size_t>(bytes)};
}

std::string to_pem(X509* certificate) {
  const UniqueBio out(BIO_new(BIO_s_mem()));
  expect(PEM_write_bio_X509(out.get(), certificate) == 1);
  return text_of(out.get());
}

std::string to_pem(EVP_PKEY* key) {
  const UniqueBio out(BIO_new(BIO_s_mem()));
  expect(PEM_write_bio_PKCS8PrivateKey(out.get(), key, nullptr, nullptr, 0, nullptr, nullptr) == 1);
  return text_of(out.get());
}

std::int64_t seconds_of(WallTime time) {
  return std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
}

void set_times(X509* certificate, WallTime from, WallTime until) {
  if (from >= until) {
    throw Error(EINVAL, "issue a certificate",
                "valid from " + print_wall_time(from) + " until " + print_wall_time(until));
  }
  expect(ASN1_TIME_set(X509_getm_notBefore(certificate), seconds_of(from)) != nullptr &&
         ASN1_TIME_set(X509_getm_notAfter(certificate), seconds_of(until)) != nullptr);
}

void add_extension(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, Free<X509_EXTENSION_free>> extension(
      X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  if (extension == nullptr) {
    ERR_clear_error();
    throw Error(EINVAL, "issue a certificate", "with " + quote(value) + " (OpenSSL refuses that)");
  }
  expect(X509_add_ext(certificate, extension.get(), -1) == 1);
}

// Cuts it after 64 characters, not bytes. (RFC 5280, appendix A.1)
std::string as_common_name(const std::string& subject) {
  constexpr int kCharactersMax = 64;
  int characters = 0;
  const auto end = std::ranges::find_if(subject, [&](char byte) {
    const bool begins_character = (static_cast<unsigned char>(byte) & 0xc0U) != 0x80U;
    return begins_character && ++characters > kCharactersMax;
  });
  return {subject.begin(), end};
}

// Without a digest, OpenSSL takes the one that suits the key: SHA-256, or none for Ed25519.
void sign(X509* certificate, EVP_PKEY* key) {
  if (X509_sign(certificate, key, nullptr) > 0) return;
  ERR_clear_error();
  throw Error(TlsError::wrong_file, "issue a certificate", "(the authority's key cannot sign)");
}

// A certificate without extensions, not signed yet.
UniqueCertificate draft(EVP_PKEY* key, const std::string& subject, WallTime from, WallTime until) {
  UniqueCertificate certificate(X509_new());
  expect(certificate != nullptr && X509_set_version(certificate.get(), X509_VERSION_3) == 1);
  std::array<unsigned char, 16> serial{};
  expect(RAND_bytes(serial.data(), static_cast<int>(serial.size())) == 1);
  serial[0] = static_cast<unsigned char>((serial[0] & 0x7fU) | 0x40U);  // positive, and 16 bytes
  const std::unique_ptr<BIGNUM, Free<BN_free>> number(
      BN_bin2bn(serial.data(), static_cast<int>(serial.size()), nullptr));
  expect(BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate.get())) != nullptr);
  set_times(certificate.get(), from, until);
  X509_NAME* name = X509_get_subject_name(certificate.get());
  const std::string shown = as_common_name(subject);
  if (X509_NAME_add_entry_by_NID(name, NID_commonName, MBSTRING_UTF8,
                                 reinterpret_cast<const unsigned char*>(shown.data()),
                                 static_cast<int>(shown.size()), -1, 0) != 1) {
    ERR_clear_error();
    throw Error(EINVAL, "issue a certificate", "for " + quote(subject));
  }
  expect(X509_set_pubkey(certificate.get(), key) == 1);
  return certificate;
}

// A name as certificates have it: without the zone of an address, and without a final dot.
struct AlternativeName {
  explicit AlternativeName(const std::string& given)
      : text(given.substr(0, given.find('%'))),
        is_address(Address::parse(text + ":1") || Address::parse("[" + text + "]:1")) {
    if (is_address) return;
    text = given.substr(0, given.size() - (given.ends_with('.') ? 1 : 0));
    const auto is_allowed = [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
             c == '-' || c == '.' || c == '_';
    };
    const bool has_empty_label = ("." + text + ".").find("..") != text.npos;
    if (has_empty_label || text.size() > 253 || !std::ranges::all_of(example(), is_allowed)) {
      throw Error(EINVAL, "issue a certificate",
                  "for " + quote(given) +
                      " (neither a DNS name nor an IP address: write it without a port, in ASCII "
                      "as with xn--, and with a wildcard only as in *.db.example)");
    }
  }

  // Returns    a host that it is meant to cover.
  [[nodiscard]] std::string example() const {
    return text.starts_with("*.") ? "any" + text.substr(1) : text;
  }

  std::string text;
  bool is_address;
};

// Checks it as a peer would that trusts `issuer`, apart from the dates.
void demand_verifiable(X509* certificate, X509* issuer, const std::string& host,
                       const std::string& shown) {
  const std::unique_ptr<X509_STORE, Free<X509_STORE_free>> trusted(X509_STORE_new());
  const std::unique_ptr<X509_STORE_CTX, Free<X509_STORE_CTX_free>> check(X509_STORE_CTX_new());
  expect(trusted != nullptr && check != nullptr &&
         X509_STORE_add_cert(trusted.get(), issuer) == 1 &&
         X509_STORE_CTX_init(check.get(), trusted.get(), certificate, nullptr) == 1);
  X509_VERIFY_PARAM* rules = X509_STORE_CTX_get0_param(check.get());
  X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_PARTIAL_CHAIN);
  if (!host.empty()) demand_name(rules, host, /*accepts_common_name=*/false);
  const bool is_good = X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  if (is_good) return;
  const int verdict = X509_STORE_CTX_get_error(check.get());
  throw Error(EINVAL, "issue a certificate",
              "for " + quote(shown) + " (peers would refuse it: " +
                  (verdict == X509_V_ERR_HOSTNAME_MISMATCH && shown.starts_with("*.")
                       ? "a wildcard needs two more labels, without `_`"
                       : X509_verify_cert_error_string(verdict)) +
                  ")");
}

}  // namespace

struct CertificateAuthority::State {
  UniqueCertificate certificate;
  UniqueKey key;
  IssuedCertificate own;
};

CertificateAuthority::CertificateAuthority(std::unique_ptr<State> state)
    : state_(std::move(state)) {}
CertificateAuthority::CertificateAuthority(CertificateAuthority&&) noexcept = default;
CertificateAuthority& CertificateAuthority::operator=(CertificateAuthority&&) noexcept = default;
CertificateAuthority::~CertificateAuthority() = default;

CertificateAuthority CertificateAuthority::create(const std::string& subject, WallTime from,
                                                  WallTime until) {
  UniqueKey key(EVP_EC_gen("P-256"));
  expect(key != nullptr);
  UniqueCertificate certificate = draft(key.get(), subject, from, until);
  X509* raw = certificate.get();
  expect(X509_set_issuer_name(raw, X509_get_subject_name(raw)) == 1);
  add_extension(raw, raw, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  add_extension(raw, raw, NID_key_usage, "critical,keyCertSign,cRLSign");
  add_extension(raw, raw, NID_subject_key_identifier, "hash");
  sign(raw, key.get());
  IssuedCertificate own{.certificate = to_pem(raw), .key = to_pem(key.get())};
  return CertificateAuthority(
      std::make_unique<State>(std::move(certificate), std::move(key), std::move(own)));
}

CertificateAuthority CertificateAuthority::load(const IssuedCertificate& stored) {
  const auto input = [](const std::string& text) {
    return UniqueBio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  };
  UniqueCertificate certificate(
      PEM_read_bio_X509(input(stored.certificate).get(), nullptr, nullptr, nullptr));
  UniqueKey key(PEM_read_bio_PrivateKey(input(stored.key).get(), nullptr, ask_nobody, nullptr));
  const bool fits = certificate != nullptr && key != nullptr &&
                    X509_check_private_key(certificate.get(), key.get()) == 1;
  ERR_clear_error();
  if (!fits) {
    const std::string why =
        certificate == nullptr
            ? "its certificate must be in PEM format" + tls_detail::flaw_in_pem(stored.certificate)
        : key == nullptr
            ? "its key must be unencrypted, and in PEM format" + tls_detail::flaw_in_pem(stored.key)
            : "its certificate and key must belong together";
    throw Error(TlsError::wrong_file, "load the certificate authority", "(" + why + ")");
  }
  return CertificateAuthority(
      std::make_unique<State>(std::move(certificate), std::move(key), stored));
}

IssuedCertificate CertificateAuthority::issue(const CertificateRequest& request) const {
  X509* issuer = state_->certificate.get();
  if (std::chrono::floor<std::chrono::seconds>(request.until) > expiry_of(issuer)) {
    throw Error(EINVAL, "issue a certificate",
                "valid until " + print_wall_time(request.until) + " (the authority's own ends at " +
                    print_wall_time(expiry_of(issuer)) + ")");
  }
  const UniqueKey key(EVP_EC_gen("P-256"));
  expect(key != nullptr);
  const UniqueCertificate certificate =
      draft(key.get(), request.subject, request.from, request.until);
  X509* raw = certificate.get();
  expect(X509_set_issuer_name(raw, X509_get_subject_name(issuer)) == 1);
  add_extension(raw, issuer, NID_basic_constraints, "critical,CA:FALSE");
  add_extension(raw, issuer, NID_key_usage, "critical,digitalSignature");
  std::string uses = request.for_servers ? "serverAuth" : "";
  if (request.for_clients) uses += uses.empty() ? "clientAuth" : ",clientAuth";
  CORACLE_CHECK(!uses.empty(), "a certificate must be for servers, for clients or for both");
  add_extension(raw, issuer, NID_ext_key_usage, uses);
  add_extension(raw, issuer, NID_subject_key_identifier, "hash");
  if (X509_get0_subject_key_id(issuer) != nullptr)
    add_extension(raw, issuer, NID_authority_key_identifier, "keyid");
  const std::vector<AlternativeName> names(request.names.begin(), request.names.end());
  std::string list;
  for (const AlternativeName& name : names)
    list.append(list.empty() ? "" : ",").append(name.is_address ? "IP:" : "DNS:").append(name.text);
  if (!list.empty()) add_extension(raw, issuer, NID_subject_alt_name, list);
  sign(raw, state_->key.get());
  demand_verifiable(raw, issuer, "", request.subject);
  for (const AlternativeName& name : names)
    demand_verifiable(raw, issuer, name.example(), name.text);
  return {.certificate = to_pem(raw), .key = to_pem(key.get())};
}

const IssuedCertificate& CertificateAuthority::own() const { return state_->own; }

WallTime CertificateAuthority::expires() const { return expiry_of(state_->certificate.get()); }

std::set<std::string> tls_detail::names_in_certificate(std::string_view pem) {
  const UniqueBio in(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  const UniqueCertificate certificate(PEM_read_bio_X509(in.get(), nullptr, ask_nobody, nullptr));
  ERR_clear_error();
  if (certificate == nullptr) return {};
  const std::unique_ptr<GENERAL_NAMES, Free<GENERAL_NAMES_free>> all(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate.get(), NID_subject_alt_name, nullptr, nullptr)));
  STACK_OF(CONF_VALUE)* texts = i2v_GENERAL_NAMES(nullptr, all.get(), nullptr);
  std::set<std::string> names;
  for (int i = 0; i < sk_CONF_VALUE_num(texts); ++i) {
    if (const char* const name = sk_CONF_VALUE_value(texts, i)->value) names.emplace(name);
  }
  sk_CONF_VALUE_pop_free(texts, X509V3_conf_free);
  ERR_clear_error();
  return names;
}

}  // namespace coracle::net
