// Certificates are replaced while connections come and go, on virtual time.
#include <coracle/net/tls.h>

#include <gtest/gtest.h>

#include <filesystem>

#include "tests/net/tls/tls_world.h"

namespace coracle::net {
namespace {

// One new connection per minute; counts those that fail.
Task<> say_hello_each_minute(Address address, TlsOptions options, int& good, int& bad) {
  const Tls tls(std::move(options));
  for (;;) {
    try {
      TcpStream plain = co_await TcpStream::connect(address);
      Stream stream = co_await tls.connect(std::move(plain), "db.test");
      co_await stream.write("hello");
      const std::string answer = co_await read_once(stream);
      ++(answer == "hello" ? good : bad);
    } catch (const Error&) {
      ++bad;
    }
    co_await sleep_for(1min);
  }
}

// One connection that stays open.
Task<> keep_talking(Address address, TlsOptions options, int& answers) {
  const Tls tls(std::move(options));
  TcpStream plain = co_await TcpStream::connect(address);
  Stream stream = co_await tls.connect(std::move(plain), "db.test");
  for (;;) {
    co_await stream.write("hello");
    const std::string answer = co_await read_once(stream);
    answers += answer == "hello" ? 1 : 0;
    co_await sleep_for(1min);
  }
}

struct Renewal : TlsWorld {
  Renewal() : other(world.add_host("other")) {
    renew();
    TlsOptions server = certificates.options("short");
    server.clients_need_certificates = true;
    b.start(serve_echo, at_b, server);
    a.start(say_hello_each_minute, at_b, certificates.options("short"), std::ref(good),
            std::ref(bad));
    other.start(keep_talking, at_b, certificates.options("short"), std::ref(answers));
  }

  // Both ends use this certificate, which is valid for an hour.
  void renew() {
    const WallTime time = a.wall_time();
    certificates.issue(
        "short",
        {.subject = "short", .names = {"db.test"}, .from = time - 1min, .until = time + 1h});
  }

