// A cluster of real processes that encrypt everything: who may talk to it, and how its certificates
// are renewed.
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <coracle/net/tls/certificate_names.h>
#include <coracle/raft/service/demo/free_ports.h>
#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/runtime/run.h>
#include "tests/apps/program.h"
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

class TlsCluster {
 public:
  TlsCluster() {
    renew();
    for (const char* id : {"1", "2", "3"}) servers_.push_back(start(id, "server", {}));
    const Ended first = as("client", {"set", "x", "1"});
    EXPECT_EQ(first.status, 0) << first.printed;
  }

  void renew() const {
    const Ended made =
        coracle({"certificates", folder("tls"), "--server", "server", "--client", "client"});
    EXPECT_EQ(made.status, 0) << made.printed;
  }

  [[nodiscard]] std::string folder(const std::string& name) const { return directory_ / name; }

  std::unique_ptr<Program> start(const std::string& id, const std::string& certificate,
                                 const std::vector<std::string>& more) const {
    std::vector<std::string> command{Program::path("coracle"),
                                     "serve",
                                     "--id",
                                     id,
                                     "--members",
                                     raft::service_detail::print_members(members_),
                                     "--data",
                                     folder("data" + id + certificate)};
    if (!certificate.empty()) {
      command.insert(command.end(), {"--tls", folder("tls/" + certificate)});
    }
    command.insert(command.end(), more.begin(), more.end());
    return std::make_unique<Program>(std::move(command));
  }

  // Runs a client command with the certificate of this name, or without one.
  [[nodiscard]] Ended as(const std::string& certificate, std::vector<std::string> arguments) const {
    for (const auto& member : members_) {
      arguments.insert(arguments.end(), {"--servers", member.second.to_string()});
    }
    if (!certificate.empty()) {
      arguments.insert(arguments.end(), {"--tls", folder("tls/" + certificate)});
    }
    return coracle(std::move(arguments));
  }

  std::unique_ptr<Program>& server(std::size_t index) { return servers_.at(index); }

 private:
  TemporaryDirectory directory_;
  raft::service_detail::FreePorts ports_;
  raft::service_detail::Members members_ = ports_.take_members(3);
  std::vector<std::unique_ptr<Program>> servers_;
};

// The claims of the cluster's ports need a loop.
void with_cluster(void (*test)(TlsCluster&)) {
  std::signal(SIGHUP, SIG_DFL);  // also under nohup
  run_to_end([](void (*body)(TlsCluster&)) -> Task<> {
    TlsCluster cluster;
    body(cluster);
    co_return;
  }(test));
}

TEST(EncryptedCluster, ServesOnlyClientsWithACertificate) {
  with_cluster([](TlsCluster& cluster) {
    Ended ended = cluster.as("client", {"get", "x"});
    EXPECT_EQ(ended.printed, "1\n");
    ended = cluster.as("", {"get", "x", "--timeout", "1s"});
    EXPECT_NE(ended.status, 0) << ended.printed;
    EXPECT_NE(ended.printed.find("does the server need TLS?"), std::string::npos) << ended.printed;
    ended = cluster.as("", {"status", "--timeout", "1m"});
    EXPECT_NE(ended.printed.find("does the server need TLS?"), std::string::npos) << ended.printed;
    ended = coracle({"certificates", cluster.folder("foreign"), "--client", "client"});
    ended = cluster.as("../foreign/client", {"get", "x", "--timeout", "1s"});
    EXPECT_NE(ended.status, 0) << ended.printed;
    EXPECT_NE(ended.printed.find("The peer's certificate is not trusted here"), std::string::npos)
        << ended.printed;
  });
}

// Otherwise a client could vote, or lead.
TEST(EncryptedCluster, AClientsCertificateDoesNotMakeAMember) {
  with_cluster([](TlsCluster& cluster) {
    cluster.server(2).reset();
    const auto pretender = cluster.start("3", "client", {"--log", "warn"});
    pretender->read_until("its certificate is not for a member");
    const Ended ended = cluster.as("client", {"set", "x", "2"});
    EXPECT_EQ(ended.status, 0) << ended.printed;
  });
}

