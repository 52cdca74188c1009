// An HTTP server with one small page and the files of a directory, as a user of Coracle would write
// it.
#include <cstdio>
#include <string>

#include <coracle/net/http.h>
#include <coracle/net/tcp.h>
#include <coracle/runtime/run.h>

namespace {

using namespace coracle;

Task<> serve_hello(std::string directory) {
  net::HttpServer server;
  server.get("/", [](net::HttpRequest&) -> net::HttpResponse { return "Hello, world!\n"; });
  if (!directory.empty()) server.get("/files/{path...}", net::HttpFiles(directory));
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  std::printf("port=%d\n", static_cast<int>(listener.local_address().port()));
  std::fflush(stdout);
  co_await server.serve(listener);
}

}  // namespace

int main(int count, char** words) { coracle::run(serve_hello(count > 1 ? words[1] : "")); }
