// Which names a certificate proves, and which authorities count.
#include <coracle/runtime/process.h>
#include "tests/net/tls/tls_world.h"

namespace coracle::net {
namespace {

TEST(TlsNames, AreNotTakenFromTheSubjectUnlessAsked) {
  TlsWorld net;
  net.certificates.issue_for("db.test", {});
  TlsOptions client = net.certificates.options();
  EXPECT_EQ(net.say(client, net.certificates.options("db.test")).code, TlsError::wrong_name);
  client.accepts_common_name = true;
  EXPECT_EQ(net.say(client).answer, "hello");
}

TEST(TlsNames, MayEndWithADot) {
  TlsWorld net;
  net.b.start(serve_echo, net.at_b, net.certificates.options("server"));
  EXPECT_EQ(net.say(net.certificates.options(), "db.test.").answer, "hello");
}

TEST(TlsNames, AreCutBetweenCharacters) {
  std::string subject = "x";
  for (int i = 0; i < 70; ++i) subject += "ü";
  EXPECT_NO_THROW(static_cast<void>(CertificateAuthority::create(subject, kLongAgo, kFarAway)));
}

TEST(TlsNames, ThatAreIssuedVerify) {
  TlsWorld net;
  net.certificates.issue_for("server", {"db.test.", "*.pods.test", "fe80::1%lo"});
  net.b.start(serve_echo, net.at_b, net.certificates.options("server"));
  for (const char* name : {"db.test", "one.pods.test", "fe80::1", "fe80::1%lo"})
    EXPECT_EQ(net.say(net.certificates.options(), name).answer, "hello") << name;
  for (const char* name :
       {"*", "*.test", "db*.pods.test", "a.*.test", ".test", "a..test", "a%lo", "", "."})
    EXPECT_THROW(net.certificates.issue_for("other", {name}), Error) << name;
}

void in_shell(const TemporaryDirectory& folder, const std::string& script) {
  const ProcessOptions shell("sh", {"-ec", "cd \"$0\"; " + script, folder / ""});
  in_loop([&]() -> Task<> {
    const ProcessOutput made = co_await run_process(shell);
    EXPECT_EQ(made.status.code, 0) << made.error;
  });
}

CertificateAuthority authority_of_company(const TemporaryDirectory& folder,
                                          const std::string& options) {
  in_shell(
      folder,
      "openssl req -x509 -nodes -subj /CN=Company -days 30 -keyout ca.key -out ca.crt " + options);
  return CertificateAuthority::load(
      {.certificate = contents_of(folder / "ca.crt"), .key = contents_of(folder / "ca.key")});
}

// Without a key identifier, only the signature tells the two authorities apart.
TEST(TlsAuthorities, ThatWereMadeAgainUnderTheirNameAreNotTrusted) {
  for (const std::string key : {"ec -pkeyopt ec_paramgen_curve:P-256", "rsa:2048"}) {
    const TemporaryDirectory folder;
    const std::string options =
        "-addext subjectKeyIdentifier=none -addext authorityKeyIdentifier=none -newkey " + key;
    const CertificateAuthority former = authority_of_company(folder, options);
    const IssuedCertificate issued = former.issue(
        {.subject = "db", .names = {"db.test"}, .from = kLongAgo, .until = former.expires()});
    write_file(folder / "db.crt", issued.certificate);
    write_file(folder / "db.key", issued.key);
    static_cast<void>(authority_of_company(folder, options));
    TlsWorld net;
    net.a.set_wall_time(former.expires() - 24h - net.a.wall_time());
    const Outcome outcome = net.say({.authorities = folder / "ca.crt"},
                                    {.certificate = folder / "db.crt", .key = folder / "db.key"});
    EXPECT_EQ(outcome.code, TlsError::untrusted) << outcome.error;
    EXPECT_NE(outcome.error.find("CN=db"), std::string::npos) << outcome.error;
  }
}

TEST(TlsAuthorities, IssueNoNameThatTheirConstraintsForbid) {
  const TemporaryDirectory folder;
  const CertificateAuthority authority = authority_of_company(
      folder, "-newkey ed25519 -addext 'nameConstraints=permitted;DNS:corp.test'");
  CertificateRequest request{
      .subject = "db", .names = {"db.corp.test"}, .from = kLongAgo, .until = authority.expires()};
  EXPECT_NO_THROW(static_cast<void>(authority.issue(request)));
  request.names.emplace_back("db.other.test");
  EXPECT_THROW(static_cast<void>(authority.issue(request)), Error);
}

TEST(TlsFlaws, OfAFileAreNamed) {
  Certificates certificates;
  certificates.issue_for("db", {"db.test"});
  const TemporaryDirectory folder;
  write_file(folder / "key", contents_of(certificates.path("db.key")));
  const std::vector<std::pair<std::string, std::string>> flaws{
      {"sed 's/^/  /' key", "is indented"},
      {"sed '2,$s/^/  /' key", "is indented"},
      {"sed G key", "empty lines"},
      {"sed '$d' key", "cut off"},
      {"openssl pkey -in key -pubout", "BEGIN PUBLIC KEY"},
      {"tr '\\n' ' ' <key", "lost its line ends"},
      {"openssl pkey -in key -outform der", "but DER"},
      {"openssl pkey -in key -aes128 -passout pass:word", "with a passphrase"}};
  for (const auto& [command, flaw] : flaws) {
    in_shell(folder, command + " >flawed");
    std::string said;
    try {
      const Tls tls({.certificate = certificates.path("db.crt"), .key = folder / "flawed"});
    } catch (const Error& error) {
      said = error.what();
    }
    EXPECT_PRED_FORMAT2(testing::IsSubstring, flaw, said);
  }
}

// As a company has them: a root for 2 days, and below it an intermediate one for 30, both Ed25519.
TEST(TlsAuthorities, MayBeIntermediateAndHaveAnyKindOfKey) {
  const TemporaryDirectory folder;
  const std::string make = "openssl req -x509 -newkey ed25519 -nodes ";
  const ProcessOptions shell(
      "sh",
      {"-ec",
       "cd \"$0\"; " + make + "-subj /CN=root -days 2 -keyout root.key -out root.crt; " + make +
           "-subj /CN=team -days 30 -keyout ca.key -out ca.crt -CA root.crt -CAkey root.key",
       folder / ""});
  WallTime today;
  in_loop([&]() -> Task<> {
    const ProcessOutput made = co_await run_process(shell);
    EXPECT_EQ(made.status.code, 0) << made.error;
    today = std::chrono::floor<std::chrono::seconds>(wall_time_now()) + 1min;
  });
  const IssuedCertificate team{.certificate = contents_of(folder / "ca.crt"),
                               .key = contents_of(folder / "ca.key")};
  const IssuedCertificate issued = CertificateAuthority::load(team).issue(
      {.subject = "db", .names = {"db.test"}, .from = kLongAgo, .until = today + 240h});
  write_file(folder / "db.crt", issued.certificate + team.certificate);
  write_file(folder / "db.key", issued.key);
  const TlsOptions server{.certificate = folder / "db.crt",
                          .key = folder / "db.key",
                          .authorities = folder / "root.crt"};
  TlsWorld net;
  net.a.set_wall_time(today - net.a.wall_time());
  const Outcome outcome = net.say({.authorities = folder / "ca.crt"}, server);
  EXPECT_EQ(outcome.answer, "hello") << outcome.error;
  EXPECT_LT(Tls(server).expires(), today + 49h) << "the root expires first";
  EXPECT_EQ(Tls(server).renewal_due(), today + 240h - std::chrono::days(14));

  // The server finds the intermediate one among its authorities, for a client that has only the
  // root.
  write_file(folder / "db.crt", issued.certificate);
  write_file(folder / "only-root.crt", contents_of(folder / "root.crt"));
  write_file(folder / "root.crt", contents_of(folder / "root.crt") + team.certificate);
  EXPECT_EQ(net.say({.authorities = folder / "only-root.crt"}).answer, "hello");
  EXPECT_NE(net.logged.find("certificates_renewed"), std::string::npos) << net.logged;

  const IssuedCertificate brief =
      CertificateAuthority::load(team).issue({.subject = "db", .from = today, .until = today + 5h});
  write_file(folder / "db.crt", brief.certificate);
  write_file(folder / "db.key", brief.key);
  EXPECT_EQ(Tls(server).renewal_due(), today + 4h);
}

}  // namespace
}  // namespace coracle::net
