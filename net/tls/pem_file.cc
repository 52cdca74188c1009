#include <coracle/net/tls/pem_file.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <memory>

#include <coracle/net/tls/certificate.h>
#include <coracle/runtime/quote.h>

namespace coracle::net::tls_detail {
namespace {

using PemInput = std::unique_ptr<BIO, decltype(&BIO_free)>;

bool is_binary(unsigned char byte) { return byte < '\a'; }

// Calls `visit` with what SSL_CTX_load_verify_file() finds.
template <class Visit>
void visit_blocks(std::string_view file, Visit visit) {
  const PemInput in(BIO_new_mem_buf(file.data(), static_cast<int>(file.size())), BIO_free);
  STACK_OF(X509_INFO)* const all = PEM_X509_INFO_read_bio(in.get(), nullptr, ask_nobody, nullptr);
  for (int i = 0; i < sk_X509_INFO_num(all); ++i) visit(*sk_X509_INFO_value(all, i));
  sk_X509_INFO_pop_free(all, X509_INFO_free);
  ERR_clear_error();
}

// Counts the blocks that a reader would take for certificates or lists, wherever they begin. Their
// base64 begins with MI, or with MH if they are short. Comments do not count.
std::size_t count_apparent_blocks(std::string_view file) {
  constexpr std::string_view kBegin = "-----BEGIN ";
  std::size_t count = 0;
  for (std::size_t at = file.find(kBegin); at != file.npos; at = file.find(kBegin, at + 1)) {
    const std::size_t end = file.find("-----", at + kBegin.size());
    if (end == file.npos) break;
    const std::string_view label = file.substr(at, end - at);
    const std::size_t data = std::min(file.find_first_not_of("- \t\r\n\\n>", end), file.size());
    const bool has_data =
        file.substr(data).starts_with("MI") || file.substr(data).starts_with("MH");
    const bool is_other =
        label.ends_with(" KEY") || label.ends_with(" PARAMETERS") || label.ends_with(" REQUEST");
    if (has_data && !is_other) ++count;
  }
  return count;
}

}  // namespace

std::string skipped_part_of(std::string_view file) {
  const auto binary = std::ranges::find_if(file, is_binary);
  if (binary != file.end()) {
    return "it is not text at byte " + std::to_string(binary - file.begin()) +
           ", as with DER or UTF-16: convert that part to PEM, as `openssl crl -inform der` does";
  }
  std::size_t read = 0;
  visit_blocks(file, [&read](const X509_INFO& block) {
    read += std::size_t{block.x509 != nullptr} + std::size_t{block.crl != nullptr};
  });
  if (read >= count_apparent_blocks(file)) return {};
  return "a certificate or revocation list in it cannot be read: each must be in PEM format, with "
         "-----BEGIN CERTIFICATE or -----BEGIN X509 CRL at the beginning of a line";
}

std::string flaw_in_pem(std::string_view file) {
  if (file.empty()) return "; it is empty";
  if (std::ranges::any_of(file, is_binary)) return "; it is not text, but DER, PKCS #12 or UTF-16";
  const std::size_t begin = file.find("-----BEGIN ");
  if (begin == file.npos) return "; it has no line with -----BEGIN";
  if (file.find("ENCRYPTED") != file.npos) return "; it is encrypted with a passphrase";
  if (file.find("-----END ", begin) < file.find('\n', begin)) return "; it has lost its line ends";
  if (file.find("-----END ") == file.npos) return "; it is cut off before -----END";
  if (file.find("----------BEGIN ") != file.npos)
    return "; a line end is missing between two blocks";
  const std::size_t from = begin - std::min<std::size_t>(begin, 1);
  const std::string_view block = file.substr(from, file.find("-----END ", begin) - from);
  const auto has = [block](std::string_view part) { return block.find(part) != block.npos; };
  if (block[0] == ' ' || block[0] == '\t' || has("\n ") || has("\n\t")) return "; it is indented";
  if (has("\n\n") || has("\n\r\n")) return "; it has empty lines within a block";
  return "; it begins with " +
         quote(file.substr(begin, file.find_first_of("\r\n", begin) - begin), 50);
}

std::vector<std::string> revocation_lists_in(std::string_view file) {
  std::vector<std::string> lists;
  visit_blocks(file, [&lists](const X509_INFO& block) {
    if (block.crl == nullptr) return;
    const PemInput out(BIO_new(BIO_s_mem()), BIO_free);
    PEM_write_bio_X509_CRL(out.get(), block.crl);
    char* text = nullptr;
    const long bytes = BIO_ctrl(out.get(), BIO_CTRL_INFO, 0, static_cast<void*>(&text));
    lists.emplace_back(text, static_cast<std::size_t>(bytes));
  });
  return lists;
}

}  // namespace coracle::net::tls_detail
