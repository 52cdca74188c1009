#include <coracle/raft/service/sim/event_follower.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>

#include <coracle/net/json.h>
#include <coracle/net/percent_encode.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

std::string_view field_in(std::string_view lines, std::string_view name) {
  while (!lines.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    if (line.starts_with(name)) return line.substr(name.size());
    lines.remove_prefix(std::min(lines.size(), line.size() + 1));
  }
  return {};
}

}  // namespace

net::HttpClientRequest EventFollower::next_request() const {
  const std::string path = "/events?prefix=" + net::percent_encode(prefix_);
  if (id_.empty()) return {"GET", path};
  if (rng().chance(0.5)) return {"GET", path + "&after=" + id_};
  return net::HttpClientRequest("GET", path).set_header("Last-Event-ID", id_);
}

Task<> EventFollower::follow(net::HttpClient& client, net::HttpClientRequest request,
                             std::size_t enough) {
  net::HttpDownload stream = co_await client.open(std::move(request));
  status_ = stream.status();
  if (status_ == 410) {
    id_.clear();
  } else if (status_ != 200 && status_ != 408 && status_ != 503 && !history_.has_own_code()) {
    history_.note(
        fmt::format("the event stream has the status {} after the id {}", status_, quote(id_)));
  }
  if (status_ != 200) co_return;
  if (rng().chance(0.1)) co_await sleep_for(std::chrono::seconds(2));  // a slow reader
  std::array<char, 16384> buffer{};
  std::string text;
  while (const std::size_t count =
             co_await stream.read(std::as_writable_bytes(std::span(buffer)))) {
    text.append(buffer.data(), count);
    for (std::size_t end = text.find("\n\n"); end != text.npos; end = text.find("\n\n")) {
      take(std::string_view(text).substr(0, end));
      if (next_ >= enough) co_return;
      text.erase(0, end + 2);
    }
  }
}

void EventFollower::take(std::string_view lines) {
  const std::string_view id = field_in(lines, "id: ");
  if (id.empty() || !history_.is_open()) return;
  WatchPosition position = WatchPosition::parse(id).value_or(WatchPosition());
  position.cluster = 0;
  const std::vector<WatchEvent>& all = history_.events();
  const auto after = static_cast<std::size_t>(
      std::ranges::upper_bound(all, position, {}, &WatchEvent::position) - all.begin());
  std::size_t before = after;  // the events before this message
  if (field_in(lines, "event: ").empty()) {
    const auto is_it = [&](const WatchEvent& event) {
      return event.position == position && event.key.starts_with(prefix_) &&
             field_in(lines, "data: ") == fmt::format(R"({{"key":{},"value":{}}})",
                                                      net::print_json(event.key),
                                                      to_text(or_nil(event.data), event_.shape()));
    };
    if (after == 0 || !is_it(all[--before]))
      return history_.note("the event stream has sent what was not published there: " +
                           quote(lines));
  }
  if (id_.empty()) next_ = before;
  if (before < next_) return complain("repeats", all[before], id);
  for (; next_ < before; ++next_) {
    if (all[next_].key.starts_with(prefix_)) return complain("lacks", all[next_], id);
  }
  next_ = after;
  id_ = id;
}

void EventFollower::complain(std::string_view what, const WatchEvent& event, std::string_view id) {
  history_.note(fmt::format(
      "the event stream {} the event {} of entry {}: after the id {} comes {}", what,
      quote(event.key), event.position.index + (event.position.offset > 0 ? 1 : 0), id_, id));
}

}  // namespace coracle::raft::service_detail