  Host& other;
  int good = 0;
  int bad = 0;
  int answers = 0;
};

TEST(TlsRenewal, NoCallFailsWhileCertificatesExpireAndAreReplaced) {
  Renewal run;
  for (int renewals = 0; renewals < 10; ++renewals) {
    run.world.run_for(50min);
    run.renew();
  }
  EXPECT_EQ(run.bad, 0) << run.logged;
  EXPECT_GE(run.good, 499);
  EXPECT_GE(run.answers, 499);
}

TEST(TlsRenewal, WithoutItNewConnectionsFailAndOldOnesContinue) {
  Renewal run;
  run.world.run_for(3h);
  EXPECT_NEAR(run.good, 60, 2);
  EXPECT_NEAR(run.bad, 120, 2);
  EXPECT_GE(run.answers, 179);
}

// Tools write one file after the other.
TEST(TlsRenewal, HalfReplacedFilesLeaveTheOldOnesInUse) {
  Renewal run;
  run.world.run_for(10min);
  const std::string key = contents_of(run.certificates.path("short.key"));
  run.renew();
  const std::string new_key = contents_of(run.certificates.path("short.key"));
  write_file(run.certificates.path("short.key"), key);
  run.world.run_for(10min);
  EXPECT_EQ(run.bad, 0) << run.logged;
  EXPECT_NE(run.logged.find("certificates_not_renewed"), std::string::npos) << run.logged;
  write_file(run.certificates.path("short.key"), new_key);
  run.world.run_for(45min);
  EXPECT_EQ(run.bad, 0) << run.logged;
  EXPECT_NE(run.logged.find("certificates_renewed"), std::string::npos) << run.logged;
}

TEST(TlsRenewal, EachOtherFailureIsLoggedAtOnce) {
  TlsWorld run;
  const TlsOptions server = run.certificates.options("server");
  EXPECT_EQ(run.say(run.certificates.options("client"), server).answer, "hello");
  const std::string key = contents_of(server.key);
  // The third failure of a minute would not be logged.
  for (const std::string& file : {server.key, server.key, server.certificate}) {
    write_file(server.key, key);
    std::filesystem::remove(file);
    run.world.run_for(1s);
    EXPECT_EQ(run.say(run.certificates.options("client")).answer, "hello");
    EXPECT_NE(run.logged.find(file + ": No such file"), std::string::npos) << run.logged;
  }
}

// As when a tool empties the folder, or a program deletes the files once it has started.
TEST(TlsRenewal, MissingFilesLeaveTheOldOnesInUse) {
  Renewal run;
  run.world.run_for(10min);
  for (const char* file : {"short.key", "short.crt", "ca.crt"}) {
    std::filesystem::remove(run.certificates.path(file));
  }
  run.world.run_for(10min);
  EXPECT_EQ(run.bad, 0) << run.logged;
  EXPECT_NE(run.logged.find("short.crt: No such file or directory"), std::string::npos)
      << run.logged;
}

// Made on a machine whose clock is ahead, or taken from an old folder.
TEST(TlsRenewal, ValidCertificatesAreKeptWhileTheNewOnesAreNotValid) {
  for (const Duration from : {Duration(20min), Duration(-3h)}) {
    Renewal run;
    run.world.run_for(10min);
    const WallTime time = run.a.wall_time();
    run.certificates.issue(
        "short",
        {.subject = "short", .names = {"db.test"}, .from = time + from, .until = time + from + 2h});
    run.world.run_for(45min);
    EXPECT_EQ(run.bad, 0) << run.logged;
    EXPECT_NE(run.logged.find("certificates_not_renewed"), std::string::npos) << run.logged;
    const bool becomes_valid = from > 0min;
    EXPECT_EQ(run.logged.find("certificates_renewed") != std::string::npos, becomes_valid);
    run.world.run_for(60min);
    EXPECT_EQ(run.bad == 0, becomes_valid) << "the old ones have expired, too";
  }
}

// First both authorities are accepted, then certificates are replaced, and then the old one goes.
TEST(TlsRenewal, EvenTheAuthorityCanBeReplaced) {
  Renewal run;
  run.world.run_for(10min);
  Certificates next("next authority");
  const std::string old_authority = contents_of(run.certificates.path("ca.crt"));
  const std::string new_authority = contents_of(next.path("ca.crt"));
  write_file(run.certificates.path("ca.crt"), old_authority + new_authority);
  run.world.run_for(10min);
  next.issue_for("short", {"db.test"});
  for (const char* file : {"short.key", "short.crt"}) {
    write_file(run.certificates.path(file), contents_of(next.path(file)));
  }
  run.world.run_for(10min);
  write_file(run.certificates.path("ca.crt"), new_authority);
  run.world.run_for(10min);
  EXPECT_EQ(run.bad, 0) << run.logged;
}

TEST(TlsRenewal, MembersKeepCertificatesThatTheirPeersAccept) {
  for (const std::string mistake : {"purpose", "mismatch", "issuer"}) {
    TlsWorld run;
    TlsOptions member = run.certificates.options("server");
    member.clients_need_certificates = true;
    member.server_name = "db.test";
    EXPECT_EQ(run.say(run.certificates.options("client"), member).answer, "hello");
    Certificates foreign("another authority");
    Certificates& issuer = mistake == "issuer" ? foreign : run.certificates;
    issuer.issue("next", {.subject = "next",
                          .names = {mistake == "mismatch" ? "other.test" : "db.test"},
                          .for_clients = mistake != "purpose",
                          .from = kLongAgo,
                          .until = kFarAway});
    write_file(member.key, contents_of(issuer.path("next.key")));
    write_file(member.certificate, contents_of(issuer.path("next.crt")));
    EXPECT_EQ(run.say(run.certificates.options("client")).answer, "hello");
    EXPECT_NE(run.logged.find("certificates_not_renewed"), std::string::npos) << run.logged;
    EXPECT_NE(run.logged.find(mistake), std::string::npos) << run.logged;
  }
}

TEST(TlsRenewal, AMemberWarnsOnceIfItStartsWithACertificateThatPeersRefuse) {
  for (const std::string mistake : {"purpose", "mismatch", ""}) {
    TlsWorld run;
    run.certificates.issue("first", {.subject = "first",
                                     .names = {mistake == "mismatch" ? "other.test" : "db.test"},
                                     .for_clients = mistake != "purpose",
                                     .from = kLongAgo,
                                     .until = kFarAway});
    TlsOptions member = run.certificates.options("first");
    member.clients_need_certificates = true;
    member.server_name = "db.test";
    static_cast<void>(run.say(run.certificates.options("client"), member));
    static_cast<void>(run.say(run.certificates.options("client")));
    const std::size_t warning = run.logged.find("certificate_unfit");
    EXPECT_EQ(warning == std::string::npos, mistake.empty()) << run.logged;
    EXPECT_EQ(warning, run.logged.rfind("certificate_unfit")) << run.logged;
  }
}

TEST(TlsRenewal, AMemberWarnsAgainIfARenewalMendsOnlyOneOfTwoMistakes) {
  TlsWorld run;
  const auto issue = [&](const std::string& name) {
    run.certificates.issue("member", {.subject = "member",
                                      .names = {name},
                                      .for_clients = false,
                                      .from = kLongAgo,
                                      .until = kFarAway});
  };
  issue("another.test");
  TlsOptions member = run.certificates.options("member");
  member.clients_need_certificates = true;
  member.server_name = "db.test";
  static_cast<void>(run.say(run.certificates.options("client"), member));
  issue("db.test");
  EXPECT_EQ(run.say(run.certificates.options("client")).answer, "hello");
  const std::size_t renewal = run.logged.find("certificates_renewed");
  EXPECT_LT(run.logged.find("certificate_unfit"), renewal) << run.logged;
  EXPECT_NE(run.logged.find("certificate_unfit", renewal), std::string::npos) << run.logged;
}

TEST(TlsRenewal, AMemberChecksItsOwnNameAsItsPeersDo) {
  TlsWorld run;
  run.certificates.issue("old", {.subject = "db.test", .from = kLongAgo, .until = kFarAway});
  TlsOptions member = run.certificates.options("old");
  member.clients_need_certificates = true;
  member.accepts_common_name = true;
  member.server_name = "db.test.";
  EXPECT_EQ(run.say(member, member).answer, "hello");
  EXPECT_EQ(run.logged.find("certificate_unfit"), std::string::npos) << run.logged;
}

}  // namespace
}  // namespace coracle::net
