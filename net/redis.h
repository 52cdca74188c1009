// Redis and Valkey, with the client library hiredis. Link Coracle::redis. docs/guide/databases.md
// is the guide.
//
//   net::Redis redis("localhost", 6379);
//   co_await redis.command("SET", "greeting", text);
//   const net::RedisReply greeting = co_await redis.command("GET", "greeting");
//   if (greeting.text()) std::cout << *greeting.text() << "\n";
#pragma once

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/connection_lifetime.h>
#include <coracle/net/core/connector.h>
#include <coracle/net/core/database_values.h>
#include <coracle/net/core/number_text.h>
#include <coracle/net/host_port.h>
#include <coracle/net/redis/link.h>
#include <coracle/net/redis/session.h>
#include <coracle/net/redis/transaction_owner.h>
#include <coracle/net/redis/unconfirmed.h>
#include <coracle/net/redis_reply.h>
#include <coracle/net/resolve.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/core/waiting_for.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

// A connection that all tasks of a loop can share: commands are sent at once, without waiting for
// earlier replies. SELECT applies to all of them. From a WATCH or MULTI to the end of that
// transaction, only its task and the children that it starts may send commands; those of others
// throw. So a task that needs these takes a Redis object of its own. A command that blocks, such as
// BLPOP, gets another connection while it does. Not available in a simulation.
//
// Connects at the first command; and again after the connection was lost, or the server has refused
// a write because it is a replica now. It repeats SELECT, AUTH and the like then. If a WATCH or a
// MULTI was lost, the next command throws instead: begin that transaction again. WAIT throws
// if commands that it has not confirmed went over a connection that is lost.
class Redis {
 public:
  // A server that owes a reply and is silent for `patience` counts as lost, however long each
  // caller waits. The time for which a command asks to block is added. A machine that accepts no
  // data for 30 s counts as lost even then, unless `patience` is longer.
  Redis(std::string host, std::uint16_t port, std::string password = "",
        Duration patience = std::chrono::seconds(10), const ConnectionLifetime& lifetime = {})
      : host_(std::move(host)),
        port_(port),
        password_(std::move(password)),
        patience_(patience),
        lifetime_(lifetime) {}

  // While this runs, an attempt to connect outlives a caller who is canceled, so a login may take
  // longer than any caller waits. Within a second, it also closes each unused connection that the
  // server has ended, or whose lifetime is over.
  //   Returns    never.
  //   Requires   that it does not run yet.
  [[nodiscard]] Task<> connect_in_background() {
    return connector_.run([this] { close_spent(); }, std::chrono::seconds(1));
  }

  // Sends a command: its name, and its arguments as text, bytes or numbers. Bytes are a string, or
  // a vector, array or span of std::byte, char or unsigned char. Any other list, or a map, stands
  // for all its elements.
  //   Returns    its reply.
  //   Throws     RedisError, also for SUBSCRIBE and MONITOR; Error if the server's name is unknown.
  //   Canceled   throws; the server may still carry out the command. One that blocks is withdrawn,
  //              but what the server has taken from a list by then is lost.
  //   Borrows    this object until it returns.
  template <class... Words>
  [[nodiscard]] Task<RedisReply> command(const Words&... words) {
    static_assert(sizeof...(Words) > 0, "a command must have a name");
    redis_detail::Words all;
    const auto take = [&all](const auto& word) { all.push_back(to_redis(word)); };
    (database_detail::for_each_value(words, take), ...);
    const Loop* const loop = Loop::current_or_null();
    const Fiber* const maker = loop == nullptr ? nullptr : loop->running_fiber();
    TransactionOwner::Claim claim = TransactionOwner::claim_for(all, maker);
    return send(std::move(all), maker, std::move(claim));
  }

 private:
  using Link = redis_detail::Link;
  using TransactionOwner = redis_detail::TransactionOwner;
  static constexpr std::size_t kSpareLinksMax = 16;

  template <class T>
  static std::string to_redis(const T& value) {
    if constexpr (std::convertible_to<const T&, std::string_view>) {
      return std::string(std::string_view(value));
    } else if constexpr (database_detail::Bytes<T>) {
      return std::string(database_detail::view_of(value));
    } else {
      return number_as_text(value);
    }
  }

