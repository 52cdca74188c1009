// A budget for the memory that clients make a server use, over all its connections. Mechanism of
// all protocols. A server has three: for requests that it reads, for responses that it writes, and
// for requests that its handlers hold. Nobody waits for the third, because a handler may itself be
// waiting for another request.
//
// - Beyond the budget, large messages wait, and clients that hold memory but make no progress lose
//   their connection. There is always room for one message of any size.
// - A message that exists already cannot wait. It is refused beyond eight times the budget.
// - Large messages do not hold up smaller ones. Up to 64 KiB are not counted, and others may use
//   another quarter of the budget, in which each connection counts as no larger than they are.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <coracle/net/stream.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

namespace held_detail {

// The sending side of one of many streams on a connection.
class Output {
 public:
  // Returns    a count that grows as the client reads; nothing if no bytes wait for it.
  [[nodiscard]] virtual std::optional<std::uint32_t> bytes_read() = 0;
  virtual void stop_sending() = 0;

 protected:
  ~Output() = default;
};

}  // namespace held_detail

class HeldBytes final : private runtime_detail::TimerNode {
  struct Wish;
  struct Common {  // a message for many connections
    std::size_t bytes = 0;
    std::size_t parts = 0;
  };

 public:
  class Part;
  class Share;

  // A connection may always hold so much.
  static constexpr std::size_t kFreeBytes = std::size_t{64} << 10;

  // `fault` tells the log why a client holds too many: "it does not read its replies". `event` is
  // what the log calls that, and `option` is the name of the budget.
  HeldBytes(std::size_t bytes_max, std::string_view fault, std::string_view event = "rpc_closed",
            std::string_view option = "held_bytes_max");
  ~HeldBytes() = default;

  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  void raise_limit(std::size_t bytes) { bytes_max_ = std::max(bytes, bytes_max_); }

  enum class Use : std::uint8_t {
    request,   // more of the request that is being read
    response,  // a whole response, which is made next
  };

 private:
  [[nodiscard]] bool is_room_scarce() const { return bytes_ > bytes_max_ / 2; }
  [[nodiscard]] bool is_room_lacking() const { return !wishes_.empty() || is_beyond(1); }
  // Returns    what counts against a request of `share`.
  [[nodiscard]] std::size_t bytes_beside(const Share& share) const;
  // Returns    whether all but the largest message have more than this multiple of the budget.
  [[nodiscard]] bool is_beyond(std::size_t times) const;
  [[nodiscard]] bool fits_among_equals(const Share& share, std::size_t size) const;
  [[nodiscard]] bool admits(const Share& share, std::size_t bytes, Use use) const;
  void forget_all();
  void set_bytes(std::size_t bytes);
  void grant_wishes();
  // Looks at the holders regularly, as long as room is scarce.
  void watch();
  void expired() override;

  std::size_t bytes_max_;
  const std::string fault_;
  const std::string event_;
  const std::string option_;
  std::size_t bytes_ = 0;
  std::list<Share*> holders_;
  std::map<const void*, Common> common_;
  std::list<Wish*> wishes_;  // the oldest first
  // Requests wait when they are half read, so one of them may always go on.
  const Share* exceeds_ = nullptr;
  LogThrottle broken_;
};

// The bytes of one connection, or of one stream of HTTP/2.
class HeldBytes::Share {
 public:
  // Breaking a connection ends only its writes; then `give_up` is called to do the rest.
  //   Borrows    `all` and `stream` as long as it exists.
  Share(HeldBytes& all, Stream& stream, std::function<void()> give_up = {})
      : all_(all), stream_(stream), give_up_(std::move(give_up)) {}
  Share(const Share&) = delete;
  Share& operator=(const Share&) = delete;
  ~Share() {
    if (holds_much()) update(0, 0);
  }

  [[nodiscard]] bool has_room(std::size_t bytes, Use use) const {
    return all_.admits(*this, bytes, use);
  }
  // Counts `bytes` more, if there is room now.
  //   Returns    whether there was.
  [[nodiscard]] bool try_take(std::size_t bytes, Use use);
  // Waits until there is room for `bytes` more, and counts them.
  //   Canceled   throws, and counts nothing.
  [[nodiscard]] Task<> take(std::size_t bytes, Use use = Use::request);
  // The same for a response.
  [[nodiscard]] Task<Part> reserve(std::size_t bytes);

  // Returns    whether a message of this size must be refused, and reports that. `common` is as
  //            in Part.
  [[nodiscard]] bool refuses(std::size_t bytes, const void* common = nullptr) const {
    return bytes > kFreeBytes && refuses_large(bytes, common);
  }
  // Counts a message that exists already, unless refuses().
  [[nodiscard]] bool add(std::size_t bytes) {
    if (refuses(bytes)) return false;
    hold(bytes_ + bytes);
    return true;
  }
  void remove(std::size_t bytes) { hold(bytes_ - std::min(bytes, bytes_)); }
  // Sets how many bytes it holds now, apart from common messages.
  void hold(std::size_t bytes) {
    if (bytes > kFreeBytes || counted_ > 0) return update(bytes, common_);
    bytes_ = bytes;
  }

