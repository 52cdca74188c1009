#include <coracle/net/tls/certificate.h>

#include <openssl/asn1.h>
#include <openssl/bio.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <chrono>
#include <ctime>
#include <memory>

#include <coracle/runtime/check.h>
#include <coracle/runtime/quote.h>

namespace coracle::net {

std::string subject_of(const X509* certificate) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(BIO_new(BIO_s_mem()), BIO_free);
  X509_NAME_print_ex(text.get(), X509_get_subject_name(certificate), 0, XN_FLAG_RFC2253);
  char* begin = nullptr;
  const long bytes = BIO_get_mem_data(text.get(), &begin);
  return {begin, static_cast<std::size_t>(bytes)};
}

namespace {

WallTime wall_time_of(const ASN1_TIME* given) {
  std::tm time{};
  if (ASN1_TIME_to_tm(given, &time) != 1) return WallTime::min();
  const std::chrono::sys_seconds seconds{std::chrono::seconds(timegm(&time))};
  constexpr auto kFirst = std::chrono::ceil<std::chrono::seconds>(WallTime::min());
  constexpr auto kLast = std::chrono::floor<std::chrono::seconds>(WallTime::max());
  if (seconds < kFirst) return WallTime::min();
  return seconds < kLast ? WallTime(seconds) : WallTime::max();
}

}  // namespace

WallTime start_of(const X509* certificate) {
  return wall_time_of(X509_get0_notBefore(certificate));
}

WallTime expiry_of(const X509* certificate) {
  return wall_time_of(X509_get0_notAfter(certificate));
}

std::string trouble_with_dates_of(const X509* certificate) {
  const WallTime time = wall_time_now();
  const WallTime begin = wall_time_of(X509_get0_notBefore(certificate));
  if (time < begin) return "it is not valid until " + print_wall_time(begin);
  const WallTime end = expiry_of(certificate);
  return time < end ? "" : "it was valid until " + print_wall_time(end);
}

bool demand_name(X509_VERIFY_PARAM* rules, const std::string& name, bool accepts_common_name) {
  const std::string without_zone = name.substr(0, name.find('%'));
  if (X509_VERIFY_PARAM_set1_ip_asc(rules, without_zone.c_str()) == 1) return false;
  const unsigned int subject = accepts_common_name ? 0 : X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
  X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS | subject);
  CORACLE_CHECK(X509_VERIFY_PARAM_set1_host(rules, name.c_str(), 0) == 1,
                "OpenSSL must accept the server's name");
  return true;
}

TlsError reason_of(long verdict) {
  switch (verdict) {
    case X509_V_ERR_CERT_HAS_EXPIRED: return TlsError::expired;
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH: return TlsError::wrong_name;
    default: return TlsError::untrusted;
  }
}

int ask_nobody(char* /*into*/, int /*size*/, int /*for_writing*/, void* /*context*/) { return -1; }

std::string describe(const X509* certificate, long verdict) {
  if (certificate == nullptr) return X509_verify_cert_error_string(verdict);
  return "certificate " + quote(subject_of(certificate)) + ", valid until " +
         print_wall_time(expiry_of(certificate)) + ": " + X509_verify_cert_error_string(verdict);
}

}  // namespace coracle::net
