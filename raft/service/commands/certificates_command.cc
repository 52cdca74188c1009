// `coracle certificates`: makes the certificates of a cluster and its clients.
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <exception>
#include <memory>
#include <string>
#include <vector>

#include <coracle/net/certificate_authority.h>
#include <coracle/net/tls/certificate_names.h>
#include <coracle/net/tls/pem_file.h>
#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/raft/service/commands/commands.h>
#include <coracle/raft/service/commands/whole_file.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/wall_time.h>

namespace coracle::raft::service_detail {
namespace {

using Days = std::chrono::duration<std::int64_t, std::ratio<86400>>;
constexpr Days kLifeOfAuthority(10 * 365);

struct CertificatesFlags {
  std::string folder;
  std::vector<std::string> servers;
  std::vector<std::string> clients;
  std::vector<std::string> names;
  std::uint64_t days = 365;
};

// Machines whose clocks are slow accept the certificates, too.
WallTime first_moment() { return wall_time_now() - std::chrono::hours(1); }

// Writes both files or, if one of them fails, none: the next run would refuse to go on with one.
Task<> store_authority(const net::CertificateAuthority& authority, std::string key,
                       std::string certificate) {
  co_await replace_file(key, authority.own().key);
  std::exception_ptr failure;
  try {
    co_await replace_file(certificate, authority.own().certificate);
  } catch (const Error&) {
    failure = std::current_exception();
  }
  if (!failure) co_return;
  co_await remove_file(certificate);
  co_await remove_file(key);
  std::rethrow_exception(failure);
}

// A revocation list that takes no effect must neither be handed out, nor be dropped.
void demand_readable(const std::string& file, const std::string& content) {
  if (const std::string why = net::tls_detail::skipped_part_of(content); !why.empty())
    throw Error(EBADMSG, "read", file + " (" + why + ")");
}

Task<net::CertificateAuthority> open_authority(std::string folder) {
  const std::string certificate = folder + "/ca.crt";
  const std::string key = folder + "/ca.key";
  const bool has_certificate = co_await file_exists(certificate);
  const bool has_key = co_await file_exists(key);
  if (has_certificate != has_key) {
    throw Error(ENOENT, "read",
                (has_certificate ? key : certificate) + " (it belongs to " +
                    (has_certificate ? certificate : key) +
                    ": put it back, or use a new folder and replace all "
                    "certificates of the cluster)");
  }
  if (has_certificate) {
    net::IssuedCertificate stored;
    stored.certificate = co_await read_file(certificate);
    demand_readable(certificate, stored.certificate);
    stored.key = co_await read_file(key);
    co_return net::CertificateAuthority::load(stored);
  }
  net::CertificateAuthority authority = net::CertificateAuthority::create(
      "Coracle cluster", first_moment(), wall_time_now() + kLifeOfAuthority);
  co_await shielded(kWriteTimeout, store_authority(authority, key, certificate));
  fmt::print("{}: the CA's key. Keep it safe, and off the servers\n", key);
  co_return std::move(authority);
}

// Writes the key first, so that a server that reads the files now keeps its old ones.
Task<> store(const net::IssuedCertificate& issued, const std::string& authority, std::string own) {
  co_await make_directory(own);
  co_await replace_file(own + "/tls.key", issued.key);
  co_await replace_file(own + "/tls.crt", issued.certificate);
  co_await replace_file(own + "/ca.crt", authority);
}

// Returns    nothing for the files of a first run.
// Throws     Error for a file that cannot be read, whose content would be lost unseen.
Task<std::string> old_content(std::string file) {
  try {
    co_return co_await read_file(file, kAnySize);
  } catch (const Error& error) {
    if (error.code() != std::errc::no_such_file_or_directory) throw;
  }
  co_return std::string();
}

// A year after the first command, its --name is easily forgotten.
Task<> keep_names(std::string file, net::CertificateRequest& request) {
  const std::string old = co_await old_content(file);
  for (const std::string& name : net::tls_detail::names_in_certificate(old)) {
    if (request.for_servers) {
      // OpenSSL spells an IPv6 address in its own way.
      const std::optional<net::Address> address = net::Address::parse_host(name, 0);
      const auto is_same = [&](const std::string& each) {
        return each == name || (address && address == net::Address::parse_host(each, 0));
      };
      if (std::ranges::none_of(request.names, is_same)) request.names.push_back(name);
    } else {
      fmt::print(stderr,
                 "{}: {} loses the name {}. If clients use that name, repeat with --server\n",
                 program_name(), file, quote(name));
    }
  }
}

// Returns    the new content of a folder's ca.crt: `authority`, and the revocation lists that the
//            operator has appended to the old file. Another CA is no longer trusted, but is saved.
Task<std::string> renewed_authorities(std::string folder, std::string own, std::string authority) {
  const std::string file = own + "/ca.crt";
  const std::string old = co_await old_content(file);
  demand_readable(file, old);
  const std::vector<std::string> known = net::tls_detail::revocation_lists_in(authority);
  if (!authority.ends_with('\n')) authority += '\n';
  std::string next = authority;
  std::string rest = old;
  for (const std::string& list : net::tls_detail::revocation_lists_in(old)) {
    if (std::ranges::count(known, list) == 0) next += list;
    if (const std::size_t at = rest.find(list); at != rest.npos) rest.erase(at, list.size());
  }
  if (authority.find(old) != std::string::npos || authority.find(rest) != std::string::npos)
    co_return next;
  std::string saved = co_await old_content(file + ".old");
  if (!saved.empty() && !saved.ends_with('\n')) saved += '\n';
  if (saved.find(old) == std::string::npos) saved += old;
  co_await replace_file(file + ".old", saved);
  fmt::print(stderr,
             "{0}: {1} had other content, which is now in {1}.old. To keep another CA, append it "
             "to {2}/ca.crt, and repeat\n",
             program_name(), file, folder);
  co_return next;
}

Task<> issue(const net::CertificateAuthority& authority, std::string folder,
             net::CertificateRequest request) {
  if (request.subject.find('/') != request.subject.npos || request.subject.starts_with('.')) {
    throw Error(EINVAL, "make certificates for", request.subject + " (it becomes a folder's name)");
  }
  const std::string own = folder + "/" + request.subject;
  co_await keep_names(own + "/tls.crt", request);
  const net::IssuedCertificate issued = authority.issue(request);
  const std::string trusted =
      co_await renewed_authorities(folder, own, authority.own().certificate);
  co_await shielded(kWriteTimeout, store(issued, trusted, own));
  fmt::print("{}: for a {}, until {}\n", own, request.for_servers ? "server" : "client",
             print_wall_time(request.until).substr(0, 10));
}

Task<> make_certificates(const CertificatesFlags& flags) {
  co_await make_directory(flags.folder);
  const net::CertificateAuthority authority = co_await open_authority(flags.folder);
  net::CertificateRequest request;
  request.from = first_moment();
  request.until =
      std::min(wall_time_now() + Days(static_cast<std::int64_t>(flags.days)), authority.expires());
  request.names = {std::string(RpcTransportOptions().member_name), "localhost", "127.0.0.1", "::1"};
  request.names.insert(request.names.end(), flags.names.begin(), flags.names.end());
  for (const std::string& server : flags.servers) {
    request.subject = server;
    co_await issue(authority, flags.folder, request);
  }
  request.names.clear();
  request.for_servers = false;
  for (const std::string& client : flags.clients) {
    request.subject = client;
    co_await issue(authority, flags.folder, request);
  }
}

}  // namespace

void add_certificates(Flags& program) {
  Flags command =
      program.add_command("certificates", "Makes certificates for --tls, or renews them");
  const auto flags = std::make_shared<CertificatesFlags>();
  command.add("folder", flags->folder, "Where to write them; made if necessary").required().path();
  command.add("--server", flags->servers, "Names of servers, such as db1,db2,db3");
  command.add("--client", flags->clients, "Names of people or programs that use the cluster");
  command.add("--name", flags->names,
              "DNS names and IP addresses at which HTTP clients reach --api and --http");
  command.add("--days", flags->days, "How long the certificates are valid").between(1, 3650);
  command.explain(named(
      "The first run also makes the CA that issues all certificates of this cluster:\n"
      "ca.crt and ca.key. Each name gets a folder of its own: copy it to that machine, and start\n"
      "`coracle serve --tls FOLDER` or any client with it. To renew, run the same command again,\n"
      "and copy tls.key, then tls.crt: running servers use the new files within a second.\n"
      "A renewal keeps the names of a server's tls.crt, and the revocation lists of a ca.crt.\n"
      "To drop them, delete that file first."));
  command.on_chosen([flags] {
    if (flags->servers.empty() && flags->clients.empty()) {
      throw FlagError("--server", "name at least one server or client");
    }
    run_command(make_certificates(*flags));
    return 0;
  });
}

}  // namespace coracle::raft::service_detail