  Task<RedisReply> send(redis_detail::Words words, const Fiber* maker,
                        TransactionOwner::Claim claim) {
    if (words.empty()) throw RedisError("a command must have a name", true);
    const runtime_detail::WaitingFor step("a connection to Redis");
    const runtime_detail::ScopeGuard unless_sent([&claim] { TransactionOwner::withdraw(claim); });
    if (redis_detail::is_unsupported(words)) throw RedisError(words[0] + " is not supported", true);
    keep_out_of_transaction();  // its owner must be the one who hears of a lost connection
    const std::shared_ptr<Link> link = co_await connected(words);
    keep_out_of_transaction();
    transaction_.note_sent(words, std::move(claim));
    // In a transaction nothing blocks. Nothing may overtake a SELECT or a MULTI.
    if (redis_detail::has_word(words, 0, {"WAIT", "WAITAOF"})) {
      if (!transaction_.is_queuing())
        co_return co_await await_replicas(link, std::move(words), maker);
    } else if (redis_detail::blocking_time_of(words) && !link->session().is_queuing() &&
               !link->is_session_changing()) {
      co_return co_await send_alone(std::move(words), link->session().settings());
    }
    unconfirmed_.add_command();
    try {
      co_return co_await link->command(std::move(words));
    } catch (const RedisError& error) {
      if (!error.is_refusal()) link->session().end_transaction();  // the caller knows now
      throw;
    }
  }

  // Throws if another task has a transaction. That of a task which has ended is given up.
  void keep_out_of_transaction() {
    if (!transaction_.is_open()) return;
    const bool is_on_its_way =
        link_ != nullptr && link_->awaits_replies() && link_->is_session_changing();
    if (!is_on_its_way && (link_ == nullptr || !link_->session().has_transaction()))
      return transaction_.end();  // it was refused, or lost
    if (transaction_.is_running_task()) return;
    if (!transaction_.has_ended()) {
      throw RedisError(
          "another task is in a transaction: give that task a Redis object of its own, or send "
          "WATCH or MULTI from the parent of both",
          true);
    }
    transaction_.end();
    lose_link();
    throw RedisError(
        "a task has ended in the middle of its transaction, which is discarded: send WATCH or "
        "MULTI from the task that sends EXEC",
        true);
  }

  // A server replicates all writes in one order, so of the other connections only the one that has
  // written last needs a WAIT of its own.
  Task<RedisReply> await_replicas(std::shared_ptr<Link> link, redis_detail::Words words,
                                  const Fiber* maker) {
    if (last_writer_ != nullptr && !last_writer_->is_usable()) lose_last_writer();
    if (unconfirmed_.take_loss(maker)) {
      throw RedisError(
          "the connection of earlier commands was lost: nobody knows whether a replica "
          "has their writes",
          false);
    }
    std::vector<Task<RedisReply>> waits;
    const std::shared_ptr<Link> other = last_writer_;
    waits.push_back(link->command(words));
    if (other != nullptr) waits.push_back(wait_after_blocking(*other, words));
    std::vector<RedisReply> replies = co_await when_all(std::move(waits));
    RedisReply& least = *std::ranges::min_element(replies, {}, counts_in);
    const bool is_confirmed = redis_detail::has_word(words, 0, {"WAIT"}) &&
                              least.number() >= std::max(1L, std::atol(words[1].c_str()));
    if (is_confirmed) unconfirmed_.confirm_own();
    co_return std::move(least);
  }

  // Up to Redis 7.0, a command that has blocked counts for WAIT only once another one has followed.
  static Task<RedisReply> wait_after_blocking(Link& link, redis_detail::Words words) {
    const redis_detail::Words ping(1, "PING");
    co_await link.command(ping);
    co_return co_await link.command(std::move(words));
  }

  // WAITAOF has two counts.
  static std::int64_t counts_in(const RedisReply& reply) {
    if (reply.raw()->type != REDIS_REPLY_ARRAY) return reply.number();
    std::int64_t sum = 0;
    for (const RedisReply& count : reply.as_list()) sum += count.number();
    return sum;
  }

  void lose_last_writer() {
    if (std::exchange(last_writer_, nullptr) != nullptr) unconfirmed_.lose_connection();
  }

  // If this fails or is canceled, its connection is closed.
  Task<RedisReply> send_alone(redis_detail::Words words,
                              std::vector<redis_detail::Words> settings) {
    std::shared_ptr<Link> link;
    for (; link == nullptr && !spare_.empty(); spare_.pop_back()) {
      const std::shared_ptr<Link>& last = spare_.back();
      if (!is_spent(*last) && last->session().settings() == settings) link = last;
    }
    if (link == nullptr) {
      const auto made = std::make_shared<std::shared_ptr<Link>>();
      const Connector::Attempt attempt = [this, settings,
                                          wanted = std::weak_ptr(made)]() -> Task<> {
        std::shared_ptr<Link> opened = co_await connect(settings);
        if (wanted.expired()) co_return keep_spare(std::move(opened));
        *wanted.lock() = std::move(opened);
      };
      co_await connector_.carry_out("Redis", attempt);
      link = *made;
    }
    const bool only_reads = redis_detail::has_word(words, 0, {"XREAD"});
    RedisReply reply = co_await link->command(std::move(words));
    if (!only_reads && !reply.is_nil()) {
      if (last_writer_ != nullptr && !last_writer_->is_usable()) lose_last_writer();
      unconfirmed_.add_command();
      link.swap(last_writer_);
    }
    if (link != nullptr && !link->awaits_replies()) keep_spare(std::move(link));
    co_return reply;
  }

