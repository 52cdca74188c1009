// seeds FOLDER: writes valid inputs of each format into FOLDER/HARNESS, for the fuzzers to start
// from. They use the encoders of servers and clients, so they follow every change.
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <coracle/net/rpc/rpc_message.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/replicated_map.h>
#include "tests/net/http/hostile_requests.h"
#include "tests/raft/transport/encoded.h"

namespace {

using namespace coracle;
using namespace coracle::raft;
using Bytes = std::vector<std::byte>;

// The inputs of one harness.
class Seeds {
 public:
  Seeds(const std::filesystem::path& folder, std::string_view harness) : folder_(folder / harness) {
    std::filesystem::create_directories(folder_);
  }
  // `before` is the part of the input that the harness removes first.
  void add(std::span<const std::byte> input, std::string_view before = {}) {
    std::ofstream file(folder_ / ("seed-" + std::to_string(++count_)), std::ios::binary);
    file << before << std::string_view(reinterpret_cast<const char*>(input.data()), input.size());
  }
  void add(std::string_view input) { add(std::as_bytes(std::span(input))); }

 private:
  std::filesystem::path folder_;
  int count_ = 0;
};

template <class Message>
Message example() {
  Message message;
  constexpr std::uint64_t kDrawn = std::uint64_t{1} << 63U;  // random numbers may have all 64 bits
  message.header.cluster = kDrawn;
  message.header.from = 1;
  message.header.to = 2;
  message.header.incarnation = {.directory = kDrawn, .start = 1};
  message.header.request = 1;
  if constexpr (requires { message.term; }) message.term = 3;
  if constexpr (requires { message.entries; }) {
    message.previous = {.term = 1, .index = 1};
    for (const EntryKind kind : {EntryKind::no_op, EntryKind::command}) {
      message.entries.push_back({.term = 2, .kind = kind, .log_time = 1, .data = SharedBytes("x")});
    }
  }
  return message;
}

void add_messages(Seeds seeds) {
  char which = 0;
  const auto add = [&]<class Message>(const Message&) {
    seeds.add(encoded(example<Message>()), std::string(1, which++));
  };
  std::apply([&](const auto&... each) { (add(each), ...); }, EveryMessage());
}

void add_map(Seeds seeds) {
  using Kind = MapCommand::Kind;
  for (const Kind kind : {Kind::get, Kind::append, Kind::compare_and_set, Kind::remove}) {
    const MapCommand command{.kind = kind, .key = "key", .value = "value", .expected = "old"};
    seeds.add(encode(command).view());
  }
  const MapCommand put{.kind = Kind::put, .key = "key", .value = "value"};
  seeds.add(encode(SessionCommand{.session = 1, .sequence = 2}, encode(put)).view());
  seeds.add(encode(MapResult{.done = true, .found = "old"}).view());
  seeds.add(encode(OpenSession{.idle_max = Duration(1)}).view());
  seeds.add(encode(CloseSession{.session = 1}).view());
}

void add_stream(Seeds seeds) {
  constexpr std::string_view kPieces = "\x01\x05\x11\x60";
  Bytes stream;
  net::Packer out(stream);
  net::begin_request(out, 1, "texts", 3);
  out.string("a");
  out.nil();
  out.array(2);
  out.integer(std::uint64_t{1});
  out.string("b");
  net::pack_notification(out, "numbers", -5, 1.5, true);
  net::begin_result(out, 2);
  out.map(1);
  out.string("key");
  out.bytes(Bytes(3));
  seeds.add(stream, kPieces);
}

void add_http(Seeds seeds) {
  constexpr std::string_view kPieces("\x00\x05\x11\x60", 4);
  constexpr std::string_view kPiecesOfResponse = "\x01\x05\x11\x60";
  for (const net::HostileRequest& request : net::kHostileRequests) {
    seeds.add(std::as_bytes(std::span(request.bytes)), kPieces);
  }
  const std::string_view responses =
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;a=b\r\nok\r\n0\r\nA: b\r\n\r\n"
      "HTTP/1.0 304 Not Modified\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\n\r\n"
      "HTTP/1.1 200 OK\r\n\r\nuntil the end";
  seeds.add(std::as_bytes(std::span(responses)), kPiecesOfResponse);
}

// Choices of disk_fuzz.cc: the number of records in hard_state, then in each segment. A choice of 0
// is what a server would have written.
void add_disk(Seeds seeds) {
  constexpr std::size_t kBeforeRecords = 33;
  constexpr std::size_t kOfEachRecord = 9;
  Bytes choices(kBeforeRecords);
  for (const std::size_t records : {10, 5}) {
    choices.push_back(std::byte(records));
    choices.resize(choices.size() + records * kOfEachRecord + 5);
  }
  seeds.add(choices);
}

void add_web(Seeds seeds) {
  for (const std::string_view input :
       {"0b=1; a=\"%41\"", "1gzip;q=0.5, *", "2multipart/form-data; boundary=\"b\"", "3../x/./y?z#",
        "4https://a:443",
        "7permessage-deflate; client_max_window_bits=9; server_no_context_takeover",
        "0--b\r\nContent-Disposition: form-data; name=\"a%22\"; filename=\"x\"; "
        "filename*=utf-8''y\r\nContent-Type: t\r\n\r\nv\r\n--b--"}) {
    seeds.add(input);
  }
}

void add_addresses(Seeds seeds) {
  for (const std::string_view address :
       {"127.0.0.1:80", "[::1]:7101", "[fe80::1%2]:7101", "[::ffff:1.2.3.4]:0"}) {
    seeds.add(address);
  }
}

}  // namespace

int main(int /*count*/, char** arguments) {
  const std::filesystem::path folder(arguments[1]);
  add_messages({folder, "messages"});
  add_map({folder, "map"});
  add_stream({folder, "stream"});
  add_http({folder, "http"});
  add_addresses({folder, "addresses"});
  add_web({folder, "web"});
  add_disk({folder, "disk"});
}
