// Clients for the servers of this benchmark. They check each byte, and use no code of Coracle.
//
//   websocket_load PORT echo|broadcast text|unicode|binary BYTES CONNECTIONS
//
// Prints `ready`. For each number on standard input, it then runs for so many milliseconds, and
// prints how many messages it has received.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

void demand(bool holds, const char* what) {
  if (holds) return;
  std::cerr << "websocket_load: " << what << "\n";
  std::exit(1);
}

void send_all(int socket, const std::string& bytes) {
  demand(send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes),
         "cannot send");
}

int open_websocket(int port, const std::string& path) {
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  const sockaddr_in server{
      AF_INET, htons(static_cast<std::uint16_t>(port)), {htonl(INADDR_LOOPBACK)}, {}};
  const int on = 1;
  const timeval patience{60, 0};
  setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
  demand(connect(client, reinterpret_cast<const sockaddr*>(&server), sizeof(server)) == 0,
         "cannot connect");
  // As long as the handshake of a browser.
  send_all(client, "GET /" + path +
                       " HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: "
                       "Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                       "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nUser-Agent: " +
                       std::string(350, 'x') + "\r\n\r\n");
  std::string head;
  for (char part[512]; !head.ends_with("\r\n\r\n");) {
    const ssize_t bytes = recv(client, part, sizeof(part), 0);
    demand(bytes > 0, "no handshake");
    head.append(part, static_cast<std::size_t>(bytes));
  }
  demand(head.starts_with("HTTP/1.1 101"), "refused");
  return client;
}

// It does not sleep: a server would pay for waking it, and the more, the faster it reads.
std::vector<int> readable_of(int poller) {
  epoll_event events[64];
  std::vector<int> ready;
  const int count = epoll_wait(poller, events, 64, 0);
  for (int each = 0; each < count; ++each) ready.push_back(+events[each].data.fd);
  return ready;
}

// Servers ping those who only listen.
//   Returns    whether the next frame was a ping.
bool answer_ping(int client) {
  char frame[2 + 127];
  if (recv(client, frame, 2, MSG_PEEK | MSG_WAITALL) != 2 || frame[0] != '\x89') return false;
  const auto size = static_cast<std::size_t>(frame[1] & 127);
  demand(recv(client, frame, 2 + size, MSG_WAITALL) > 0, "no ping");
  std::string pong{'\x8a', static_cast<char>(128 + size), 0, 0, 0, 0};
  send_all(client, pong.append(frame + 2, size));
  return true;
}

std::string frame_of(const std::string& kind, std::size_t size, const std::string& mask) {
  const std::string words = kind == "unicode" ? "Grüße, 世界 😀 " : R"({"id":17,"name":"job"},)";
  std::string payload;
  while (payload.size() + words.size() <= size) payload += words;
  payload.resize(size, ' ');
  for (std::size_t at = 0; at < size && !mask.empty(); ++at) payload[at] ^= mask[at % 4];
  std::string head{kind == "binary" ? '\x82' : '\x81',
                   static_cast<char>((mask.empty() ? 0 : 128) + (size < 126 ? size : 126))};
  if (size >= 126) head += {static_cast<char>(size >> 8), static_cast<char>(size)};
  return head + mask + payload;
}

}  // namespace

int main(int count, char** given) {
  demand(count == 6,
         "usage: websocket_load PORT echo|broadcast text|unicode|binary BYTES CONNECTIONS");
  const bool is_echo = given[2] == std::string("echo");
  const std::string message = frame_of(given[3], std::stoul(given[4]), "\x37\xfa\x21\x3d");
  const std::string expected = frame_of(given[3], std::stoul(given[4]), "");
  std::vector<int> clients(std::stoul(given[5]));
  for (int& client : clients) client = open_websocket(std::stoi(given[1]), given[2]);
  const int poller = epoll_create1(0);
  for (const int client : clients) {
    epoll_event wanted{EPOLLIN, {.fd = client}};
    epoll_ctl(poller, EPOLL_CTL_ADD, client, &wanted);
  }
  std::cout << "ready" << std::endl;
  std::string answer = expected;
  for (int ms = 0; std::cin >> ms;) {
    const auto end = Clock::now() + std::chrono::milliseconds(ms);
    std::size_t received = 0;
    for (std::size_t at = 0; at < (is_echo ? clients.size() : 1); ++at)
      send_all(clients[at], message);
    for (std::size_t due = clients.size(); received < due;) {
      for (const int client : readable_of(poller)) {
        if (!is_echo && answer_ping(client)) continue;
        demand(recv(client, answer.data(), answer.size(), MSG_WAITALL) == std::ssize(answer) &&
                   answer == expected,
               "wrong answer");
        ++received;
        if (Clock::now() >= end || (!is_echo && received < due)) continue;
        send_all(client, message);
        due += is_echo ? 1 : clients.size();
      }
      demand(Clock::now() < end + std::chrono::minutes(1), "no answer");
    }
    std::cout << received << std::endl;
  }
}
