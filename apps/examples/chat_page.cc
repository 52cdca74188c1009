#include "apps/examples/chat_page.h"

#include <coracle/net/buffered_reader.h>
#include <coracle/net/http.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/quote.h>

namespace coracle {
namespace {

constexpr const char* kChatPage = R"(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Chat</title>
<style>
  :root { color-scheme: light dark; font: 1rem/1.5 system-ui }
  body { display: flex; flex-direction: column; height: 95dvh; max-width: 40rem; margin: auto; padding: 0 1rem }
  main { flex: 1; overflow-y: auto; overflow-wrap: anywhere }
  input { box-sizing: border-box; width: 100%; font: inherit }
</style>
<main role="log"></main>
<form><input aria-label="Message" autocomplete="off" maxlength="300" disabled></form>
<script type="module">
  const [log, input] = document.querySelectorAll('main, input');
  const show = (text) => log.appendChild(Object.assign(document.createElement('div'), { textContent: text })).scrollIntoView();
  const socket = new WebSocket(new URL('chat', location).href.replace('http', 'ws'));
  socket.onopen = () => { input.disabled = false; input.focus(); };
  socket.onmessage = ({ data }) => show(data);
  socket.onclose = () => { input.disabled = true; show('* disconnected: reload to join again'); };
  input.form.onsubmit = (event) => {
    event.preventDefault();
    socket.send(input.value);
    show(`> ${input.value}`);
    input.value = '';
  };
</script>
)";

Task<> pass_to_room(net::WebSocket& browser, net::TcpStream& room) {
  while (const auto message = co_await browser.receive()) {
    const std::string line = message->data() + "\n";
    co_await room.write(line);
  }
}

Task<> pass_to_browser(net::TcpStream& room, net::WebSocket& browser) {
  net::BufferedReader reader(room, std::size_t{1} << 20);
  while (const auto line = co_await reader.read_line()) {
    std::string text;  // a terminal may have sent something else than UTF-8
    append_printable(text, *line, std::string::npos);
    co_await browser.send(text);
  }
}

}  // namespace

Task<> serve_chat_page(net::TcpListener listener, net::Address room) {
  net::HttpServer server;
  server.get("/", [](net::HttpRequest&) {
    return net::HttpResponse(kChatPage).set_header("Content-Type", "text/html; charset=utf-8");
  });
  server.websocket("/chat", [room](net::HttpRequest&, net::WebSocket& browser) -> Task<> {
    net::TcpStream stream = co_await net::TcpStream::connect(room);
    co_await when_any(pass_to_room(browser, stream), pass_to_browser(stream, browser));
  });
  co_await server.serve(listener);
}

}  // namespace coracle
