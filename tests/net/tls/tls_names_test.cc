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
