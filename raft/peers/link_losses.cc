#include <coracle/raft/peers/link_losses.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace coracle::raft {
namespace {

constexpr std::uint32_t kSegmentsPerSample = 200;
constexpr Duration kShortestSample = std::chrono::seconds(5);

}  // namespace

void LinkLosses::add(ServerId from, const LinkCount& count, TimePoint now) {
  const Direction next{.first = count, .began = now};
  Direction& known = directions_.try_emplace({from, count.peer}, next).first->second;
  const bool is_new_connection = count.sent < known.first.sent || count.resent < known.first.resent;
  if (!is_new_connection) {
    const std::uint32_t sent = count.sent - known.first.sent;
    if (sent < kSegmentsPerSample || now - known.began < kShortestSample) return;
    const double share =
        std::min(static_cast<double>(count.resent - known.first.resent) / sent, 1.0);
    known.loss = {.latest = share, .lasting = std::min(share, known.loss.value_or(Loss()).latest)};
  }
  known.first = count;
  known.began = now;
}

void LinkLosses::keep_only(ServerId server) {
  std::erase_if(directions_, [server](const auto& each) {
    return each.first.first != server && each.first.second != server;
  });
}

std::optional<LinkLosses::Loss> LinkLosses::of(ServerId from, ServerId to) const {
  const auto found = directions_.find({from, to});
  return found == directions_.end() ? std::nullopt : found->second.loss;
}

}  // namespace coracle::raft
