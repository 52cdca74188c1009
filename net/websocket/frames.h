// Writes frames, and puts messages together from them. Waits for nothing. (RFC 6455, section 5, and
// RFC 7692, section 7.2)
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <coracle/net/http_wire/deflate.h>
#include <coracle/net/websocket/payload.h>

namespace coracle::net {

enum class Opcode : std::uint8_t {
  continuation = 0,
  text = 1,
  binary = 2,
  close = 8,
  ping = 9,
  pong = 10
};

inline constexpr int kNormalClosure = 1000;
inline constexpr int kGoingAway = 1001;
inline constexpr int kProtocolError = 1002;
inline constexpr int kNoCloseCode = 1005;
inline constexpr int kNoCloseFrame = 1006;
inline constexpr int kInvalidPayload = 1007;
inline constexpr int kPolicyViolation = 1008;
inline constexpr int kMessageTooBig = 1009;
inline constexpr int kInternalError = 1011;
inline constexpr int kTryAgainLater = 1013;

// Returns    whether a frame may have this code.
[[nodiscard]] bool is_close_code(int code);
[[nodiscard]] std::string close_payload(int code, std::string_view reason);

// Returns    a whole message. With 9 to 15 `window_bits`, it is compressed by itself, if that pays.
[[nodiscard]] std::string make_frame(Opcode opcode, std::string_view payload,
                                     std::optional<MaskKey> mask = {}, int window_bits = 0);

class FrameReader {
 public:
  struct Rules {
    bool is_masked = true;
    bool may_be_compressed = false;
    bool keeps_window = false;  // the peer's messages may refer to earlier ones
    std::size_t message_bytes_max = 0;
    std::size_t fragments_max = 0;
  };
  // The most that one call of read() adds to a message, beyond the size of its input.
  static constexpr std::size_t kGrowthMax = std::size_t{320} << 10;

  explicit FrameReader(const Rules& rules) : rules_(rules) {}

  enum class Found : std::uint8_t {
    nothing,  // so far; there may be input left
    text,     // see take_message()
    binary,
    ping,  // see control()
    pong,
    close,  // see code() and control()
    fault,  // likewise
  };
  // Takes bytes from `input`, and may change them.
  //   Requires   no close or fault so far; take_message() after each message.
  [[nodiscard]] Found read(std::span<char>& input);

  [[nodiscard]] std::string take_message() { return std::exchange(message_, std::string()); }
  [[nodiscard]] const std::string& control() const { return control_; }
  [[nodiscard]] int code() const { return code_; }

  // Makes a fault of the message that was just read.
  bool refuse(int code, std::string_view why);

  [[nodiscard]] bool is_inside_message() const { return kind_ != Opcode::continuation; }
  [[nodiscard]] std::size_t held_bytes() const {
    return message_.size() + (inflater_ ? Inflater::kMemoryBytes : 0);
  }

 private:
  [[nodiscard]] bool take_head(std::span<char>& input);
  [[nodiscard]] bool begin_frame();
  [[nodiscard]] bool begin_data(bool is_compressed);
  [[nodiscard]] bool take_payload(std::span<char>& input);
  [[nodiscard]] bool inflate(std::string_view compressed);
  [[nodiscard]] bool check_text(std::size_t checked);
  [[nodiscard]] bool end_message();
  [[nodiscard]] bool read_close();
  [[nodiscard]] bool is_control() const { return opcode_ >= Opcode::close; }

  const Rules rules_;

  // The frame:
  std::array<unsigned char, 14> head_{};
  std::uint8_t head_bytes_ = 0;
  bool has_head_ = false;
  Opcode opcode_ = Opcode::continuation;
  MaskKey mask_{};
  std::uint64_t length_ = 0;
  std::uint64_t taken_ = 0;
  std::string control_;
  int code_ = 0;

  // The message:
  Opcode kind_ = Opcode::continuation;
  bool is_compressed_ = false;
  std::size_t fragments_ = 0;
  std::size_t final_blocks_ = 0;
  std::uint64_t wire_bytes_ = 0;
  std::string message_;
  std::optional<Inflater> inflater_;
};

}  // namespace coracle::net
