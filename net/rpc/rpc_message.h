// The three messages of MessagePack-RPC, exactly as in its specification:
//
//   request       [0, id, method, params]    id: 32 bits unsigned; method: string; params: array
//   response      [1, id, error, result]     error: nil if the call succeeded
//   notification  [2, method, params]        has no response
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>

#include <coracle/net/codec.h>

namespace coracle::net {

enum class MessageKind : std::uint8_t { request = 0, response = 1, notification = 2 };

// A view of a message in the buffer that it arrived in, and valid as long as that is. Fields that a
// kind of message does not have are empty.
struct RpcMessage {
  MessageKind kind = MessageKind::request;
  std::uint32_t id = 0;
  std::string_view method;
  std::span<const std::byte> params;  // the whole array
  std::span<const std::byte> error;   // one value; see rpc_fault.h
  std::span<const std::byte> result;  // one value
};

// Reads one message.
//   Returns    true; or false, and in.error() and in.failed_at() say what is wrong with it.
//   Requires   that `in` holds exactly one well-formed value (MessageDecoder has checked it).
[[nodiscard]] bool unpack_message(Unpacker& in, RpcMessage& message);

// Returns the id of the request at the beginning of `bytes`, which may be incomplete; nullopt if
// there is no request, or its id has not arrived.
[[nodiscard]] std::optional<std::uint32_t> request_id_of(std::span<const std::byte> bytes);

// See RpcPeer::report_progress().
inline constexpr std::string_view kProgressNotification = "coracle.progress";
// The last message of a client that closes its connection, and has given up calls. No parameters.
inline constexpr std::string_view kGoodbyeNotification = "coracle.goodbye";

// Begin a request or notification; the caller appends `params` values next.
void begin_request(Packer& out, std::uint32_t id, std::string_view method, std::size_t params);
void begin_notification(Packer& out, std::string_view method, std::size_t params);
// The same as begin_request(), for an empty buffer; set_request_id() adds the id later.
void begin_request_without_id(Packer& out, std::string_view method, std::size_t params);
//   Requires   a request made with begin_request_without_id().
void set_request_id(std::span<std::byte> request, std::uint32_t id);
// Begins the response to a successful call; the caller appends the result next.
void begin_result(Packer& out, std::uint32_t id);
// Begins the response to a failed call; the caller appends the error and nil next.
void begin_fault(Packer& out, std::uint32_t id);

// Append a complete request, notification or response.
template <typename... Param>
void pack_request(Packer& out, std::uint32_t id, std::string_view method, const Param&... params) {
  begin_request(out, id, method, sizeof...(Param));
  (pack_value(out, params), ...);
}

template <typename... Param>
void pack_notification(Packer& out, std::string_view method, const Param&... params) {
  begin_notification(out, method, sizeof...(Param));
  (pack_value(out, params), ...);
}

template <typename Result>
void pack_result(Packer& out, std::uint32_t id, const Result& result) {
  begin_result(out, id);
  pack_value(out, result);
}

// Returns whether `method` takes `present` parameters; if not, `why` says so.
[[nodiscard]] bool check_param_count(std::string_view method, std::size_t present,
                                     std::size_t required, std::size_t known, std::string& why);

namespace codec_detail {

// Each of these returns false after it has set `why`.
bool begin_params(Unpacker& in, std::string_view method, std::size_t required, std::size_t known,
                  std::uint32_t& present, std::string& why);
bool fail_in_param(Unpacker& in, std::string_view method, std::size_t number, std::string& why);

// unpack_params() for a tuple of values or of references.
template <typename... Param, typename Tuple>
bool unpack_params_into(Unpacker& in, std::string_view method, Tuple& values, std::string& why) {
  std::uint32_t present = 0;
  constexpr std::size_t kRequired = required_fields<Param...>();
  if (!begin_params(in, method, kRequired, sizeof...(Param), present, why)) return false;
  const std::size_t failed = unpack_all(in, present, values, std::index_sequence_for<Param...>());
  return failed == 0 || fail_in_param(in, method, failed, why);
}

}  // namespace codec_detail

// Decodes the parameters of a call of `method`; optional ones at the end may be missing.
//   Returns    true; or false, and `why` reads "parameter 2 of `vote`: expected integer, got
//              string" or "`vote` takes 3 parameters, got 2".
template <typename... Param>
[[nodiscard]] bool unpack_params(Unpacker& in, std::string_view method,
                                 const std::tuple<Param&...>& values, std::string& why) {
  return codec_detail::unpack_params_into<Param...>(in, method, values, why);
}

template <typename... Param>
[[nodiscard]] bool unpack_params(std::span<const std::byte> params, std::string_view method,
                                 const std::tuple<Param&...>& values, std::string& why) {
  Unpacker in(params);
  return unpack_params(in, method, values, why);
}

// Decodes the result of a call of `method`.
//   Returns    true; or false, and `why` reads "result of `vote`: expected integer, got string".
template <typename Result>
[[nodiscard]] bool unpack_result(std::span<const std::byte> result, std::string_view method,
                                 Result& value, std::string& why) {
  Unpacker in(result);
  if (unpack_value(in, value)) return true;
  why = std::string("result of `").append(method).append("`: ").append(in.error());
  return false;
}

}  // namespace coracle::net