  // Whether the server waits for the rest of a request. Only then, and while something is unsent,
  // is a lack of progress the client's fault.
  void set_receiving(bool is_receiving) { is_receiving_ = is_receiving; }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool holds_much() const { return counted_ + common_ > 0; }
  // For one of many streams: only `received` counts as its progress, and only `give_up` ends it.
  void share_connection(const std::uint32_t& received) { received_ = &received; }
  // The same for what it sends.
  void share_connection(held_detail::Output& output) { output_ = &output; }
  // From now on this connection neither counts, nor waits, nor is refused or broken.
  void exempt();
  // Returns    whether more than half of bytes_max() is in use.
  [[nodiscard]] bool is_room_scarce() const { return all_.is_room_scarce(); }
  [[nodiscard]] bool is_broken() const { return is_broken_; }
  // Returns    whether somebody could use what it holds.
  [[nodiscard]] bool is_room_lacking() const { return all_.is_room_lacking(); }
  // Returns    whether a request should ask for all its room at once. Whoever waits in the middle
  //            of one keeps others from ending theirs; but slow clients should not keep room that
  //            they do not use yet.
  [[nodiscard]] bool is_crowded() const {
    return !all_.wishes_.empty() || all_.bytes_beside(*this) > all_.bytes_max_ / 2;
  }

 private:
  friend class HeldBytes;

  [[nodiscard]] bool refuses_large(std::size_t bytes, const void* common) const;
  // Changes what it holds, and lets others have what has become free.
  void update(std::size_t bytes, std::size_t common);
  void count(std::size_t bytes, std::size_t common);
  // Returns    a count of what the client has sent or read; nothing if the server awaits neither.
  [[nodiscard]] std::optional<std::uint32_t> awaited_traffic();
  void note_progress();
  void break_connection();

  HeldBytes& all_;
  Stream& stream_;
  const std::function<void()> give_up_;
  std::size_t bytes_ = 0;
  std::size_t counted_ = 0;  // the same, or 0 if they are free
  std::size_t common_ = 0;
  std::size_t largest_ = 0;  // that it has added at once, and may still hold
  const std::uint32_t* received_ = nullptr;
  held_detail::Output* output_ = nullptr;
  TimePoint progressed_at_ = kNever;  // not awaited at the last look
  std::uint32_t traffic_ = 0;         // of the stream, at that time
  bool is_receiving_ = false;
  bool is_broken_ = false;
  bool is_exempt_ = false;
  std::list<Share*>::iterator place_;  // in `holders_`, while it holds_much()
};

// Counts one message in a Share, as long as it exists.
class HeldBytes::Part {
 public:
  Part() = default;
  // `common` is the address of a message that many connections send: it counts once for all.
  //   Borrows    `share` for its lifetime.
  Part(Share& share, std::size_t bytes, const void* common = nullptr)
      : share_(&share), bytes_(bytes), common_(common) {
    common == nullptr ? share.hold(share.bytes() + bytes) : join();
  }
  Part(Part&& other) noexcept { *this = std::move(other); }
  Part& operator=(Part&& other) noexcept {
    release();
    share_ = std::exchange(other.share_, nullptr);
    bytes_ = other.bytes_;
    common_ = other.common_;
    return *this;
  }
  ~Part() { release(); }

  [[nodiscard]] std::size_t bytes() const { return share_ == nullptr ? 0 : bytes_; }
  void release() {
    if (share_ != nullptr) leave();
  }

 private:
  friend class Share;

  void join();
  void leave();

  Share* share_ = nullptr;
  std::size_t bytes_ = 0;
  const void* common_ = nullptr;
};

namespace held_detail {

// Ends a reservation. A small message, such as a prefix or a heartbeat, takes only its own size.
//   Returns    room for `bytes`; none if the reservation was too small to have waited for any.
[[nodiscard]] inline HeldBytes::Part use_up(HeldBytes::Part& reservation, HeldBytes::Share& share,
                                            std::size_t bytes) {
  const HeldBytes::Part reserved = std::move(reservation);
  if (reserved.bytes() <= HeldBytes::kFreeBytes) return {};
  if (bytes <= HeldBytes::kFreeBytes) reservation = {share, reserved.bytes() - bytes};
  return {share, bytes};
}

}  // namespace held_detail

// A connection's shares of the three budgets.
struct HeldShares {
  HeldBytes::Share receiving;
  HeldBytes::Share sending;
  HeldBytes::Share handling;
};

}  // namespace coracle::net
