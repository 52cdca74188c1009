// Redis on an event loop, with its client library hiredis. To use it in your project, copy this
// file and link hiredis (Debian package libhiredis-dev).
//
//   Redis redis("localhost", 6379);
//   co_await redis.command("SET", "greeting", text);
//   const RedisReply greeting = co_await redis.command("GET", "greeting");
//   if (greeting.text()) std::cout << *greeting.text() << "\n";
#pragma once

#include <hiredis/hiredis.h>
#include <unistd.h>

#include <array>
#include <charconv>
#include <concepts>
#include <cstdint>
#include <deque>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/resolve.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/descriptor.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/timeout.h>

namespace coracle {

// The server has refused a command, or the connection was lost.
class RedisError final : public Error {
 public:
  RedisError(std::string text, bool is_refusal)
      : Error(EREMOTEIO, "use", "Redis"), text_(std::move(text)), is_refusal_(is_refusal) {}

  // What the server or hiredis says: `WRONGTYPE Operation against a key holding the wrong kind ...`
  [[nodiscard]] const char* what() const noexcept override { return text_.c_str(); }
  // False if the connection was lost: then nobody knows whether the command was carried out.
  [[nodiscard]] bool is_refusal() const { return is_refusal_; }

 private:
  std::string text_;
  bool is_refusal_;
};

// What a command has returned.
class RedisReply {
 public:
  explicit RedisReply(redisReply* reply = nullptr) : reply_(reply, freeReplyObject) {}

  // Returns    the bytes of a string, nullopt if there is none: `GET` found nothing. They live as
  //            long as this reply.
  [[nodiscard]] std::optional<std::string_view> text() const { return text_of(*reply_); }
  // Returns    the number that INCR and others return.
  [[nodiscard]] std::int64_t number() const { return reply_->integer; }
  // Returns    the elements of a list, such as that of MGET. For lists in lists, see raw().
  [[nodiscard]] std::vector<std::optional<std::string_view>> list() const {
    std::vector<std::optional<std::string_view>> texts;
    for (std::size_t i = 0; i < reply_->elements; ++i)
      texts.push_back(text_of(*reply_->element[i]));
    return texts;
  }
  // Returns    the reply as hiredis describes it.
  [[nodiscard]] const redisReply* raw() const { return reply_.get(); }

 private:
  static std::optional<std::string_view> text_of(const redisReply& reply) {
    if (reply.str == nullptr) return std::nullopt;
    return std::string_view(reply.str, reply.len);
  }

  std::unique_ptr<redisReply, void (*)(void*)> reply_;
};

// One connection, which all tasks of a loop can share: commands are sent at once, without waiting
// for earlier replies. So do not send what changes the whole connection (MULTI, WATCH, SELECT) or
// blocks it (BLPOP): give that its own Redis object. Does not support SUBSCRIBE.
//
// Connects at the first command, and again after the connection was lost.
class Redis {
 public:
  // A server that does not answer for `patience` counts as lost.
  Redis(std::string host, std::uint16_t port, std::string password = "",
        Duration patience = std::chrono::seconds(10))
      : host_(std::move(host)), port_(port), password_(std::move(password)), patience_(patience) {}

  // Sends a command: its name, and its arguments as text, bytes or numbers.
  //   Throws     RedisError; Error if the server's name is unknown.
  //   Canceled   throws; the server may still carry out the command.
  template <class... Words>
  [[nodiscard]] Task<RedisReply> command(const Words&... words) {
    return send(std::vector<std::string>{to_redis(words)...});
  }

 private:
  // Replies come in the order of the commands. The task whose turn it is reads for all others.
  class Connection {
   public:
    Connection(const std::string& ip, std::uint16_t port, Duration patience)
        : context_(redisConnectNonBlock(ip.c_str(), port), redisFree), patience_(patience) {
      if (context_ == nullptr) throw std::bad_alloc();
      if (context_->err != 0) throw RedisError(context_->errstr, false);
      socket_ = Descriptor::borrow(context_->fd);
    }

    // Returns    false if the server has closed it meanwhile, or it was opened before a fork().
    [[nodiscard]] bool is_usable() {
      if (getpid() != opener_) return false;
      if (failure_.empty() && waiting_.empty()) expect(redisBufferRead(context_.get()));
      return failure_.empty();
    }

