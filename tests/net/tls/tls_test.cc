// What TLS guarantees: who may talk to whom, and what the other side is told. Expired certificates
// need no waiting, because simulated hosts have a time of day of their own.
#include <coracle/net/tls.h>

#include <gtest/gtest.h>
#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <coracle/net/rpc.h>
#include <coracle/net/tls/tls_core.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/run.h>
#include "tests/net/tls/tls_world.h"
#include "tests/net/transport.h"

namespace coracle::net {
namespace {

TlsOptions demanding(TlsOptions options) {
  options.clients_need_certificates = true;
  return options;
}

TEST(Tls, EchoesOverAnEncryptedConnection) {
  TlsWorld world;
  const Outcome outcome =
      world.say(world.certificates.options(), world.certificates.options("server"));
  EXPECT_EQ(outcome.answer, "hello") << outcome.error;
}

// Or a client with Nagle's algorithm would hold back its first request for 40 ms.
TEST(Tls, AcknowledgesTheEndOfTheHandshakeAtOnce) {
  Certificates certificates;
  certificates.issue_for("server", {"db.test"});
  const auto shake_hands = [&]() -> Task<> {
    const Tls server(certificates.options("server"));
    const Tls client(certificates.options());
    TcpListener listener = TcpListener::listen(Address::loopback(0));
    TcpStream calling = co_await TcpStream::connect(listener.local_address());
    TcpStream called = co_await listener.accept();
    auto streams = co_await when_all(client.connect(std::move(calling), "db.test"),
                                     server.accept(std::move(called)));
    EXPECT_EQ(std::get<0>(streams).unacknowledged_bytes(), 0U);
  };
  run(shake_hands());
}

TEST(Tls, AcceptsClientsWithACertificateOfItsAuthority) {
  TlsWorld world;
  const Outcome outcome = world.say(world.certificates.options("client"),
                                    demanding(world.certificates.options("server")));
  EXPECT_EQ(outcome.answer, "hello") << outcome.error;
}

// In TLS 1.3 the client's handshake ends before the server has checked its certificate.
TEST(Tls, RefusesClientsWithoutACertificate) {
  TlsWorld world;
  const Outcome outcome =
      world.say(world.certificates.options(), demanding(world.certificates.options("server")));
  EXPECT_EQ(outcome.code, TlsError::refused);
  EXPECT_NE(outcome.error.find("certificate required"), std::string::npos) << outcome.error;
  EXPECT_NE(world.logged.find("The peer has no certificate, but needs one here"), std::string::npos)
      << world.logged;
}

TEST(Tls, RefusesClientsOfAnotherAuthority) {
  TlsWorld world;
  Certificates foreign("another authority");
  foreign.issue_for("client", {});
  TlsOptions client = foreign.options("client");
  client.authorities = world.certificates.path("ca.crt");
  const Outcome outcome = world.say(client, demanding(world.certificates.options("server")));
  EXPECT_EQ(outcome.code, TlsError::refused);
  EXPECT_NE(world.logged.find("is not trusted here"), std::string::npos) << world.logged;
  EXPECT_NE(world.logged.find("CN=client"), std::string::npos) << world.logged;
}

TEST(Tls, DoesNotTrustServersOfAnotherAuthority) {
  TlsWorld world;
  const Certificates foreign("another authority");
  const Outcome outcome = world.say(foreign.options(), world.certificates.options("server"));
  EXPECT_EQ(outcome.code, TlsError::untrusted) << outcome.error;
}

TEST(Tls, ChecksTheServersName) {
  TlsWorld world;
  world.b.start(serve_echo, world.at_b, world.certificates.options("server"));
  Outcome outcome = world.say(world.certificates.options(), "other.test");
  EXPECT_EQ(outcome.code, TlsError::wrong_name);
  EXPECT_NE(outcome.error.find("CN=server"), std::string::npos) << outcome.error;
  outcome = world.say(world.certificates.options(), "10.0.0.7");
  EXPECT_EQ(outcome.code, TlsError::wrong_name) << outcome.error;

  TlsOptions same_name_for_all = world.certificates.options();
  same_name_for_all.server_name = "db.test";
  outcome = world.say(same_name_for_all, "10.0.0.7");
  EXPECT_EQ(outcome.answer, "hello") << outcome.error;
}

TEST(Tls, AServerCanProveAnIpAddress) {
  TlsWorld world;
  world.certificates.issue_for("server", {"10.0.0.7", "fd00::7"});
  world.b.start(serve_echo, world.at_b, world.certificates.options("server"));
  for (const char* name : {"10.0.0.7", "fd00::7"}) {
    const Outcome outcome = world.say(world.certificates.options(), name);
    EXPECT_EQ(outcome.answer, "hello") << outcome.error;
  }
}

TEST(Tls, RefusesExpiredCertificatesOnBothSides) {
  TlsWorld world;
  const CertificateRequest expired{.subject = "old one",
                                   .names = {"db.test"},
                                   .from = kLongAgo,
                                   .until = *parse_wall_time("1999-12-31T23:59:59Z")};
  world.certificates.issue("expired", expired);
  Outcome outcome = world.say(world.certificates.options(), world.certificates.options("expired"));
  EXPECT_EQ(outcome.code, TlsError::expired);
  EXPECT_NE(outcome.error.find("CN=old one"), std::string::npos) << outcome.error;
  EXPECT_NE(outcome.error.find("1999-12-31T23:59:59"), std::string::npos) << outcome.error;

  TlsWorld other;
  other.certificates.issue("expired", expired);
  outcome = other.say(other.certificates.options("expired"),
                      demanding(other.certificates.options("server")));
  EXPECT_EQ(outcome.code, TlsError::refused);
  EXPECT_NE(other.logged.find("The peer's certificate has expired"), std::string::npos)
      << other.logged;
}

// A client's certificate must not let it pretend to be a server.
TEST(Tls, AClientsCertificateIsNotGoodForAServer) {
  TlsWorld world;
  world.certificates.issue("client", {.subject = "client",
                                      .names = {"db.test"},
                                      .for_servers = false,
                                      .from = kLongAgo,
                                      .until = kFarAway});
  const Outcome outcome =
      world.say(world.certificates.options(), world.certificates.options("client"));
  EXPECT_EQ(outcome.code, TlsError::untrusted) << outcome.error;
}

Task<> send_and_read(Address address, std::string_view text, std::string& received) {
  TcpStream stream = co_await TcpStream::connect(address);
  if (!text.empty()) co_await stream.write(text);
  received = co_await read_to_end(stream);
}

TEST(Tls, AServerSurvivesWhateverIsNotTls) {
  TlsWorld world;
  world.b.start(serve_echo, world.at_b, world.certificates.options("server"));
  std::string received;
  for (const std::string& text :
       {std::string("GET / HTTP/1.1\r\nHost: db\r\n\r\n"),
        std::string("\x94\x00\x01\xa3sum\x90", 8), std::string(70'000, '\x16'),
        std::string("\x16\x03\x01\x40\x00", 5) + std::string(16'384, 'x')}) {
    world.a.start(send_and_read, world.at_b, text, std::ref(received));
    world.world.run_for(20s);
    EXPECT_FALSE(world.a.running());
  }
  EXPECT_NE(world.logged.find("The peer does not use TLS"), std::string::npos) << world.logged;
  const Outcome outcome = world.say(world.certificates.options());
  EXPECT_EQ(outcome.answer, "hello") << outcome.error;
}

TEST(Tls, AClientThatSaysNothingLosesItsConnection) {
  TlsWorld world;
  TlsOptions options = world.certificates.options("server");
  options.handshake_timeout = 3s;
  world.b.start(serve_echo, world.at_b, options);
  std::string received;
  world.a.start(send_and_read, world.at_b, "", std::ref(received));
  world.world.run_for(1s);
  Outcome other;
  Host& c = world.world.add_host("c");
  c.start(say_hello, world.at_b, world.certificates.options(), "db.test", std::ref(other));
  world.world.run_for(1s);
  EXPECT_EQ(other.answer, "hello") << "it must not keep others waiting: " << other.error;
  EXPECT_TRUE(world.a.running());
  world.world.run_for(2s);
  EXPECT_FALSE(world.a.running());
  EXPECT_NE(world.logged.find("timed out"), std::string::npos) << world.logged;
}

Task<> echo_plain(Address address) {
  TcpListener listener = TcpListener::listen(address);
  co_await serve(listener, echo_back);
}

TEST(Tls, AClientNoticesThatTheServerDoesNotUseIt) {
  TlsWorld world;
  world.b.start(echo_plain, world.at_b);
  const Outcome outcome = world.say(world.certificates.options());
  EXPECT_FALSE(outcome.error.empty());
  EXPECT_EQ(outcome.code.category(), tls_category()) << outcome.error;
}

Task<StreamPair> tls_pair(const TlsOptions& client, const TlsOptions& server) {
  const Tls client_tls(client);
  const Tls server_tls(server);
  StreamPair plain = co_await connected_pair(Transport::tcp);
  auto ends = co_await when_all(client_tls.connect(std::move(plain.client), "db.test"),
                                server_tls.accept(std::move(plain.server)));
  co_return StreamPair(std::move(std::get<0>(ends)), std::move(std::get<1>(ends)));
}

TEST(TlsStream, SaysWhatWasAgreed) {
  Certificates certificates;
  certificates.issue_for("server", {"db.test"});
  certificates.issue_for("client", {"member.test"});
  TlsOptions client = certificates.options("client");
  client.protocols = {"h2", "http/1.1"};
  TlsOptions server = demanding(certificates.options("server"));
  server.protocols = {"http/1.1"};
  in_loop([&]() -> Task<> {
    StreamPair pair = co_await tls_pair(client, server);
    EXPECT_TRUE(pair.server.proves_name("member.test"));
    EXPECT_FALSE(pair.server.proves_name("client")) << "a subject is not a name";
    EXPECT_FALSE(pair.server.proves_name("other.test"));
    EXPECT_FALSE(pair.server.proves_name(".test")) << "OpenSSL takes that for all subdomains";
    EXPECT_TRUE(pair.client.proves_name("db.test"));
    const TlsStream accepted(std::move(pair.server));
    EXPECT_EQ(accepted.protocol(), "http/1.1");
    EXPECT_EQ(accepted.version(), "TLSv1.3");
    EXPECT_EQ(accepted.peer_subject(), "CN=client");
  });
}

// Otherwise any owner of a certificate for `*.test` could act as a member.
TEST(TlsStream, AWildcardProvesNoName) {
  Certificates certificates;
  certificates.issue_for("server", {"db.test"});
  certificates.issue_for("client", {"*.db.test"});
  in_loop([&]() -> Task<> {
    const TlsOptions server = demanding(certificates.options("server"));
    const StreamPair pair = co_await tls_pair(certificates.options("client"), server);
    EXPECT_FALSE(pair.server.proves_name("member.db.test"));
  });
}

// OpenSSL considers the subject only if the certificate has no other names, as those of clients.
TEST(TlsStream, ASubjectProvesNoNameEvenIfThereAreNoOthers) {
  Certificates certificates;
  certificates.issue_for("server", {"db.test"});
  certificates.issue_for("member.test", {});
  in_loop([&]() -> Task<> {
    const TlsOptions server = demanding(certificates.options("server"));
    const StreamPair pair = co_await tls_pair(certificates.options("member.test"), server);
    EXPECT_FALSE(pair.server.proves_name("member.test"));
  });
}

TEST(TlsStream, WithoutACommonProtocolThereIsNoConnection) {
  Certificates certificates;
  certificates.issue_for("server", {"db.test"});
  TlsOptions client = certificates.options();
  client.protocols = {"h2"};
  TlsOptions server = certificates.options("server");
  server.protocols = {"http/1.1"};
  in_loop([&]() -> Task<> {
    const std::error_code code = co_await code_of(tls_pair(client, server));
    EXPECT_EQ(code.category(), tls_category());
  });
}

TEST(Tls, NamesTheFileThatIsMissingOrUnusable) {
  Certificates certificates;
  certificates.issue_for("server", {"db.test"});
  certificates.issue_for("other", {"db.test"});
  const auto error_with = [&](const TlsOptions& options) {
    std::string text;
    in_loop([&]() -> Task<> {
      try {
        const Tls tls(options);
      } catch (const Error& error) {
        text = error.what();
      }
      co_return;
    });
    return text;
  };
  TlsOptions options = certificates.options("server");
  options.key = "no/such.key";
  EXPECT_EQ(error_with(options), "read no/such.key: No such file or directory");
  options.key = certificates.path("other.key");
  EXPECT_NE(error_with(options).find("other.key (it must contain the unencrypted key of "),
            std::string::npos)
      << error_with(options);
  options = certificates.options("server");
  options.authorities = options.key;
  EXPECT_NE(error_with(options).find("server.key (it must contain certificates in PEM format"),
            std::string::npos)
      << error_with(options);
}

void write_other_key(const std::string& path, const EVP_CIPHER* cipher) {
  EVP_PKEY* key = EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519");
  BIO* file = BIO_new_file(path.c_str(), "w");
  PEM_write_bio_PKCS8PrivateKey(file, key, cipher, "secret", 6, nullptr, nullptr);
  BIO_free(file);
  EVP_PKEY_free(key);
}

// A key that belongs to nothing, and one that needs a password: nobody may be asked for it.
TEST(Tls, RefusesKeysThatItCannotUse) {
  TlsWorld world;
  TlsOptions options = world.certificates.options("server");
  options.key = world.certificates.path("other.key");
  for (const EVP_CIPHER* cipher : {static_cast<const EVP_CIPHER*>(nullptr), EVP_aes_256_cbc()}) {
    write_other_key(options.key, cipher);
    EXPECT_THROW(Tls{options}, Error);
  }
}

// Asks for new keys, again and again, and never reads the answers.
Task<> ask_for_new_keys(Address address, TlsOptions options) {
  const Tls tls(std::move(options));
  TcpStream plain = co_await TcpStream::connect(address);
  Stream stream = co_await tls.connect(std::move(plain), "db.test");
  TlsCore& core = dynamic_cast<TlsCore&>(stream.give_core());
  for (int i = 0; i < 60'000; ++i) {
    SSL_key_update(core.ssl(), SSL_KEY_UPDATE_REQUESTED);
    SSL_do_handshake(core.ssl());
    if (i % 1000 == 0) co_await sleep_for(10ms);
  }
  co_await sleep_for(1s);
  core.abort();
}

TEST(Tls, APeerThatAsksForEndlessAnswersLosesItsConnection) {
  TlsWorld world;
  world.b.start(serve_echo, world.at_b, world.certificates.options("server"));
  world.a.start(ask_for_new_keys, world.at_b, world.certificates.options());
  world.world.run_for(5s);
  EXPECT_NE(world.logged.find("but does not read the answers"), std::string::npos) << world.logged;
  EXPECT_EQ(world.network.sockets_of(world.b), 1U) << "only the listener must remain";
}

Task<> serve_secrets(Address address, TlsOptions options) {
  const Tls tls(std::move(options));
  RpcServer server;
  const RpcGuard members_only = [](const RpcPeer& caller) {
    if (!caller.proves_name("member.test")) throw RpcError("members_only", "go away");
  };
  server.handle("secret", [] { return 42; }, members_only);
  TcpListener listener = TcpListener::listen(address);
  const ServeOptions encrypted{.encryption = &tls};
  co_await server.serve(listener, encrypted);
}

Task<> ask_for_secret(HostPort server, TlsOptions options, std::string& answer) {
  const Tls tls(std::move(options));
  RpcClientOptions encrypted;
  encrypted.encryption = &tls;
  try {
    RpcClient client = co_await RpcClient::connect(std::move(server), encrypted);
    answer = std::to_string(co_await client.call<int>("secret"));
  } catch (const Error& error) {
    answer = error.what();
  }
}

// RPC over TLS: the name in a client's certificate decides what it may call.
TEST(Tls, GuardsOfRpcMethodsSeeWhoIsCalling) {
  TlsWorld world;
  world.network.set_addresses("db.test", {world.at_b});
  world.certificates.issue_for("member", {"member.test"});
  world.b.start(serve_secrets, world.at_b, demanding(world.certificates.options("server")));
  const HostPort server("db.test", world.at_b.port());
  std::string answer;
  world.a.start(ask_for_secret, server, world.certificates.options("member"), std::ref(answer));
  world.world.run_for(5s);
  EXPECT_EQ(answer, "42");
  world.a.start(ask_for_secret, server, world.certificates.options("client"), std::ref(answer));
  world.world.run_for(5s);
  EXPECT_NE(answer.find("members_only: go away"), std::string::npos) << answer;
}

TEST(Tls, TakesNoNameForAllSubdomains) {
  TlsWorld world;
  world.b.start(serve_echo, world.at_b, world.certificates.options("server"));
  for (const std::string& name : {std::string(".test"), std::string("db.test\0.x", 10)}) {
    EXPECT_EQ(world.say(world.certificates.options(), name).code, TlsError::wrong_name);
  }
}

TEST(Tls, SaysThatAChainIsInTheWrongOrder) {
  const TlsWorld world;
  const TlsOptions options = world.certificates.options("server");
  write_file(options.certificate,
             contents_of(options.authorities) + contents_of(options.certificate));
  try {
    const Tls tls(options);
    ADD_FAILURE() << "it was loaded";
  } catch (const Error& error) {
    EXPECT_NE(std::string(error.what()).find("must come first"), std::string::npos) << error.what();
  }
}

}  // namespace
}  // namespace coracle::net
