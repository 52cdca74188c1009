#include <coracle/net/websocket/frames.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace coracle::net {
namespace {

constexpr unsigned kFinalBit = 0x80;
constexpr unsigned kCompressedBit = 0x40;
constexpr unsigned kMaskBit = 0x80;
constexpr std::size_t kControlBytesMax = 125;
// Each compressed message would end with it, so it is not sent.
constexpr std::string_view kFlushMark("\0\0\xff\xff", 4);

std::size_t length_bytes_for(std::uint64_t length) {
  return length < 126 ? 0 : length <= 0xffff ? 2 : 8;
}

std::size_t length_bytes_in(unsigned second_byte) {
  const unsigned length = second_byte & ~kMaskBit;
  return length < 126 ? 0 : length == 126 ? 2 : 8;
}

void append_big_endian(std::string& out, std::uint64_t number, std::size_t bytes) {
  while (bytes-- > 0) out += static_cast<char>(number >> (8 * bytes));
}

}  // namespace

bool is_close_code(int code) {
  return (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) ||
         (code >= 3000 && code <= 4999);
}

std::string close_payload(int code, std::string_view reason) {
  std::string payload;
  if (!is_close_code(code)) return payload;
  reason = reason.substr(0, kControlBytesMax - 2);
  while (!is_valid_utf8(reason)) reason.remove_suffix(1);
  append_big_endian(payload, static_cast<std::uint64_t>(code), 2);
  return payload.append(reason);
}

std::string make_frame(Opcode opcode, std::string_view payload, std::optional<MaskKey> mask,
                       int window_bits) {
  constexpr std::size_t kCompressedFrom = 128;
  std::string compressed;
  if (window_bits >= 9 && payload.size() >= kCompressedFrom) {
    Deflater::shared(DeflateFormat::raw, window_bits).append(compressed, payload);
    compressed.resize(compressed.size() - kFlushMark.size());
  }
  const bool is_compressed = !compressed.empty() && compressed.size() < payload.size();
  if (is_compressed) payload = compressed;

  std::string frame;
  frame.reserve(14 + payload.size());
  const std::size_t more = length_bytes_for(payload.size());
  frame += static_cast<char>(kFinalBit | (is_compressed ? kCompressedBit : 0) |
                             static_cast<unsigned>(opcode));
  frame += static_cast<char>((mask ? kMaskBit : 0) | (more == 0   ? payload.size()
                                                      : more == 2 ? 126
                                                                  : 127));
  append_big_endian(frame, payload.size(), more);
  if (mask) frame.append(reinterpret_cast<const char*>(mask->data()), mask->size());
  frame.append(payload);
  if (mask) apply_mask(std::span(frame).last(payload.size()), *mask);
  return frame;
}

FrameReader::Found FrameReader::read(std::span<char>& input) {
  if (!has_head_) {
    if (!take_head(input)) return Found::nothing;
    if (!begin_frame()) return Found::fault;
  }
  if (!take_payload(input)) return Found::fault;
  if (taken_ < length_) return Found::nothing;
  has_head_ = false;
  head_bytes_ = 0;
  if (opcode_ == Opcode::close) return read_close() ? Found::close : Found::fault;
  if (is_control()) return opcode_ == Opcode::ping ? Found::ping : Found::pong;
  if ((head_[0] & kFinalBit) == 0) return Found::nothing;
  if (!end_message()) return Found::fault;
  return std::exchange(kind_, Opcode::continuation) == Opcode::text ? Found::text : Found::binary;
}

bool FrameReader::take_head(std::span<char>& input) {
  const auto needed = [this] {
    return 2 + length_bytes_in(head_[1]) + ((head_[1] & kMaskBit) != 0 ? 4 : 0);
  };
  if (head_bytes_ == 0 && input.size() >= head_.size()) {
    std::memcpy(head_.data(), input.data(), head_.size());
    head_bytes_ = static_cast<std::uint8_t>(needed());
    input = input.subspan(head_bytes_);
  }
  while (head_bytes_ < 2 || head_bytes_ < needed()) {
    if (input.empty()) return false;
    head_[head_bytes_++] = static_cast<unsigned char>(input.front());
    input = input.subspan(1);
  }
  has_head_ = true;
  return true;
}

