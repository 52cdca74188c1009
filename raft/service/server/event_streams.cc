// `GET /events`, as server-sent events or over a WebSocket. An event is encoded once for all
// streams of a kind, and a stream holds little more than its position.
#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include <coracle/net/http/http_exchange.h>
#include <coracle/raft/node/internals.h>
#include <coracle/raft/service/server/access_control.h>
#include <coracle/raft/service/server/interfaces.h>
#include <coracle/raft/service/server/read_options.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

using net::HeldBytes;

// The messages of the events that some stream is sending, and of the latest events.
template <class Message>
class EncodedEvents {
 public:
  // Makes a message of an id and of the fields of a JSON object.
  using Encode = Message (*)(const std::string& id, const std::string& fields);

  EncodedEvents(const Shape& shape, Encode encode) : shape_(shape), encode_(encode) {}

  // Returns    nullptr unless the event is encoded already.
  [[nodiscard]] std::shared_ptr<const Message> find(const WatchPosition& position) const {
    const auto known = slots_.find(position);
    const std::shared_ptr<Slot> slot = known == slots_.end() ? nullptr : known->second.lock();
    return slot && slot->message ? std::shared_ptr<const Message>(slot, &*slot->message) : nullptr;
  }

  // The first stream that asks for an event encodes it. It does not wait for memory, or slow
  // streams would hold up all others.
  Task<std::shared_ptr<const Message>> message_for(const WatchEvent& event,
                                                   HeldBytes::Share& memory) {
    const std::shared_ptr<Slot> slot = slot_for(event.position);
    co_await fill(slot, event, memory);
    co_return std::shared_ptr<const Message>(slot, &*slot->message);
  }

 private:
  struct Slot {
    Mutex filling;
    std::optional<Message> message;
    std::size_t bytes = 0;
  };

  std::shared_ptr<Slot> slot_for(const WatchPosition& position) {
    std::weak_ptr<Slot>& known = slots_[position];
    if (!known.expired()) return known.lock();
    const std::shared_ptr<Slot> slot(new Slot, [this, position](const Slot* unused) {
      slots_.erase(position);
      delete unused;
    });
    known = slot;
    return slot;
  }

  Task<> fill(std::shared_ptr<Slot> slot, const WatchEvent& event, HeldBytes::Share& memory) {
    constexpr std::size_t kLatestBytesMax = std::size_t{4} << 20;
    constexpr std::size_t kSlotBytes = 400;
    const Mutex::Guard turn = co_await slot->filling.lock();
    if (slot->message) co_return;
    const HeldBytes::Part room(memory, event.data.size());
    const std::string value = co_await to_text_aside(or_nil(event.data), shape_);
    const std::string fields =
        R"("key":)" + net::print_json(net::BinaryString(event.key)) + R"(,"value":)" + value;
    slot->message = encode_(event.position.to_string(), fields);
    latest_bytes_ += slot->bytes = kSlotBytes + fields.size();
    for (latest_.push_back(slot); latest_bytes_ > kLatestBytesMax; latest_.pop_front())
      latest_bytes_ -= latest_.front()->bytes;
  }

  const Shape& shape_;
  const Encode encode_;
  std::map<WatchPosition, std::weak_ptr<Slot>> slots_;
  std::deque<std::shared_ptr<Slot>> latest_;
  std::size_t latest_bytes_ = 0;
};

// The JSON has no line break, so it is one line of data.
std::string as_server_sent_event(const std::string& id, const std::string& fields) {
  return "id: " + id + "\ndata: {" + fields + "}\n\n";
}

net::WebSocketBroadcast as_message(const std::string& id, const std::string& fields) {
  return net::WebSocketBroadcast(R"({"id":)" + net::print_json(id) + (fields.empty() ? "" : ",") +
                                 fields + "}");
}

// A browser that connects again repeats the URL, so the header wins.
WatchPosition position_asked_in(const net::HttpRequest& request) {
  for (const auto& [name, value] : request.query_parameters()) {
    if (name != "after" && name != "prefix")
      throw net::HttpError(400,
                           "unknown parameter " + quote(name, 64) + " (there are: after, prefix)");
  }
  std::string text(request.header("Last-Event-ID").value_or(""));
  if (text.empty()) text = request.query("after").value_or("");
  const std::optional<WatchPosition> position = WatchPosition::parse(text);
  if (!position)
    throw net::HttpError(400, quote(text, 64) + " is not the id of an event, or a Watch-Position");
  return *position;
}

// A client can tell a quiet stream from a server that hangs only by heartbeats.
std::optional<Duration> heartbeat_asked_in(const net::HttpRequest& request) {
  constexpr Duration kShortest = std::chrono::milliseconds(50);
  const std::optional<Duration> interval = duration_in_header(request, "Watch-Heartbeat");
  if (!interval) return std::nullopt;
  return std::clamp(*interval, kShortest, client_detail::kLongestPoll);
}

// Joins small events, so that they share a write.
class EventStreamWriter {
 public:
  EventStreamWriter(net::HttpExchange& exchange, net::HttpResponseStream& stream)
      : exchange_(exchange), stream_(stream) {}

  // A large event is not copied: all streams share it.
  Task<> send(const std::string& event) {
    constexpr std::size_t kJoinedBytesMax = std::size_t{16} << 10;
    if (joined_.size() + event.size() > kJoinedBytesMax) co_await flush();
    if (event.size() <= kJoinedBytesMax) {
      joined_ += event;
      co_return;
    }
    HeldBytes::Share& memory = exchange_.memory().sending;
    if (memory.refuses(event.size(), &event))
      exchange_.throw_overloaded("the server has no memory for the event");
    HeldBytes::Part room;
    if (event.size() > HeldBytes::kFreeBytes) room = HeldBytes::Part(memory, event.size(), &event);
    co_await exchange_.write_events(stream_, event);
  }

