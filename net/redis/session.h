// What commands mean for the connection that they are sent on. Mechanism of redis.h.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/redis_reply.h>
#include <coracle/runtime/time.h>

namespace coracle::net::redis_detail {

using Words = std::vector<std::string>;

// Returns    whether the word at `index` is one of these, in any letter case.
inline bool has_word(const Words& words, std::size_t index,
                     std::initializer_list<std::string_view> any) {
  const auto upper = [](char c) {
    return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  };
  return index < words.size() && std::ranges::any_of(
                                     any,
                                     [&](std::string_view name) {
                                       return std::ranges::equal(words[index], name, {}, upper);
                                     });
}

// After these, replies no longer match commands one to one, or the server sends messages that
// nobody would get.
inline bool is_unsupported(const Words& words) {
  return has_word(words, 0,
                  {"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE",
                   "SUNSUBSCRIBE", "MONITOR", "SYNC", "PSYNC"}) ||
         (has_word(words, 0, {"CLIENT"}) && has_word(words, 1, {"REPLY", "TRACKING"}));
}

// Returns    how long a healthy server may keep the reply back; nullopt if it does not block.
inline std::optional<Duration> blocking_time_of(const Words& words) {
  const auto time_of = [](const std::string& text, double units_per_second) {
    const double seconds = std::strtod(text.c_str(), nullptr) / units_per_second;
    if (!(seconds > 0 && seconds < 1e9)) return Duration::max();
    return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
  };
  if (words.size() < 2) return std::nullopt;
  if (has_word(words, 0, {"BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BZPOPMIN", "BZPOPMAX"})) {
    return time_of(words.back(), 1);
  }
  if (has_word(words, 0, {"BLMPOP", "BZMPOP"})) return time_of(words[1], 1);
  if (has_word(words, 0, {"WAIT", "WAITAOF"})) return time_of(words.back(), 1000);
  if (!has_word(words, 0, {"XREAD", "XREADGROUP"})) return std::nullopt;
  for (std::size_t i = 1; i + 1 < words.size() && !has_word(words, i, {"STREAMS"}); ++i) {
    if (has_word(words, i, {"BLOCK"})) return time_of(words[i + 1], 1000);
    if (has_word(words, i, {"GROUP"})) i += 2;
  }
  return std::nullopt;
}

// Returns    what the command sets for its connection; empty for most commands.
inline std::string_view setting_of(const Words& words) {
  if (has_word(words, 0, {"SELECT"})) return "database";
  if (has_word(words, 0, {"AUTH"})) return "user";
  if (has_word(words, 0, {"HELLO"}) && words.size() > 1) {
    return has_word(words, 2, {"AUTH"}) || has_word(words, 4, {"AUTH"}) ? "user" : "protocol";
  }
  if (has_word(words, 0, {"READONLY", "READWRITE"})) return "access";
  if (has_word(words, 0, {"CLIENT"}) && has_word(words, 1, {"SETNAME"})) return "name";
  if (has_word(words, 0, {"CLIENT"}) && has_word(words, 1, {"NO-EVICT"})) return "eviction";
  if (has_word(words, 0, {"CLIENT"}) && has_word(words, 1, {"NO-TOUCH"})) return "touching";
  return {};
}

// What a server would forget with the connection.
class Session {
 public:
  // Returns    whether answered() has to see this command.
  static bool is_changed_by(const Words& words) {
    return !setting_of(words).empty() ||
           has_word(words, 0, {"WATCH", "UNWATCH", "MULTI", "EXEC", "DISCARD", "RESET"});
  }

  // Called for each such reply, even if its caller has been canceled. After MULTI, also for the
  // others, without their words.
  void answered(const Words& words, const RedisReply& reply) {
    if (has_word(words, 0, {"EXEC", "DISCARD", "RESET"})) {
      if (!is_queuing_ && reply.raw()->type == REDIS_REPLY_ERROR) return;
      if (reply.raw()->type == REDIS_REPLY_ARRAY) {
        for (std::size_t at = 0; at < std::min(queued_.size(), reply.raw()->elements); ++at) {
          const bool has_failed = reply.raw()->element[at]->type == REDIS_REPLY_ERROR;
          if (!has_failed && !setting_of(queued_[at]).empty()) set(queued_[at]);
        }
      }
      if (has_word(words, 0, {"RESET"})) settings_.clear();
      return end_transaction();
    }
    if (reply.raw()->type == REDIS_REPLY_ERROR) return;
    if (is_queuing_) {
      queued_.push_back(words);
    } else if (has_word(words, 0, {"MULTI"})) {
      is_queuing_ = true;
    } else if (has_word(words, 0, {"WATCH", "UNWATCH"})) {
      is_watching_ = has_word(words, 0, {"WATCH"});
    } else {
      set(words);
    }
  }

  [[nodiscard]] bool has_transaction() const { return is_watching_ || is_queuing_; }
  [[nodiscard]] bool is_queuing() const { return is_queuing_; }
  void end_transaction() {
    is_watching_ = is_queuing_ = false;
    queued_.clear();
  }

  // What a new connection has to repeat, in this order.
  [[nodiscard]] const std::vector<Words>& settings() const { return settings_; }

  // A new user comes first: it may be the only one that may do the rest.
  void set(const Words& words) {
    std::erase_if(settings_,
                  [&](const Words& each) { return setting_of(each) == setting_of(words); });
    settings_.insert(setting_of(words) == "user" ? settings_.begin() : settings_.end(), words);
    // The protocol outlasts this user.
    if (setting_of(words) == "user" && has_word(words, 0, {"HELLO"}))
      set(Words{words[0], words[1]});
  }

 private:
  std::vector<Words> settings_;
  std::vector<Words> queued_;  // between MULTI and EXEC
  bool is_watching_ = false;
  bool is_queuing_ = false;
};

}  // namespace coracle::net::redis_detail