  void keep_spare(std::shared_ptr<Link> link) {
    if (spare_.size() < kSpareLinksMax) spare_.push_back(std::move(link));
  }

  static bool is_spent(Link& link) { return !link.is_usable() || link.is_too_old(); }

  // A lost transaction stays, because the next command must hear of it.
  void close_spent() {
    std::erase_if(spare_, [](const auto& each) { return is_spent(*each); });
    if (last_writer_ != nullptr && is_spent(*last_writer_)) lose_last_writer();
    if (link_ == nullptr || connecting_.locked() || !is_spent(*link_)) return;
    if (!link_->awaits_replies() && !link_->session().has_transaction()) lose_link();
  }

  void lose_link() {
    lost_session_ = std::exchange(link_, nullptr)->session();
    last_writer_ = nullptr;  // the next connection may lead to another server
    unconfirmed_.lose_connection();
  }

  // Tasks that still use an earlier connection keep it until they have thrown. Those that wait for
  // the same attempt to connect share its failure.
  Task<std::shared_ptr<Link>> connected(const redis_detail::Words& next) {
    const std::uint64_t failures = failures_;
    Mutex::Guard turn = co_await connecting_.lock();
    if (link_ != nullptr && link_->is_usable()) {
      if (!link_->is_too_old()) co_return link_;
      co_await link_->drain();
    }
    if (failures != failures_) {
      co_await yield();  // that failure may have canceled this task
      std::rethrow_exception(last_failure_);
    }
    if (link_ != nullptr) {
      lose_link();
      spare_.clear();
      if (lost_session_.has_transaction()) {
        throw RedisError("the connection was lost during the transaction", false);
      }
    }
    redis_detail::Session session = lost_session_;
    // The server may accept nothing else first.
    if (redis_detail::setting_of(next) == "user") session.set(next);
    const auto held = std::make_shared<Mutex::Guard>(std::move(turn));
    const Connector::Attempt attempt = [this, session, held]() -> Task<> {
      try {
        link_ = co_await connect(session.settings());
      } catch (const Error&) {
        ++failures_;
        last_failure_ = std::current_exception();
        throw;
      }
    };
    co_await connector_.carry_out("Redis", attempt);
    co_return link_;
  }

  // hiredis would look up the server's name itself, and block the loop meanwhile.
  Task<std::shared_ptr<Link>> connect(std::vector<redis_detail::Words> commands) {
    if (host_.find_first_of("@/=") != host_.npos)  // it may contain a password
      throw RedisError("the host must be a name or an address, not a URL", true);
    const redis_detail::Words with_password{"AUTH", password_};
    const bool has_user = !commands.empty() && redis_detail::setting_of(commands[0]) == "user";
    if (!password_.empty() && !has_user) commands.insert(commands.begin(), with_password);
    if (commands.empty()) commands.emplace_back(1, "PING");
    const std::vector<Address> addresses = co_await resolve(host_, port_);
    std::exception_ptr failure;
    for (const Address& address : addresses) {
      try {
        auto link = std::make_shared<Link>(HostPort(address), patience_, lifetime_);
        for (const redis_detail::Words& words : commands) co_await link->command(words);
        co_return link;
      } catch (const RedisError& error) {
        if (error.is_refusal()) throw;
        failure = std::current_exception();
      }
    }
    std::rethrow_exception(failure);
  }

  const std::string host_;
  const std::uint16_t port_;
  const std::string password_;
  const Duration patience_;
  const ConnectionLifetime lifetime_;
  Connector connector_;
  Mutex connecting_;
  std::shared_ptr<Link> link_;
  std::vector<std::shared_ptr<Link>> spare_;  // for commands that block
  std::shared_ptr<Link> last_writer_;         // of those; it is not spare, so that WAIT can use it
  redis_detail::Unconfirmed unconfirmed_;
  TransactionOwner transaction_;
  redis_detail::Session lost_session_;  // of the last connection that was lost
  std::uint64_t failures_ = 0;          // of attempts to connect
  std::exception_ptr last_failure_;
};

}  // namespace coracle::net
