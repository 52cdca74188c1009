// Limits the memory that clients make a server use, over all its connections. Mechanism of RPC and
// HTTP.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <string>
#include <string_view>

#include <coracle/net/stream.h>
#include <coracle/runtime/log_throttle.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

// When the limit is reached, the connection that holds the most bytes is broken. If the server
// waited instead, one client could block all others. At most ten connections per second are broken,
// because clients that reconnect and fill the memory again would keep the server busy; in between,
// requests for more memory are refused.
class HeldBytes {
 public:
  // `fault` tells the log why a client holds too many: "it does not read its replies". `event` is
  // what the log calls it.
  HeldBytes(std::size_t bytes_max, std::string_view fault, std::string_view event = "rpc_closed")
      : bytes_max_(bytes_max), fault_(fault), event_(event) {}

  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  void raise_limit(std::size_t bytes) { bytes_max_ = bytes > bytes_max_ ? bytes : bytes_max_; }

  // The bytes of one connection.
  class Share {
   public:
    // Breaking a connection ends only its writes; then `give_up` is called to do the rest.
    //   Borrows    `all` and `stream` as long as it exists.
    Share(HeldBytes& all, Stream& stream, std::function<void()> give_up = {});
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share();

    // Counts `bytes` more. There is always room for up to 1 KiB, since an error reply would not be
    // shorter.
    //   Returns    false, without counting them, if there is no room now.
    //   Requires   at most bytes_max().
    [[nodiscard]] bool add(std::size_t bytes);
    // Undoes add().
    void remove(std::size_t bytes);
    // Sets how many bytes it holds now. If there is no room for them, breaks this connection or
    // another one.
    void hold(std::size_t bytes);

    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    // From now on hold() neither counts the bytes of this connection nor breaks it.
    void exempt();
    // Returns    whether more than half of bytes_max() is in use.
    [[nodiscard]] bool is_room_scarce() const { return all_.bytes_ > all_.bytes_max_ / 2; }

   private:
    friend class HeldBytes;

    void break_connection();

    HeldBytes& all_;
    Stream& stream_;
    const std::function<void()> give_up_;
    std::size_t bytes_ = 0;
    bool is_broken_ = false;
    bool is_exempt_ = false;
    std::list<Share*>::iterator place_;
  };

 private:
  // Breaks the connection that holds the most, unless another one was broken just before.
  //   Returns    whether there will be room for `bytes` more.
  bool make_room(std::size_t bytes);

  std::size_t bytes_max_;
  const std::string fault_;
  const std::string event_;
  std::size_t bytes_ = 0;
  std::list<Share*> shares_;
  LogThrottle broken_;
  TimePoint next_break_{};
};

}  // namespace coracle::net
