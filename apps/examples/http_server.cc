// Greets in HTTP/1.1 and HTTP/2: http_server HOST:PORT [--certificate FILE --key FILE]. Ctrl-C
// stops it.
#include <iostream>
#include <optional>
#include <string>

#include <coracle/net/http2.h>
#include <coracle/net/resolve.h>
#include <coracle/net/tls.h>
#include <coracle/runtime/flags.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/run.h>

using namespace coracle;
using namespace std::chrono_literals;

Task<std::string> greet(net::HttpRequest& request) {
  const std::string body = co_await request.body();
  co_return fmt::format("Hello over HTTP/{}! You have sent {} bytes.\n", request.version(),
                        body.size());
}

Task<> serve_greetings(std::string where, net::TlsOptions files) {
  const net::Http2 http2;
  net::HttpServer server({.http2 = &http2});
  server.get("/{path...}", greet);
  server.post("/{path...}", greet);
  std::optional<net::Tls> tls;
  if (!files.certificate.empty()) tls.emplace(files);
  const net::ServeOptions options{.drain = 5s, .encryption = tls ? &*tls : nullptr};
  const auto addresses = co_await net::resolve(where);
  auto listener = net::TcpListener::listen(addresses.front());
  log_info("listening address={}", listener.local_address().to_string());
  co_await server.serve(listener, options);
}

int main(int argc, char** argv) try {
  Flags flags("Greets in HTTP/1.1 and HTTP/2. Ctrl-C stops it.");
  std::string where;
  net::TlsOptions files;
  flags.add("address", where, "HOST:PORT to listen on").required();
  flags.add("--certificate", files.certificate, "A PEM file, for HTTPS");
  flags.add("--key", files.key, "Its private key");
  if (const auto exit_code = flags.parse(argc, argv)) return *exit_code;
  run(serve_greetings(where, files));
} catch (const Error& error) {
  std::cerr << "http_server: " << error.what() << '\n';
  return 1;
}
