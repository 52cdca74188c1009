// The replies and errors of Redis commands (redis.h).
#pragma once

#include <hiredis/hiredis.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/runtime/error.h>

namespace coracle::net {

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

}  // namespace coracle::net
