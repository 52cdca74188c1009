// `GET /events`, as server-sent events or over a WebSocket. An event is encoded once for all
// streams of a kind, and a stream holds little more than its position.
#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include <coracle/net/http/http_exchange.h>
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

  // The first stream that asks for an event encodes it. It does not wait for memory, or slow
  // streams would hold up all others.
  Task<std::shared_ptr<const Message>> message_for(WatchEvent event, HeldBytes::Share& memory) {
    const std::shared_ptr<Slot> slot = slot_for(event.position);
    if (!slot->message) co_await fill(slot, event, memory);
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

std::string as_event_data(const std::string& /*id*/, const std::string& fields) {
  return "{" + fields + "}";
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

// A slow stream would keep the events of its batch after the history has dropped them.
void shorten_batch(WatchBatch& batch) {
  std::size_t bytes = 0;
  for (std::size_t count = 0; count < batch.events.size(); ++count) {
    const WatchEvent& event = batch.events[count];
    bytes += sizeof(event) + event.key.size() + event.data.size();
    if (count == 0 || bytes <= HeldBytes::kFreeBytes) continue;
    batch.events.resize(count);
    batch.events.shrink_to_fit();
    batch.position = batch.events.back().position;
  }
}

// Calls `send(id, message)` for each event, and with nullptr for only the position.
//   Throws     WatchExpired; NotLeader; HttpError.
template <class Message>
Task<> follow_events(EncodedEvents<Message>& encoded, Node& node, net::HttpRequest& request,
                     WatchPosition position,
                     const std::function<Task<>(std::string id, const Message* message)>& send) {
  const std::string prefix = request.query("prefix").value_or("");
  HeldBytes::Share& memory = net::HttpExchange::of(request).memory().sending;
  const std::optional<Duration> heartbeat = heartbeat_asked_in(request);
  for (bool has_begun = false;; has_begun = true) {
    const Duration wait = has_begun ? heartbeat.value_or(std::chrono::seconds(1)) : Duration();
    WatchBatch batch = co_await node.watch(position, prefix, wait);
    shorten_batch(batch);
    for (WatchEvent& event : batch.events) {
      std::string id = event.position.to_string();
      const auto message = co_await encoded.message_for(std::move(event), memory);
      co_await send(std::move(id), message.get());
    }
    const bool has_moved = std::exchange(position, batch.position) != batch.position;
    if (batch.events.empty() && (has_moved || heartbeat || !has_begun))
      co_await send(position.to_string(), nullptr);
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
  const std::function send = [&](std::string id, const std::string* data) -> Task<> {
    if (data == nullptr) co_return co_await stream.send_event("{}", "position", id);
    if (exchange.memory().sending.refuses(data->size(), data))
      exchange.throw_overloaded("the server has no memory for the event");
    HeldBytes::Part room;
    if (data->size() > HeldBytes::kFreeBytes)
      room = HeldBytes::Part(exchange.memory().sending, data->size(), data);
    co_await stream.send_event(*data, {}, id);
  };
  try {
    exchange.demand_lasting();
    co_await follow_events(encoded, node, request, position, send);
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
    const std::function send = [&](std::string id, const net::WebSocketBroadcast* event) -> Task<> {
      const net::WebSocketBroadcast message = event != nullptr ? *event : as_message(id, "");
      co_await socket.send(message);
    };
    try {
      co_await when_any(follow_events(encoded, server.node(), request, position, send),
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
  const auto texts = std::make_shared<EncodedEvents<std::string>>(event, as_event_data);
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