bool FrameReader::begin_frame() {
  const std::size_t more = length_bytes_in(head_[1]);
  length_ = more == 0 ? head_[1] & ~kMaskBit : 0;
  for (std::size_t at = 0; at < more; ++at) length_ = length_ << 8U | head_[2 + at];
  std::copy_n(head_.begin() + 2 + more, mask_.size(), mask_.begin());
  opcode_ = static_cast<Opcode>(head_[0] & 0x0fU);
  taken_ = 0;

  const bool may_be_compressed =
      rules_.may_be_compressed && (opcode_ == Opcode::text || opcode_ == Opcode::binary);
  if ((head_[0] & (may_be_compressed ? 0x30U : 0x70U)) != 0)
    return refuse(kProtocolError, "a reserved bit is set");
  if ((head_[0] & 0x07U) > 2) return refuse(kProtocolError, "an opcode is unknown");
  if (((head_[1] & kMaskBit) != 0) != rules_.is_masked)
    return refuse(kProtocolError, "clients must mask their frames, and servers must not");
  if (more != length_bytes_for(length_) || length_ >> 63U != 0)
    return refuse(kProtocolError, "the length of a frame is malformed");
  if (!is_control()) return begin_data((head_[0] & kCompressedBit) != 0);
  control_.clear();
  return ((head_[0] & kFinalBit) != 0 && length_ <= kControlBytesMax) ||
         refuse(kProtocolError, "a control frame must be whole, and short");
}

bool FrameReader::begin_data(bool is_compressed) {
  if ((opcode_ == Opcode::continuation) != is_inside_message())
    return refuse(kProtocolError, "a fragment is out of place");
  if (!is_inside_message()) {
    kind_ = opcode_;
    is_compressed_ = is_compressed;
    fragments_ = final_blocks_ = wire_bytes_ = 0;
    if (is_compressed && !inflater_) inflater_.emplace(DeflateFormat::raw);
  }
  if (++fragments_ > rules_.fragments_max)
    return refuse(kMessageTooBig, "a message has too many fragments");
  wire_bytes_ += length_;
  // Compression can make a message longer.
  const std::uint64_t at_least =
      is_compressed_ ? (wire_bytes_ - std::min<std::uint64_t>(wire_bytes_, 1024)) / 2 : wire_bytes_;
  return at_least <= rules_.message_bytes_max || refuse(kMessageTooBig, "a message is too long");
}

bool FrameReader::take_payload(std::span<char>& input) {
  constexpr std::size_t kCompressedStep = 256;  // a byte can stand for 1,032
  const bool inflates = is_compressed_ && !is_control();
  const std::size_t before = message_.size();
  const std::span<char> piece = input.first(std::min<std::uint64_t>(
      {input.size(), length_ - taken_, inflates ? kCompressedStep : input.size()}));
  if (rules_.is_masked) apply_mask(piece, mask_, taken_);
  input = input.subspan(piece.size());
  taken_ += piece.size();
  if (inflates) return inflate({piece.data(), piece.size()});
  (is_control() ? control_ : message_).append(piece.data(), piece.size());
  return check_text(before);
}

// A sender may end its stream within a message, and go on. Each time costs a copy of the window.
bool FrameReader::inflate(std::string_view compressed) {
  while (!compressed.empty()) {
    if (inflater_->has_ended()) {
      if (++final_blocks_ > 8 + message_.size() / 1024)
        return refuse(kMessageTooBig, "a message has too many final blocks");
      inflater_->restart();
    }
    const std::size_t before = message_.size();
    const bool is_valid = inflater_->append(
        message_, compressed, std::min(kGrowthMax, rules_.message_bytes_max - before) + 1);
    if (!check_text(before)) return false;
    if (message_.size() > rules_.message_bytes_max)
      return refuse(kMessageTooBig, "a message is too long");
    if (!is_valid) return refuse(kInvalidPayload, "a compressed message is malformed");
  }
  return true;
}

bool FrameReader::check_text(std::size_t checked) {
  return kind_ != Opcode::text || begins_as_utf8(message_, checked) ||
         refuse(kInvalidPayload, "a text is not UTF-8");
}

bool FrameReader::end_message() {
  if (is_compressed_ && wire_bytes_ > 0) {
    if (!inflater_->has_ended() && !inflate(kFlushMark)) return false;
    if (!inflater_->is_at_boundary())
      return refuse(kInvalidPayload, "a compressed message is cut off");
  }
  if (!rules_.keeps_window) inflater_.reset();
  return kind_ != Opcode::text || !ends_inside_character(message_) ||
         refuse(kInvalidPayload, "a text is not UTF-8");
}

bool FrameReader::read_close() {
  code_ = kNoCloseCode;
  if (control_.empty()) return true;
  code_ = control_.size() < 2 ? 0
                              : static_cast<unsigned char>(control_[0]) * 256 +
                                    static_cast<unsigned char>(control_[1]);
  if (!is_close_code(code_)) return refuse(kProtocolError, "a close frame has an invalid code");
  control_.erase(0, 2);
  return is_valid_utf8(control_) ||
         refuse(kInvalidPayload, "the reason of a close frame is not UTF-8");
}

bool FrameReader::refuse(int code, std::string_view why) {
  code_ = code;
  control_ = why;
  return false;
}

}  // namespace coracle::net
