// Limits the memory that clients make a server use, over all its connections. Mechanism of RPC and
// HTTP.
//
// At the limit, connections wait before they read a large request, or have a response made that is
// expected to be large. Four rules keep that from stopping the server:
// - There is always room for one: the first that waits may exceed the limit, and does not count
//   against the others.
// - Large messages do not hold up smaller ones. Up to 64 KiB are not counted, and others may use
//   another quarter of the limit, in which each connection counts as no larger than they are.
// - The size of a response is only a guess. So each second one more may begin, up to four times
//   the limit; if it turns out small, the next follows at once.
// - While memory is lacking, clients that hold some and make no progress lose their connection.
//
// In HTTP/2, each stream has a Share. A connection that holds half of the limit waits before it
// begins further messages of that size, and leaves the rest to others.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <string_view>

#include <coracle/net/stream.h>
#include <coracle/runtime/core/timer_heap.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

class HeldBytes final : private TimerNode {
  struct Wish;

 public:
  // A connection may always hold so much.
  static constexpr std::size_t kFreeBytes = std::size_t{64} << 10;

  // `fault` tells the log why a client holds too many: "it does not read its replies". `event` is
  // what the log calls it.
  HeldBytes(std::size_t bytes_max, std::string_view fault, std::string_view event = "rpc_closed")
      : bytes_max_(bytes_max), fault_(fault), event_(event) {}
  ~HeldBytes() = default;

  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  void raise_limit(std::size_t bytes) { bytes_max_ = bytes > bytes_max_ ? bytes : bytes_max_; }

  enum class Use : std::uint8_t {
    request,  // that is being read
    guess,    // a response that is yet to be made
  };

  // How large the next response of a route or a method may be, judged by the last ones.
  class Estimate {
   public:
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    void learn(std::size_t bytes) { bytes_ = std::max(bytes, bytes_ / 4); }

   private:
    std::size_t bytes_ = 0;
  };

  // The bytes of one connection.
  class Share {
   public:
    // Breaking a connection ends only its writes; then `give_up` is called to do the rest.
    //   Borrows    `all` and `stream` as long as it exists.
    Share(HeldBytes& all, Stream& stream, std::function<void()> give_up = {});
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share();

    // Counts `bytes` more, if there is room now.
    //   Returns    whether there was.
    [[nodiscard]] bool try_take(std::size_t bytes, Use use);
    // Waits until there is room for `bytes` more of a request, and counts them.
    //   Canceled   throws, and counts nothing.
    [[nodiscard]] Task<> take(std::size_t bytes);
    // The same for a response that is yet to be made. Follows the estimate while it waits.
    //   Returns    how many bytes it has counted.
    [[nodiscard]] Task<std::size_t> take_guess(const Estimate& estimate);
    // Undoes a guess. After five seconds that happens by itself: a long poll
    // needs no memory while it waits.
    void end_guess(std::size_t bytes) { update(bytes_, guessed_ - std::min(bytes, guessed_)); }

    // Counts a response that exists already, even beyond the limit: many handlers that run at once
    // may all turn out to have a large one.
    //   Returns    false, without counting it, beyond eight times the limit.
    [[nodiscard]] bool add(std::size_t bytes);
    void remove(std::size_t bytes) { hold(bytes_ - std::min(bytes, bytes_)); }
    // Sets how many bytes it holds now, apart from guesses.
    void hold(std::size_t bytes) {
      if (bytes > kFreeBytes || counted_ > 0 || guessed_ > 0) return update(bytes, guessed_);
      bytes_ = is_exempt_ ? 0 : bytes;
    }

    // Whether the server waits for the rest of a request. Only then, and while something is unsent,
    // is a lack of progress the client's fault.
    void set_receiving(bool is_receiving) { is_receiving_ = is_receiving; }

    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    // For one of many streams: only `received` counts as its progress, and only `give_up` ends it.
    void share_connection(const std::uint32_t& received) { received_ = &received; }
    // From now on this connection neither counts, nor waits, nor is broken.
    void exempt();
    // Returns    whether more than half of bytes_max() is in use.
    [[nodiscard]] bool is_room_scarce() const { return all_.is_room_scarce(); }
    [[nodiscard]] bool is_broken() const { return is_broken_; }
    // Returns    whether somebody could use what it holds.
    [[nodiscard]] bool is_room_lacking() const { return all_.is_room_lacking(&stream_); }
    // Returns    whether a request should ask for all its room at once. Whoever waits in the middle
    //            of one keeps others from ending theirs; but slow clients should not keep room that
    //            they do not use yet.
    [[nodiscard]] bool is_crowded() const {
      return !all_.wishes_.empty() || all_.bytes_beside(*this) > all_.bytes_max_ / 2;
    }

   private:
    friend class HeldBytes;

    [[nodiscard]] Task<> wait_for(Wish& wish);
    // Changes what it holds, and lets others have what has become free.
    void update(std::size_t bytes, std::size_t guessed);
    void count(std::size_t bytes, std::size_t guessed);
    void count_more(std::size_t bytes, Use use);
    void note_progress();
    void break_connection();

    HeldBytes& all_;
    Stream& stream_;
    const std::function<void()> give_up_;
    std::size_t bytes_ = 0;
    std::size_t guessed_ = 0;
    const std::uint32_t* received_ = nullptr;
    std::size_t counted_ = 0;  // both, or 0 if they are free
    TimePoint guessed_at_{};
    TimePoint progressed_at_ = kNever;  // not looked at yet
    std::uint32_t traffic_ = 0;         // of the stream, at that time
    bool is_receiving_ = false;
    bool is_broken_ = false;
    bool is_exempt_ = false;
    std::list<Share*>::iterator place_;  // in `holders_`, while it has more than kFreeBytes
  };

 private:
  [[nodiscard]] bool is_room_scarce() const { return bytes_ > bytes_max_ / 2; }
  // Returns    what counts against `share`.
  [[nodiscard]] std::size_t bytes_beside(const Share& share) const {
    return exceeds_ == nullptr || exceeds_ == &share ? bytes_ : bytes_ - exceeds_->counted_;
  }
  // Returns    whether all but the largest holder have more than this multiple of the limit.
  [[nodiscard]] bool is_beyond(std::size_t times) const;
  [[nodiscard]] bool admits(const Share& share, std::size_t bytes, Use use) const;
  [[nodiscard]] bool has_its_half(const Share& share, std::size_t bytes) const;
  // Whoever waits only for its own connection counts only for `connection`.
  [[nodiscard]] bool is_room_lacking(const Stream* connection) const;
  void grant_wishes();
  std::list<Wish*>::iterator grant(std::list<Wish*>::iterator wish, bool exceeds);
  // Looks at the holders regularly, as long as room is scarce.
  void watch();
  void expired() override;

  std::size_t bytes_max_;
  const std::string fault_;
  const std::string event_;
  std::size_t bytes_ = 0;
  std::list<Share*> holders_;
  std::list<Wish*> wishes_;         // the oldest first
  const Share* exceeds_ = nullptr;  // the one for which there is always room
  TimePoint exceeds_since_{};
  LogThrottle broken_;
};

}  // namespace coracle::net
