// The replies and errors of Redis commands (redis.h).
#pragma once

#include <hiredis/hiredis.h>

#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/runtime/core/build_mode.h>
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

namespace redis_detail {

// In these errors the server quotes arguments, which may be passwords.
inline RedisError refusal_in(const redisReply& error) {
  constexpr std::string_view kUnknown = "ERR unknown command ";
  std::string why(error.str, error.len);
  const std::size_t end =
      why.starts_with(kUnknown) ? why.find_first_of(", ", kUnknown.size()) : why.npos;
  if (end != why.npos) why.erase(end);
  for (const std::string_view before : {"HELLO option '", "SETUSER modifier '"}) {
    const std::size_t begin = why.find(before);
    if (begin != why.npos)
      why.replace(begin + before.size(), why.rfind('\'') - begin - before.size(), "...");
  }
  return {why, true};
}

}  // namespace redis_detail

// What a command has returned.
class RedisReply {
 public:
  explicit RedisReply(redisReply* reply = nullptr) {
    if (reply != nullptr) reply_.reset(reply, freeReplyObject);
  }

  // Returns    whether it is nil: `GET` has found nothing, or `EXEC` was aborted.
  [[nodiscard]] bool is_nil() const { return reply_->type == REDIS_REPLY_NIL; }

  // These four check the type of the reply. A number may also come as a string, such as "41". A
  // text lives as long as this reply. A map is a list of its keys and values.
  //   Return     nullopt, or an empty list, for nil.
  //   Throw      Error for any other type; RedisError for an error among the replies of EXEC.
  [[nodiscard]] std::optional<std::string_view> as_text() const {
    if (is_error() || (!is_nil() && !text())) throw_mismatch("a text");
    return text();
  }
  [[nodiscard]] std::optional<std::int64_t> as_integer() const {
    return as_number<std::int64_t>("an integer");
  }
  [[nodiscard]] std::optional<double> as_double() const { return as_number<double>("a number"); }
  [[nodiscard]] std::vector<RedisReply> as_list() const {
    if (!is_nil() && !is_list()) throw_mismatch("a list");
    std::vector<RedisReply> all(reply_->elements);
    for (std::size_t i = 0; i < all.size(); ++i) all[i].reply_ = {reply_, reply_->element[i]};
    return all;
  }

  // These three do not: for another type, they return nullopt, 0, or no elements.
  // Returns    the bytes of a string, nullopt if there is none: `GET` found nothing. They live as
  //            long as this reply.
  [[nodiscard]] std::optional<std::string_view> text() const { return text_of(*reply_); }
  // Returns    the number that INCR and others return.
  [[nodiscard]] std::int64_t number() const { return reply_->integer; }
  // Returns    the elements of a list, such as that of MGET.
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

  [[nodiscard]] bool is_error() const { return reply_->type == REDIS_REPLY_ERROR; }
  [[nodiscard]] bool is_list() const {
    constexpr int kMap = 9;  // hiredis has these since 1.0
    constexpr int kSet = 10;
    return reply_->type == REDIS_REPLY_ARRAY || reply_->type == kMap || reply_->type == kSet;
  }

  template <class Number>
  [[nodiscard]] std::optional<Number> as_number(const char* expected) const {
    if (is_nil()) return std::nullopt;
    if (is_list()) throw_mismatch(expected);
    if (!text()) return static_cast<Number>(reply_->integer);
    Number value{};
    const auto [end, error] = std::from_chars(reply_->str, reply_->str + reply_->len, value);
    if (error != std::errc() || end != reply_->str + reply_->len) throw_mismatch(expected);
    return value;
  }

  // The value may be a secret.
  [[noreturn]] void throw_mismatch(const std::string& expected) const {
    if (is_error()) throw redis_detail::refusal_in(*reply_);
    const char* const got = is_list() ? "a list" : text() ? "a text" : "an integer";
    throw Error(EBADMSG, "read", "a reply of Redis (expected " + expected + ", got " + got + ")");
  }

  std::shared_ptr<const redisReply> reply_;  // an element shares its list
};

}  // namespace coracle::net