// The new files are used without a restart, by clients as well as by members that reconnect.
TEST(EncryptedCluster, RenewsItsCertificatesWhileItRuns) {
  with_cluster([](TlsCluster& cluster) {
    cluster.renew();
    cluster.server(0)->send(SIGHUP);
    cluster.server(0)->read_until("event=ignored_hangup");
    for (int i = 0; i < 3; ++i) {
      cluster.server(2) = cluster.start("3", "server", {});
      cluster.server(2)->read_until("event=connected");
      const Ended ended = cluster.as("client", {"set", "x", std::to_string(i)});
      EXPECT_EQ(ended.status, 0) << ended.printed;
    }
  });
}

TEST(CertificatesCommand, KeepsTheNamesOfAServer) {
  const TemporaryDirectory directory;
  const auto issue = [&](const std::string& names) {
    const Ended ended = coracle(
        {"certificates", directory / "tls", "--server", "a", "--client", "b", "--name", names});
    EXPECT_EQ(ended.status, 0) << ended.printed;
    return ended.printed;
  };
  const auto names = [&] {
    return net::tls_detail::names_in_certificate(contents_of(directory / "tls/a/tls.crt"));
  };
  issue("a.test,b.test,127.0.0.9,fd00::1");
  const std::set<std::string> first = names();
  issue("a.test");
  EXPECT_EQ(names(), first);
  std::filesystem::remove(directory / "tls/a/tls.crt");
  issue("a.test");
  EXPECT_EQ(names().size(), first.size() - 3);
}

TEST(CertificatesCommand, SaysHowToGetTheNamesOfAServerBack) {
  const TemporaryDirectory directory;
  ASSERT_EQ(coracle({"certificates", directory / "tls", "--server", "a"}).status, 0);
  const Ended ended = coracle({"certificates", directory / "tls", "--client", "a"});
  EXPECT_NE(ended.printed.find("repeat with --server"), std::string::npos) << ended.printed;
}

TEST(CertificatesCommand, LosesNothingThatWasAppendedToTheCopyOfTheAuthority) {
  const TemporaryDirectory directory;
  const auto issue = [&] {
    const Ended ended = coracle({"certificates", directory / "tls", "--server", "a"});
    EXPECT_EQ(ended.status, 0) << ended.printed;
    return ended.printed.find("ca.crt.old") != std::string::npos;
  };
  EXPECT_FALSE(issue());
  EXPECT_FALSE(issue());
  std::ofstream(directory / "tls/a/ca.crt", std::ios::app) << "revoked\n";
  EXPECT_TRUE(issue());
  EXPECT_TRUE(contents_of(directory / "tls/a/ca.crt.old").ends_with("revoked\n"));
  std::ofstream(directory / "tls/ca.crt", std::ios::app) << "revoked\n";
  EXPECT_FALSE(issue());
  EXPECT_TRUE(contents_of(directory / "tls/a/ca.crt").ends_with("revoked\n"));
  const std::string saved = contents_of(directory / "tls/a/ca.crt.old");
  for (const char* content : {"without a line end", "another\n"}) {
    std::ofstream(directory / "tls/a/ca.crt") << content;
    EXPECT_TRUE(issue());
  }
  EXPECT_EQ(contents_of(directory / "tls/a/ca.crt.old"), saved + "without a line end\nanother\n");
  std::ofstream(directory / "tls/a/ca.crt") << std::string(std::size_t{17} << 20, 'x');
  EXPECT_TRUE(issue()) << "it is longer than the default limit of read_file()";
}

