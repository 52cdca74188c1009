// Compresses and decompresses with zlib, piece by piece.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

struct z_stream_s;  // NOLINT(readability-identifier-naming): zlib's

namespace coracle::net {

enum class DeflateFormat : std::uint8_t { raw, gzip };

// More than this is compressed on a worker thread.
inline constexpr std::size_t kDeflatedOnLoopBytesMax = std::size_t{64} << 10;

class Deflater {
 public:
  static constexpr std::size_t kMemoryBytes = std::size_t{270} << 10;

  //   Requires   9 to 15 bits.
  explicit Deflater(DeflateFormat format, int window_bits = 15);
  ~Deflater();

  // Appends so much that a reader gets all of `text`; with `is_last`, also the end of the stream.
  void append(std::string& out, std::string_view text, bool is_last = false);

  // Returns    one that begins a new stream. It belongs to this thread: use it without an await.
  [[nodiscard]] static Deflater& shared(DeflateFormat format, int window_bits = 15);

 private:
  std::unique_ptr<z_stream_s> stream_;
};

class Inflater {
 public:
  static constexpr std::size_t kMemoryBytes = std::size_t{40} << 10;

  explicit Inflater(DeflateFormat format);
  ~Inflater();

  // Takes bytes from `input`, until there are no more, `bytes_max` have been appended, or the
  // stream has ended.
  //   Returns    false if they are malformed.
  [[nodiscard]] bool append(std::string& out, std::string_view& input, std::size_t bytes_max);

  [[nodiscard]] bool has_ended() const { return has_ended_; }
  // Returns    whether it is between two blocks.
  [[nodiscard]] bool is_at_boundary() const;
  // Expects another stream. A raw one may refer to what came before.
  void restart();

 private:
  std::unique_ptr<z_stream_s> stream_;
  DeflateFormat format_;
  bool has_ended_ = false;
};

}  // namespace coracle::net