    Task<RedisReply> command(std::vector<std::string> words) {
      std::vector<const char*> texts;
      std::vector<std::size_t> sizes;
      for (const std::string& word : words) {
        texts.push_back(word.data());
        sizes.push_back(word.size());
      }
      expect(redisAppendCommandArgv(context_.get(), static_cast<int>(words.size()), texts.data(),
                                    sizes.data()));
      // If this task is canceled, its reply still comes. Nobody takes it then.
      const auto reply = std::make_shared<RedisReply>();
      waiting_.push_back(reply);
      write();
      const Mutex::Guard turn = co_await turn_.lock();
      while (reply->raw() == nullptr && failure_.empty()) {
        const bool in_time = co_await try_for(patience_, [&] { return wait(); });
        if (!in_time) failure_ = "the server does not answer";
        read();
      }
      if (reply->raw() == nullptr) throw RedisError(failure_, false);
      if (reply->raw()->type == REDIS_REPLY_ERROR) {
        throw RedisError(std::string(*reply->text()), true);
      }
      co_return std::move(*reply);
    }

   private:
    void expect(int status) {
      if (status != REDIS_OK && failure_.empty()) failure_ = context_->errstr;
    }

    Task<> wait() {
      if (is_sent_) {
        co_await socket_.readable();
      } else {
        co_await when_any(socket_.readable(), socket_.writable());
        write();
      }
    }

    void write() {
      int done = 0;
      if (failure_.empty()) expect(redisBufferWrite(context_.get(), &done));
      is_sent_ = done != 0;
    }

    void read() {
      if (failure_.empty()) expect(redisBufferRead(context_.get()));
      while (!waiting_.empty()) {
        void* reply = nullptr;
        if (redisGetReplyFromReader(context_.get(), &reply) != REDIS_OK || reply == nullptr) break;
        *waiting_.front() = RedisReply(static_cast<redisReply*>(reply));
        waiting_.pop_front();
      }
    }

    const std::unique_ptr<redisContext, void (*)(redisContext*)> context_;
    const Duration patience_;
    Descriptor socket_;  // after context_, because it borrows its socket
    const pid_t opener_ = getpid();
    std::deque<std::shared_ptr<RedisReply>> waiting_;
    Mutex turn_;
    bool is_sent_ = true;
    std::string failure_;  // why the connection was lost; empty if it was not
  };

  template <class T>
  static std::string to_redis(const T& value) {
    if constexpr (std::convertible_to<const T&, std::string_view>) {
      return std::string(std::string_view(value));
    } else {
      std::array<char, 64> digits;
      return {digits.data(), std::to_chars(digits.begin(), digits.end(), value).ptr};
    }
  }

  Task<RedisReply> send(std::vector<std::string> words) {
    const std::shared_ptr<Connection> connection = co_await connected();
    co_return co_await connection->command(std::move(words));
  }

  // Tasks that still use an earlier connection keep it until they have thrown.
  Task<std::shared_ptr<Connection>> connected() {
    const Mutex::Guard turn = co_await connecting_.lock();
    if (connection_ == nullptr || !connection_->is_usable()) {
      connection_ = nullptr;
      connection_ = co_await connect();
    }
    co_return connection_;
  }

  // hiredis would look up the server's name itself, and block the loop meanwhile.
  Task<std::shared_ptr<Connection>> connect() {
    std::optional<RedisError> failure;
    for (const net::Address& address : co_await net::resolve(host_, port_)) {
      std::string ip = address.to_string();  // 127.0.0.1:6379 or [::1]:6379
      ip.resize(ip.rfind(':'));
      if (ip.starts_with('[')) ip = ip.substr(1, ip.size() - 2);
      try {
        auto connection = std::make_shared<Connection>(ip, port_, patience_);
        std::vector<std::string> first{"PING"};
        if (!password_.empty()) first = {"AUTH", password_};
        co_await connection->command(std::move(first));
        co_return connection;
      } catch (const RedisError& error) {
        if (error.is_refusal()) throw;
        failure = error;
      }
    }
    throw *failure;
  }

  const std::string host_;
  const std::uint16_t port_;
  const std::string password_;
  const Duration patience_;
  Mutex connecting_;
  std::shared_ptr<Connection> connection_;
};

}  // namespace coracle
