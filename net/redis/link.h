// One connection of hiredis, from its opening to its end. Mechanism of redis.h.
#pragma once

#include <hiredis/hiredis.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/connection_lifetime.h>
#include <coracle/net/core/connector.h>
#include <coracle/net/host_port.h>
#include <coracle/net/redis/session.h>
#include <coracle/net/redis_reply.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/descriptor.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net::redis_detail {

// Replies come in the order of the commands. The task whose turn it is reads for all others.
class Link {
 public:
  // Begins to connect.
  //   Throws     RedisError.
  Link(const HostPort& address, Duration patience, const ConnectionLifetime& lifetime = {})
      : context_(redisConnectNonBlock(address.host().c_str(), address.port()), redisFree),
        patience_(patience),
        idle_max_(lifetime.idle_max),
        too_old_at_(end_of_age(lifetime.age_max)) {
    if (context_ == nullptr) throw std::bad_alloc();
    if (context_->err != 0) throw RedisError(context_->errstr, false);
    expect(redisEnableKeepAlive(context_.get()));
    const int on = 1;  // from 1.0 on, hiredis does not do this for such a connection
    setsockopt(context_->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    // A blocking command has no other limit if the network loses it. Keepalive takes as long.
    const int limit_ms = 30'000;
    if (patience <= std::chrono::milliseconds(limit_ms))
      setsockopt(context_->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &limit_ms, sizeof(limit_ms));
    socket_ = Descriptor::borrow(context_->fd);
  }

  // Returns    false if it is lost, leads to a former primary, or was opened before a fork().
  [[nodiscard]] bool is_usable() {
    if (getpid() != opener_) return false;
    // A task that waits would miss what is read here. The end may come behind late replies.
    while (!turn_.locked() && look()) continue;
    return failure_.empty() && (!is_demoted_ || session_.has_transaction());
  }

  // Returns    whether its lifetime is over, and no transaction needs it.
  [[nodiscard]] bool is_too_old() const {
    const bool was_idle = waiting_.empty() && now() >= deadline_after(heard_, idle_max_);
    return (was_idle || now() >= too_old_at_) && !session_.has_transaction() &&
           !is_session_changing();
  }
  [[nodiscard]] bool awaits_replies() const { return !waiting_.empty() && failure_.empty(); }
  // Waits for all replies, so that no command on another connection overtakes an earlier command.
  [[nodiscard]] Task<> drain() {
    const std::shared_ptr<Pending> last = waiting_.empty() ? nullptr : waiting_.back();
    if (last != nullptr) co_await await_reply(*last);
  }

  // Sends a command, and waits for its reply.
  //   Throws     RedisError.
  //   Canceled   throws. The reply still comes, and nobody takes it; but a command that blocks can
  //              only be withdrawn by ending the connection.
  [[nodiscard]] Task<RedisReply> command(Words words) {
    const std::shared_ptr<Pending> pending = send(std::move(words));
    const runtime_detail::ScopeGuard at_end([&] {
      if (pending->blocks_for > Duration::zero() && !pending->is_answered) {
        fail("a command that blocks was canceled");
      }
    });
    co_await await_reply(*pending);
    if (pending->reply.raw() == nullptr) throw RedisError(failure_, false);
    if (pending->reply.raw()->type == REDIS_REPLY_ERROR) throw refusal_in(*pending->reply.raw());
    co_return std::move(pending->reply);
  }

  // As far as the server has confirmed it.
  [[nodiscard]] Session& session() { return session_; }
  // Whether a command that changes it is on its way.
  [[nodiscard]] bool is_session_changing() const {
    return std::ranges::any_of(waiting_, [](const auto& each) { return !each->words.empty(); });
  }

 private:
  struct Pending {
    Words words;  // only if the session needs them
    Duration blocks_for{};
    RedisReply reply;
    bool is_answered = false;
  };

  std::shared_ptr<Pending> send(Words words) {
    std::vector<const char*> texts;
    std::vector<std::size_t> sizes;
    for (const std::string& word : words) {
      texts.push_back(word.data());
      sizes.push_back(word.size());
    }
    expect(redisAppendCommandArgv(context_.get(), static_cast<int>(words.size()), texts.data(),
                                  sizes.data()));
    if (waiting_.empty()) heard_ = now();
    const std::shared_ptr<Pending> pending = waiting_.emplace_back(std::make_shared<Pending>());
    pending->blocks_for = blocking_time_of(words).value_or(Duration::zero());
    if (Session::is_changed_by(words)) pending->words = std::move(words);
    write();
    return pending;
  }

  Task<> await_reply(const Pending& pending) {
    const runtime_detail::WaitingFor step(has_answered_ ? "a reply from Redis"
                                                        : "a connection to Redis");
    const Mutex::Guard turn = co_await turn_.lock();
    while (!pending.is_answered && failure_.empty()) {
      co_await try_for(silent_until() - now(), wait());
      look();
    }
  }

  // The time does not begin again for the next caller.
  [[nodiscard]] TimePoint silent_until() const {
    return deadline_after(deadline_after(heard_, waiting_.front()->blocks_for), patience_);
  }

  Task<> wait() {
    if (is_sent_) {
      co_await socket_.readable();
    } else {
      co_await when_any(socket_.readable(), socket_.writable());
      heard_ = now();
      write();
    }
  }

  void write() {
    int done = 0;
    if (failure_.empty()) expect(redisBufferWrite(context_.get(), &done));
    is_sent_ = done != 0;
  }

  // Takes what has arrived, and notices a silence that has lasted too long.
  //   Returns    whether anything has arrived.
  bool look() {
    if (!failure_.empty()) return false;
    const std::size_t before = context_->reader->len;
    expect(redisBufferRead(context_.get()));
    const bool has_heard = context_->reader->len != before;
    if (has_heard) heard_ = now();
    while (!waiting_.empty() && failure_.empty()) {
      void* reply = nullptr;
      expect(redisGetReplyFromReader(context_.get(), &reply));
      if (reply == nullptr) break;
      take(RedisReply(static_cast<redisReply*>(reply)));
    }
    if (!waiting_.empty() && now() >= silent_until()) fail("the server does not answer");
    return has_heard;
  }

  void take(RedisReply reply) {
    constexpr int kPush = 12;  // REDIS_REPLY_PUSH, which hiredis has since 1.0: not a reply
    if (reply.raw()->type == kPush) return;
    Pending& pending = *waiting_.front();
    if (!pending.words.empty() || session_.is_queuing()) session_.answered(pending.words, reply);
    if (reply.raw()->type == REDIS_REPLY_ERROR) {
      const std::string_view why = *reply.text();  // before Redis 7, a script wraps the error
      is_demoted_ |= why.starts_with("READONLY") || why.find("-READONLY ") != why.npos;
    }
    pending.reply = std::move(reply);
    pending.is_answered = has_answered_ = true;
    waiting_.pop_front();
  }

  void expect(int status) {
    if (status != REDIS_OK)
      fail(context_->errstr[0] != 0 ? context_->errstr : "hiredis has failed");
  }
  // The server learns at once that nobody waits for its replies.
  void fail(const char* why) {
    if (!failure_.empty()) return;
    failure_ = why;
    if (getpid() == opener_) shutdown(context_->fd, SHUT_RDWR);
  }

  const std::unique_ptr<redisContext, void (*)(redisContext*)> context_;
  const Duration patience_;
  const Duration idle_max_;
  const TimePoint too_old_at_;
  Descriptor socket_;  // after context_, because it borrows its socket
  const pid_t opener_ = getpid();
  std::deque<std::shared_ptr<Pending>> waiting_;
  TimePoint heard_;  // when the server last made progress, or began to owe a reply
  Session session_;
  Mutex turn_;
  bool is_sent_ = true;
  bool has_answered_ = false;
  bool is_demoted_ = false;
  std::string failure_;  // why the connection was lost; empty if it was not
};

}  // namespace coracle::net::redis_detail
