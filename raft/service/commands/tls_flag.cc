#include <coracle/raft/tls_flag.h>

#include <cstdlib>
#include <string>

#include <coracle/net/tls.h>
#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/rpc_transport.h>

namespace coracle::raft {
namespace {

constexpr const char* kTlsVariable = "CORACLE_TLS";

net::TlsOptions files_in(const std::string& folder) {
  net::TlsOptions options;
  options.certificate = folder + "/tls.crt";
  options.key = folder + "/tls.key";
  options.authorities = folder + "/ca.crt";
  return options;
}

}  // namespace

TlsFlag TlsFlag::from_environment() {
  TlsFlag flag;
  if (const char* const folder = std::getenv(kTlsVariable)) flag.folder_ = folder;
  return flag;
}

void TlsFlag::add_to(Flags& command) {
  command
      .add("--tls", folder_,
           named("Encrypts all connections, with mutual TLS. A folder with ca.crt, "
                 "tls.crt and tls.key, "
                 "as made by `coracle certificates`"))
      .environment(kTlsVariable)
      .path();
}

const net::Encryption* TlsFlag::encryption() const {
  if (folder_.empty()) return nullptr;
  if (encryption_ == nullptr) {
    net::TlsOptions options = files_in(folder_);
    options.clients_need_certificates = true;
    options.server_name = raft::RpcTransportOptions().member_name;
    encryption_ = std::make_shared<net::Tls>(std::move(options));
  }
  return encryption_.get();
}

std::shared_ptr<const net::Encryption> TlsFlag::shared_encryption() const {
  return encryption() != nullptr ? encryption_ : nullptr;
}

const net::Encryption* TlsFlag::encryption_for_anyone() const {
  if (folder_.empty()) return nullptr;
  if (for_anyone_ == nullptr) {
    net::TlsOptions options = files_in(folder_);
    options.protocols = {"http/1.1"};
    for_anyone_ = std::make_shared<net::Tls>(std::move(options));
  }
  return for_anyone_.get();
}

}  // namespace coracle::raft
