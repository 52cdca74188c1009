// Other people's TLS: the commands openssl and curl, as clients and as servers.
#include <coracle/net/tls.h>

#include <gtest/gtest.h>

#include <coracle/net/serve.h>
#include <coracle/runtime/process.h>
#include <coracle/runtime/task_group.h>
#include "tests/net/tls/tls_world.h"

namespace coracle::net {
namespace {

Task<> answer_http(Stream stream) {
  TlsStream peer(std::move(stream));
  const std::string request = co_await read_once(peer, 4096);
  if (request.empty()) co_return;
  const std::string head = "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n";
  co_await peer.write(head + "hello, " + peer.peer_subject() + "\n");
}

struct Peers {
  Peers() {
    certificates.issue_for("server", {"localhost"});
    certificates.issue_for("client", {});
  }

  // Runs a command with `PORT` replaced by the port of our server.
  std::string output_of(const TlsOptions& options, Task<> (*handler)(Stream),
                        std::vector<std::string> command, const std::string& input = {}) {
    std::string output;
    in_loop([&]() -> Task<> {
      const Tls tls(options);
      TcpListener listener = TcpListener::listen(Address::loopback(0));
      const std::string port = std::to_string(listener.local_address().port());
      for (std::string& word : command) {
        if (const auto at = word.find("PORT"); at != word.npos) word.replace(at, 4, port);
      }
      const ServeOptions encrypted{.encryption = &tls};
      co_await task_group([&](TaskGroup& group) -> Task<> {
        group.spawn("serve", [&] { return serve(listener, handler, encrypted); });
        const std::string program = command.front();
        ProcessOptions process(program, {command.begin() + 1, command.end()});
        const ProcessOutput result = co_await run_process(std::move(process), input);
        output = result.output + result.error;
        group.cancel();
      });
    });
    return output;
  }

  std::string with_s_client(const TlsOptions& options, const std::vector<std::string>& more) {
    std::vector<std::string> command = {"openssl",
                                        "s_client",
                                        "-connect",
                                        "127.0.0.1:PORT",
                                        "-CAfile",
                                        certificates.path("ca.crt"),
                                        "-verify_return_error",
                                        "-verify_hostname",
                                        "localhost",
                                        "-ign_eof",
                                        "-quiet"};
    command.insert(command.end(), more.begin(), more.end());
    return output_of(options, answer_http, command, "GET / HTTP/1.0\r\n\r\n");
  }

  Certificates certificates;
};

TEST(TlsWithOpenssl, ServesBothVersions) {
  Peers peers;
  for (const char* version : {"-tls1_2", "-tls1_3"}) {
    const std::string output = peers.with_s_client(peers.certificates.options("server"), {version});
    EXPECT_NE(output.find("hello, "), output.npos) << output;
  }
}

TEST(TlsWithOpenssl, RefusesOldVersions) {
  Peers peers;
  const std::string output = peers.with_s_client(peers.certificates.options("server"),
                                                 {"-tls1_1", "-cipher", "ALL:@SECLEVEL=0"});
  EXPECT_EQ(output.find("hello, "), output.npos) << output;
  EXPECT_NE(output.find("alert protocol version"), output.npos) << output;
}

TEST(TlsWithOpenssl, DemandsClientCertificates) {
  Peers peers;
  TlsOptions options = peers.certificates.options("server");
  options.clients_need_certificates = true;
  std::string output = peers.with_s_client(options, {"-tls1_2"});
  EXPECT_EQ(output.find("hello, "), output.npos) << output;
  output = peers.with_s_client(options, {"-cert", peers.certificates.path("client.crt"), "-key",
                                         peers.certificates.path("client.key")});
  EXPECT_NE(output.find("hello, CN=client"), output.npos) << output;
}

TEST(TlsWithCurl, GetsItsAnswer) {
  Peers peers;
  const std::string output =
      peers.output_of(peers.certificates.options("server"), answer_http,
                      {"curl", "-sS", "--noproxy", "*", "--max-time", "20", "--cacert",
                       peers.certificates.path("ca.crt"), "--resolve", "localhost:PORT:127.0.0.1",
                       "https://localhost:PORT/"});
  EXPECT_EQ(output, "hello, \n");
}

TEST(TlsWithOpenssl, CanDemandTheNewerVersion) {
  Peers peers;
  TlsOptions options = peers.certificates.options("server");
  options.needs_tls_1_3 = true;
  EXPECT_EQ(peers.with_s_client(options, {"-tls1_2"}).find("hello, "), std::string::npos);
  EXPECT_NE(peers.with_s_client(options, {"-tls1_3"}).find("hello, "), std::string::npos);
}

// Adds a revocation list with one certificate to ca.crt.
void revoke(const Certificates& certificates, const std::string& name) {
  write_file(certificates.path("ca.key"), certificates.authority().own().key);
  const char* script =
      R"(cd "$0" && : >index && printf '[ca]\ndefault_ca=a\n[a]\ndatabase=index\n' >c &&
    ca="openssl ca -config c -cert ca.crt -keyfile ca.key -md sha256" &&
    $ca -revoke "$1.crt" && $ca -gencrl -crldays 1 -out list && cat list >>ca.crt)";
  const ProcessOutput made =
      *run(run_process(ProcessOptions("sh", {"-c", script, certificates.path(""), name})));
  ASSERT_TRUE(made.status.success()) << made.error;
}

// The list is not valid at the time of the simulation.
TEST(TlsWithOpenssl, RefusesRevokedCertificates) {
  for (const std::string revoked : {"server", "client", "other"}) {
    TlsWorld world;
    world.certificates.issue_for("other", {});
    revoke(world.certificates, revoked);
    TlsOptions server = world.certificates.options("server");
    server.clients_need_certificates = true;
    const Outcome outcome = world.say(world.certificates.options("client"), server);
    EXPECT_EQ(outcome.answer == "hello", revoked == "other") << outcome.error;
    EXPECT_EQ(outcome.error.find("certificate revoked") == std::string::npos, revoked == "other")
        << outcome.error;
  }
}

}  // namespace
}  // namespace coracle::net
