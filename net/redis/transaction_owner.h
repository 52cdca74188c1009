// WATCH and MULTI apply to a whole connection, so a transaction would swallow the commands of all
// tasks that share it. Mechanism of redis.h.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include <coracle/net/redis/session.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/task_local.h>

namespace coracle::net::redis_detail {

// Whose transaction is open, by the commands that have been sent. It belongs to a task, or to a
// request of a server, and to the children that are started meanwhile.
class TransactionOwner {
 public:
  // Only the owners keep it alive. Its value is whether it is still of use.
  using Claim = std::shared_ptr<bool>;

  // For the task that makes a command, which may then run in a branch of when_all().
  //   Returns    an empty claim unless the command can begin a transaction.
  [[nodiscard]] static Claim claim_for(const Words& words, const Fiber* running) {
    if (!has_word(words, 0, {"WATCH", "MULTI"})) return nullptr;
    Claim claim = std::make_shared<bool>(true);
    if (running == nullptr) return claim;
    Claims claims = kClaims.get() == nullptr ? Claims() : *kClaims.get();
    std::erase_if(claims, [](const Claim& each) { return !*each; });
    claims.push_back(claim);
    kClaims.set(std::move(claims));
    return claim;
  }

  static void withdraw(const Claim& claim) {
    if (claim != nullptr) *claim = false;
  }

  TransactionOwner() = default;
  TransactionOwner(const TransactionOwner&) = delete;
  TransactionOwner& operator=(const TransactionOwner&) = delete;
  ~TransactionOwner() { end(); }

  [[nodiscard]] bool is_queuing() const { return is_queuing_; }
  [[nodiscard]] bool is_open() const { return is_watching_ || is_queuing_; }
  [[nodiscard]] bool has_ended() const { return owner_.expired(); }
  [[nodiscard]] bool is_running_task() const {
    return kClaims.get() != nullptr && std::ranges::count(*kClaims.get(), owner_.lock()) > 0;
  }

  void note_sent(const Words& words, Claim claim) {
    if (claim != nullptr) {
      if (is_open()) {
        withdraw(claim);
      } else {
        owner_ = claim;
      }
      (has_word(words, 0, {"MULTI"}) ? is_queuing_ : is_watching_) = true;
    } else if (is_queuing_ ? has_word(words, 0, {"EXEC", "DISCARD", "RESET"})
                           : is_watching_ && has_word(words, 0, {"UNWATCH", "RESET"})) {
      end();
    }
  }

  void end() {
    withdraw(std::exchange(owner_, {}).lock());
    is_watching_ = is_queuing_ = false;
  }

 private:
  using Claims = std::vector<Claim>;
  static inline const TaskLocal<Claims> kClaims;

  std::weak_ptr<bool> owner_;
  bool is_watching_ = false;
  bool is_queuing_ = false;
};

}  // namespace coracle::net::redis_detail
