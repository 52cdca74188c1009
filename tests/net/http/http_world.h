// An HTTP server and a client on two simulated hosts.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/http.h>
#include "tests/net/sim/hosts.h"

namespace coracle::net {

// What a raw client saw.
struct HttpAnswer {
  std::string text;      // all that came
  std::error_code code;  // of the error that ended it, such as a reset
  Duration ended{};      // when the connection ended
};

// Sends the parts one after the other, with a pause before each but the first, and reads until the
// end of the connection.
inline Task<> send_parts(Address server, std::vector<std::string> parts, Duration pause,
                         HttpAnswer& answer) {
  TcpStream stream = co_await TcpStream::connect(server);
  Reader reader;
  co_await task_group([&](TaskGroup& group) -> Task<> {
    group.spawn("read", &Reader::read_from, &reader, std::ref(stream));
    try {
      for (std::size_t i = 0; i < parts.size(); ++i) {
        if (i > 0) co_await sleep_for(pause);
        co_await stream.write(parts[i]);
      }
    } catch (const Error&) {  // the server has closed the connection
    }
  });
  answer.text = reader.text;
  answer.code = reader.code;
  answer.ended = reader.last;
}

struct HttpWorld : TwoHosts {
  // `prepare` registers the pages.
  explicit HttpWorld(std::function<void(HttpServer&)> prepare, HttpServerOptions options = {},
                     ServeOptions serve_options = {}) {
    b.options().log_sink = [this](std::string_view line) { logged.append(line).append("\n"); };
    b.start([this, prepare = std::move(prepare), options, serve_options]() -> Task<> {
      HttpServer server(options);
      prepare(server);
      TcpListener listener = TcpListener::listen(at_b);
      co_await server.serve(listener, serve_options);
    });
  }

  // Sends a request in parts, and returns what comes until the server closes the connection.
  HttpAnswer send(std::vector<std::string> parts, Duration pause = 1ms) {
    HttpAnswer answer;
    a.start(send_parts, at_b, std::move(parts), pause, std::ref(answer));
    EXPECT_TRUE(world.run_until([this] { return !a.running(); }, 24h));
    expect_no_failure(a);
    EXPECT_TRUE(b.running()) << "nothing from the network may end the server";
    return answer;
  }
  std::string ask(std::string request) {
    return send(std::vector<std::string>{std::move(request)}).text;
  }
  // Runs a program with an HttpClient on host a.
  void run_client(std::function<Task<>(HttpClient&)> program, HttpClientOptions options = {}) {
    a.start([program = std::move(program), options]() -> Task<> {
      HttpClient client(options);
      co_await program(client);
    });
    EXPECT_TRUE(world.run_until([this] { return !a.running(); }, 24h));
    expect_no_failure(a);
  }
  [[nodiscard]] std::string url(std::string_view path) const {
    return "http://" + at_b.to_string() + std::string(path);
  }
  [[nodiscard]] bool has_logged(std::string_view text) const {
    return logged.find(text) != std::string::npos;
  }

  std::string logged;
};

// A GET request after which the connection is closed.
inline std::string get(std::string_view target, std::string_view headers = {}) {
  return std::string("GET ")
      .append(target)
      .append(" HTTP/1.1\r\nHost: b\r\nConnection: close\r\n")
      .append(headers)
      .append("\r\n");
}

// The same with another method.
inline std::string request_with(std::string_view method, std::string_view target,
                                std::string_view headers = {}) {
  return get(target, headers).replace(0, 3, method);
}

inline int status_of(std::string_view response) {
  return response.starts_with("HTTP/1.1 ") ? std::stoi(std::string(response.substr(9, 3))) : 0;
}

inline std::string body_of(std::string_view response) {
  const std::size_t end = response.find("\r\n\r\n");
  return end == response.npos ? std::string() : std::string(response.substr(end + 4));
}

inline std::string header_of(const std::string& response, const std::string& name) {
  const std::size_t begin = response.find("\r\n" + name + ": ");
  if (begin == response.npos) return "";
  const std::size_t value = begin + name.size() + 4;
  return response.substr(value, response.find('\r', value) - value);
}

inline int count_of(std::string_view text, std::string_view part) {
  int count = 0;
  for (std::size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
  return count;
}

}  // namespace coracle::net