TEST(CertificatesCommand, KeepsARevocationListAndRefusesOneThatTakesNoEffect) {
  const TemporaryDirectory directory;
  const std::vector<std::string> command{"certificates", directory / "tls", "--server", "a"};
  ASSERT_EQ(coracle(command).status, 0);
  const std::string script = "cd " + directory / "tls" + R"( && : >index &&
    printf '[ca]\ndefault_ca=c\n[c]\ndatabase=index\ndefault_md=sha256\n' >ca.cnf &&
    openssl ca -config ca.cnf -cert ca.crt -keyfile ca.key -gencrl -crldays 1 -out list 2>log &&
    openssl crl -in list -outform der -out der && sed 's/^/  /' list >indented &&
    iconv -t UTF-16 list >utf16 && sed 's/X509 CRL/CRL/' list >mislabeled &&
    { echo "Text, with -----BEGIN CERTIFICATE----- and ü:"; sed 's/$/\r/' list; } >crlf)";
  ASSERT_EQ(std::system(script.c_str()), 0);
  const std::string authority = contents_of(directory / "tls/ca.crt");
  const std::string own = directory / "tls/a/ca.crt";
  for (const std::string form : {"der", "indented", "utf16", "mislabeled"}) {
    std::ofstream(own) << authority << contents_of(directory / ("tls/" + form));
    EXPECT_EQ(coracle(command).status, 1) << form;
    const Ended client = coracle({"status", "127.0.0.1:1", "--tls", directory / "tls/a"});
    EXPECT_NE(client.printed.find("PEM"), std::string::npos) << form << client.printed;
  }
  for (const std::string form : {"list", "crlf"}) {
    std::ofstream(own) << authority << contents_of(directory / ("tls/" + form));
    for (int renewal = 0; renewal < 2; ++renewal) EXPECT_EQ(coracle(command).status, 0) << form;
    EXPECT_EQ(contents_of(own), authority + contents_of(directory / "tls/list"));
  }
}

TEST(CertificatesCommand, DoesNotReplaceASavedCopyThatItCannotRead) {
  const TemporaryDirectory directory;
  const std::vector<std::string> command{"certificates", directory / "tls", "--server", "a"};
  ASSERT_EQ(coracle(command).status, 0);
  std::ofstream(directory / "tls/a/ca.crt", std::ios::app) << "revoked\n";
  const std::string saved = directory / "tls/a/ca.crt.old";
  std::filesystem::create_symlink("ca.crt.old", saved);  // a loop, which even root cannot read
  const Ended ended = coracle(command);
  EXPECT_EQ(ended.status, 1);
  EXPECT_NE(ended.printed.find(saved), std::string::npos) << ended.printed;
  EXPECT_TRUE(std::filesystem::is_symlink(saved));
  EXPECT_TRUE(contents_of(directory / "tls/a/ca.crt").ends_with("revoked\n"));
}

TEST(UnencryptedServer, ListensOnlyForItsOwnMachine) {
  const TemporaryDirectory directory;
  const std::vector<std::string> command{
      "serve", "--id", "1", "--members", "1=127.0.0.1:7101", "--data", directory / "data"};
  for (const char* flag : {"--listen", "--http"}) {
    std::vector<std::string> open = command;
    open.insert(open.end(), {flag, "0.0.0.0:0"});
    const Ended refused = coracle(open);
    EXPECT_EQ(refused.status, 78) << "a supervisor must not restart it";
    EXPECT_NE(refused.printed.find("add --tls"), std::string::npos) << refused.printed;
    open.insert(open.begin(), Program::path("coracle"));
    open.emplace_back("--insecure");
    Program allowed(open);
    allowed.read_until("event=insecure");
  }
}

TEST(UnencryptedServer, NamesAnIdThatItGetsTwice) {
  const Ended refused = coracle({"serve", "--id", "1", "--data", "unused", "--members",
                                 "1=127.0.0.1:1,2=127.0.0.1:2,2=127.0.0.1:3"});
  EXPECT_NE(refused.printed.find("has the id 2 twice"), std::string::npos) << refused.printed;
}

}  // namespace
}  // namespace coracle
