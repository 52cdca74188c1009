// Our side in the tests with other people's programs.
//
//   http_partner serve DIRECTORY     prints `port=N`, and serves until SIGTERM
//   http_partner post URL PAUSE...   posts after each pause (in ms), and prints the responses
//   http_partner talk URL            checks a WebSocket that echoes, without and with compression
#include <iostream>
#include <string>
#include <vector>

#include <coracle/net/http.h>
#include <coracle/runtime/run.h>
#include <coracle/runtime/sleep.h>

namespace {

using namespace coracle;
using namespace std::chrono_literals;

Task<> wait_among(int& waiting) {
  struct Counted {
    int& count;
    ~Counted() { --count; }
  } const counted{++waiting};
  co_await sleep_for(1h);
}

Task<> serve(std::string directory) {
  int waiting = 0;
  net::HttpServer server({.compresses = true});
  server.websocket("/ws",
                   [](net::HttpRequest&, net::WebSocket& socket) -> Task<> {
                     while (const auto message = co_await socket.receive())
                       co_await socket.send(*message);
                   },
                   {.message_bytes_max = 16 << 20, .compresses = true, .subprotocols = "echo"});
  server.post("/form", [](net::HttpRequest& request) -> Task<net::HttpResponse> {
    const net::Form form = co_await net::read_form(request);
    std::string text = request.cookie("last").value_or("");
    for (const net::FormField& field : form.fields)
      text += "|" + field.name + field.filename.value_or("") + "=" + field.value;
    co_return net::HttpResponse(text).set_cookie("last", form.find("a").value_or(""));
  });
  server.get("/waiting", [&](net::HttpRequest&) { return std::to_string(waiting); });
  server.get("/poll",
             [&](net::HttpRequest&, net::HttpResponseStream&) { return wait_among(waiting); });
  server.get("/events", [&](net::HttpRequest&, net::HttpResponseStream& response) -> Task<> {
    co_await response.send_event("hello");
    co_await wait_among(waiting);
  });
  server.put("/echo", [](net::HttpRequest& request) -> Task<net::HttpResponse> {
    co_return co_await request.body();
  });
  server.get("/files/{path...}", net::HttpFiles(directory));
  server.handle("OPTIONS", "/{path...}", [](net::HttpRequest&) {
    return net::HttpResponse(204).set_header("Access-Control-Allow-Methods", "PUT");
  });
  server.on_response([](const net::HttpRequest&, net::HttpResponse& response) {
    response.set_header("Access-Control-Allow-Origin", "*");
  });
  net::TcpListener listener = net::TcpListener::listen(net::Address::loopback(0));
  std::cout << "port=" << listener.local_address().port() << std::endl;
  co_await server.serve(listener, {.drain = 1h});
}

Task<> talk(std::string url) {
  net::HttpClient client;
  const auto check = [](net::WebSocket& socket) -> Task<> {
    for (std::string text; text.size() < 1'000'000;
         text += text + "ü" + std::to_string(text.size())) {
      co_await socket.send(text);
      const auto echo = co_await socket.receive();
      CORACLE_CHECK(echo && echo->is_text() && echo->data() == text, "an echo must be the same");
    }
  };
  for (const bool compresses : {false, true})
    co_await client.websocket(url, check, {.compresses = compresses});
}

Task<> post(std::vector<std::string> words) {
  net::HttpClient client;
  for (std::size_t i = 3; i < words.size(); ++i) {
    co_await sleep_for(std::stoi(words[i]) * 1ms);
    const net::HttpResponse response = co_await client.post(words[2], "order", "text/plain");
    std::cout << response.body() << "\n";
  }
}

}  // namespace

int main(int count, char** given) {
  const std::vector<std::string> words(given, given + count);
  run(words.at(1) == "serve" ? serve(words.at(2))
      : words[1] == "talk"   ? talk(words.at(2))
                             : post(words));
}
