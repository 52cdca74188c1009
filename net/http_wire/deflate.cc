#include <coracle/net/http_wire/deflate.h>

#include <zlib.h>

#include <algorithm>
#include <map>
#include <new>
#include <vector>

namespace coracle::net {
namespace {

constexpr std::size_t kZlibStepBytes = std::size_t{16} << 10;

int zlib_bits(DeflateFormat format, int window_bits) {
  return format == DeflateFormat::raw ? -window_bits : 16 + window_bits;
}

// Calls `step` with some input, and with `room` bytes at the end of `out`.
template <class Step>
int zlib_step(z_stream& stream, std::string_view& input, std::string& out, std::size_t room,
              Step step) {
  const std::size_t offered = std::min<std::size_t>(input.size(), 1U << 30U);
  out.resize(out.size() + room);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(input.data()));  // it only reads
  stream.avail_in = static_cast<uInt>(offered);
  stream.next_out = reinterpret_cast<Bytef*>(out.data() + out.size() - room);
  stream.avail_out = static_cast<uInt>(room);
  const int result = step(offered == input.size());
  input.remove_prefix(offered - stream.avail_in);
  out.resize(out.size() - stream.avail_out);
  if (result == Z_MEM_ERROR) throw std::bad_alloc();
  return result;
}

}  // namespace

Deflater::Deflater(DeflateFormat format, int window_bits) : stream_(std::make_unique<z_stream>()) {
  constexpr int kLevel = 3;  // the last of zlib's fast levels
  if (deflateInit2_(stream_.get(), kLevel, Z_DEFLATED, zlib_bits(format, window_bits), 8,
                    Z_DEFAULT_STRATEGY, ZLIB_VERSION, sizeof(z_stream)) != Z_OK)
    throw std::bad_alloc();
}

Deflater::~Deflater() { deflateEnd(stream_.get()); }

void Deflater::append(std::string& out, std::string_view text, bool is_last) {
  const auto step = [&](bool is_all) {
    return deflate(stream_.get(), is_last && is_all ? Z_FINISH : Z_SYNC_FLUSH);
  };
  const std::size_t room = std::min(kZlibStepBytes, text.size() + 64);
  while (zlib_step(*stream_, text, out, room, step) != Z_STREAM_END) {
    if (text.empty() && stream_->avail_out > 0) return;
  }
}

Deflater& Deflater::shared(DeflateFormat format, int window_bits) {
  thread_local std::map<int, Deflater> all;
  Deflater& one =
      all.try_emplace(zlib_bits(format, window_bits), format, window_bits).first->second;
  deflateReset(one.stream_.get());
  return one;
}

Inflater::Inflater(DeflateFormat format) : stream_(std::make_unique<z_stream>()), format_(format) {
  if (inflateInit2_(stream_.get(), zlib_bits(format, 15), ZLIB_VERSION, sizeof(z_stream)) != Z_OK)
    throw std::bad_alloc();
}

Inflater::~Inflater() { inflateEnd(stream_.get()); }

bool Inflater::append(std::string& out, std::string_view& input, std::size_t bytes_max) {
  const auto step = [this](bool /*is_all*/) { return inflate(stream_.get(), Z_SYNC_FLUSH); };
  for (const std::size_t begin = out.size(); !has_ended_ && out.size() - begin < bytes_max;) {
    const std::size_t made = out.size() - begin;
    const std::size_t room =
        std::min({kZlibStepBytes, bytes_max - made, 64 + made + 4 * input.size()});
    const int result = zlib_step(*stream_, input, out, room, step);
    has_ended_ = result == Z_STREAM_END;
    if (result != Z_OK && result != Z_BUF_ERROR && !has_ended_) return false;
    if (input.empty() && stream_->avail_out > 0) break;
  }
  return true;
}

bool Inflater::is_at_boundary() const { return has_ended_ || (stream_->data_type & 128) != 0; }

void Inflater::restart() {
  std::vector<Bytef> window(format_ == DeflateFormat::raw ? 1U << 15U : 0);
  uInt size = 0;
  if (!window.empty()) inflateGetDictionary(stream_.get(), window.data(), &size);
  inflateReset(stream_.get());
  if (size > 0) inflateSetDictionary(stream_.get(), window.data(), size);
  has_ended_ = false;
}

}  // namespace coracle::net