  Task<> flush() {
    const std::string text = std::exchange(joined_, {});
    if (!text.empty()) co_await exchange_.write_events(stream_, text);
  }

  Task<> send_position(std::string id) { co_await stream_.send_event("{}", "position", id); }

 private:
  net::HttpExchange& exchange_;
  net::HttpResponseStream& stream_;
  std::string joined_;
};

// A WebSocket joins small messages by itself.
struct WebSocketWriter {
  Task<> send(const net::WebSocketBroadcast& event) { return socket.send(event); }
  static Task<> flush() { co_return; }
  Task<> send_position(std::string id) {
    const net::WebSocketBroadcast message = as_message(id, "");
    co_await socket.send(message);
  }

  net::WebSocket& socket;
};

// Batches are small, because a slow stream keeps its batch after the history has dropped it.
//   Throws     WatchExpired; NotLeader; HttpError.
template <class Message, class Writer>
Task<> follow_events(EncodedEvents<Message>& encoded, Node& node, net::HttpRequest& request,
                     WatchPosition position, Writer& writer) {
  const std::string prefix = request.query("prefix").value_or("");
  HeldBytes::Share& memory = net::HttpExchange::of(request).memory().sending;
  const std::optional<Duration> heartbeat = heartbeat_asked_in(request);
  for (bool has_begun = false;; has_begun = true) {
    const Duration wait = has_begun ? heartbeat.value_or(std::chrono::seconds(1)) : Duration();
    WatchBatch batch =
        co_await NodeInternals::of(node).watch(position, prefix, wait, HeldBytes::kFreeBytes);
    for (WatchEvent& event : batch.events) {
      std::shared_ptr<const Message> message = encoded.find(event.position);
      if (message == nullptr) message = co_await encoded.message_for(event, memory);
      static_cast<void>(WatchEvent(std::move(event)));  // a slow stream keeps no copy of it
      co_await writer.send(*message);
    }
    co_await writer.flush();
    const bool has_moved = std::exchange(position, batch.position) != batch.position;
    if (batch.events.empty() && (has_moved || heartbeat || !has_begun))
      co_await writer.send_position(position.to_string());
  }
}

// After any status but 200, a browser would not try again.
Task<> send_unavailable(net::HttpResponseStream& stream) {
  constexpr std::string_view kEvent = "event: unavailable\ndata: {}\n\n";
  stream.set_header("Content-Type", "text/event-stream");
  stream.set_header("Cache-Control", "no-cache");
  stream.set_header("Content-Length", std::to_string(kEvent.size()));
  return stream.write(kEvent);
}

Task<> stream_events(EncodedEvents<std::string>& encoded, Node& node, net::HttpRequest& request,
                     net::HttpResponseStream& stream) {
  net::HttpExchange& exchange = net::HttpExchange::of(request);
  const WatchPosition position = position_asked_in(request);
  EventStreamWriter writer(exchange, stream);
  try {
    exchange.demand_lasting();
    co_await follow_events(encoded, node, request, position, writer);
  } catch (const WatchExpired&) {
    if (!exchange.has_begun_response()) throw;  // else the client connects again, and hears why
  } catch (const net::HttpError& refusal) {
    // An EventSource says so, and gives up for good after any status but 200.
    const bool is_event_source =
        request.header("Accept").value_or("").find("text/event-stream") != std::string_view::npos;
    if (refusal.status() != 503 || !(is_event_source || exchange.has_begun_response())) throw;
  } catch (const NotLeader&) {  // NOLINT(bugprone-empty-catch): below
  }
  if (exchange.has_begun_response()) co_return;
  if (!exchange.may_last()) co_return co_await send_unavailable(stream);
  co_await stream.send_event("{}", "unavailable");
}

Task<> ignore_messages(net::WebSocket& socket) {
  while (co_await socket.receive()) continue;
}

// A page cannot see the status of a handshake, but the code of a close frame.
Task<> send_events_as_messages(EncodedEvents<net::WebSocketBroadcast>& encoded,
                               ServiceServer& server, net::HttpRequest& request,
                               net::HttpResponseStream& stream) {
  constexpr int kTryAgainLater = 1013;
  constexpr int kGone = 4410;
  const WatchPosition position = position_asked_in(request);
  const auto handler = [&](net::WebSocket& socket) -> Task<> {
    WebSocketWriter writer{socket};
    try {
      co_await when_any(follow_events(encoded, server.node(), request, position, writer),
                        ignore_messages(socket));
    } catch (const WatchExpired&) {
      socket.close(kGone, kWatchExpired);
    } catch (const NotLeader&) {
      socket.close(kTryAgainLater, "no_leader");
    }
  };
  co_await stream.accept_websocket(handler, server.websocket_options());
}

}  // namespace

void add_event_streams(const Shape& event, ServiceServer& server) {
  const auto texts = std::make_shared<EncodedEvents<std::string>>(event, as_server_sent_event);
  const auto messages = std::make_shared<EncodedEvents<net::WebSocketBroadcast>>(event, as_message);
  server.api().get("/events", [&server, texts, messages](net::HttpRequest& request,
                                                         net::HttpResponseStream& stream) {
    server.access().check_watch(request.query("prefix").value_or(""));
    if (request.asks_for_websocket())
      return send_events_as_messages(*messages, server, request, stream);
    return stream_events(*texts, server.node(), request, stream);
  });
}

}  // namespace coracle::raft::service_detail
