#include <coracle/raft/disk/snapshot_file.h>

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <new>
#include <utility>

#include <coracle/raft/disk/snapshot_decoder.h>
#include <coracle/raft/log/little_endian.h>
#include <coracle/runtime/core/copy_bytes.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

constexpr std::uint64_t kMagic = 0x53454C4341524F43U;  // "CORACLES"
constexpr std::size_t kSnapshotHeaderChecked = kSnapshotHeaderBytes - 8;
constexpr std::size_t kBlockHeaderBytes = 16;
constexpr std::size_t kBlockData = 8;
constexpr std::size_t kBlockIsLast = 12;

SnapshotHeader read_header(std::span<const std::byte> block, const std::string& path) {
  const auto word = [&](std::size_t n) { return get_little_endian<std::uint64_t>(block, 8 * n); };
  if (block.size() < kSnapshotHeaderBytes || word(0) != kMagic ||
      word(kSnapshotHeaderChecked / 8) != XXH3_64bits(block.data(), kSnapshotHeaderChecked)) {
    throw Error(EBADMSG, "read", path + " (the header, bytes 0 to 4095)");
  }
  const bool names_release = word(1) >= 2;
  const Release release =
      names_release ? Release{.number = word(7), .behaviour = word(8)} : kUnnamedRelease;
  if (word(1) == 0 || word(1) > kSnapshotFormat || release.number > kNewestRelease) {
    const Release newest{.number = kNewestRelease, .behaviour = release.behaviour};
    throw Error(ENOTSUP, "read", path + " (" + advice_for(newest, release) + ")");
  }
  return {.id = word(2),
          .cluster = word(3),
          .position = {.term = word(4), .index = word(5)},
          .log_time = static_cast<std::int64_t>(word(6)),
          .release = release};
}

// Computes the checksum of a block, whose data may come in pieces.
class BlockCheck {
 public:
  BlockCheck(std::span<const std::byte> header, std::uint64_t id, std::uint64_t number)
      : expected_(get_little_endian<std::uint64_t>(header, 0)),
        bytes_(get_little_endian<std::uint32_t>(header, kBlockData)),
        is_last_(get_little_endian<std::uint32_t>(header, kBlockIsLast) == 1) {
    if (state_ == nullptr) throw std::bad_alloc();
    XXH3_64bits_reset_withSeed(state_.get(), id ^ number);
    XXH3_64bits_update(state_.get(), header.data() + kBlockData, kBlockHeaderBytes - kBlockData);
  }

  void add(std::span<const std::byte> data) {
    if (!data.empty()) XXH3_64bits_update(state_.get(), data.data(), data.size());
    added_ += data.size();
  }
  [[nodiscard]] std::size_t added() const { return added_; }
  [[nodiscard]] std::size_t missing() const { return bytes_ - added_; }
  [[nodiscard]] std::uint64_t checksum() const { return XXH3_64bits_digest(state_.get()); }
  [[nodiscard]] bool is_sound() const { return checksum() == expected_; }
  [[nodiscard]] bool is_last() const { return is_last_; }

 private:
  std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state_{XXH3_createState(),
                                                                  XXH3_freeState};
  std::uint64_t expected_;
  std::size_t bytes_;
  bool is_last_;
  std::size_t added_ = 0;
};

std::string invalid_block(const std::string& path, std::uint64_t offset) {
  return path + " (byte " + std::to_string(offset) + " is not a valid block)";
}

}  // namespace

// ---- Writing ----

std::vector<std::byte> snapshot_header_block(const SnapshotHeader& header) {
  std::vector<std::byte> block(kSnapshotHeaderBytes);
  const bool names_release = header.release != kUnnamedRelease;
  const std::array<std::uint64_t, 9> words{kMagic,
                                           names_release ? kSnapshotFormat : 1,
                                           header.id,
                                           header.cluster,
                                           header.position.term,
                                           header.position.index,
                                           static_cast<std::uint64_t>(header.log_time),
                                           names_release ? header.release.number : 0,
                                           names_release ? header.release.behaviour : 0};
  for (std::size_t i = 0; i < words.size(); ++i) put_little_endian(block, 8 * i, words[i]);
  put_little_endian(block, kSnapshotHeaderChecked,
                    std::uint64_t{XXH3_64bits(block.data(), kSnapshotHeaderChecked)});
  return block;
}

void frame_snapshot_block(std::span<const std::byte> block, bool is_last, std::uint64_t id,
                          std::uint64_t number, std::vector<std::byte>& out) {
  out.resize(kBlockHeaderBytes + block.size());
  put_little_endian(out, kBlockData, static_cast<std::uint32_t>(block.size()));
  put_little_endian(out, kBlockIsLast, std::uint32_t{is_last});
  bytes_detail::copy_bytes(block, out.data() + kBlockHeaderBytes);
  BlockCheck check(out, id, number);
  check.add(block);
  put_little_endian(out, 0, check.checksum());
}

Task<SnapshotFileWriter> SnapshotFileWriter::make(std::string path, SnapshotHeader header) {
  File file = co_await File::open(path, OpenMode::replace);
  const std::vector<std::byte> block = snapshot_header_block(header);
  co_await file.write_at(block, 0);
  co_return SnapshotFileWriter(std::move(file), header.id);
}

Task<> SnapshotFileWriter::write_block(std::span<const std::byte> block, bool is_last) {
  frame_snapshot_block(block, is_last, id_, blocks_++, buffer_);
  const TimePoint begin = now();
  co_await file_.write_durably_at(buffer_, offset_);
  offset_ += buffer_.size();
  if (!is_last) co_await sleep_for(3 * (now() - begin));
}

// ---- Reading ----

Task<SnapshotFileReader> SnapshotFileReader::open(std::string path) {
  File file = co_await File::open(path, OpenMode::read);
  const std::uint64_t size = co_await file.size();
  std::vector<std::byte> block(kSnapshotHeaderBytes);
  const std::size_t read = co_await file.read_at(block, 0);
  block.resize(read);
  const SnapshotHeader header = read_header(block, path);
  co_return SnapshotFileReader(std::move(file), header, size);
}

Task<bool> SnapshotFileReader::read_block(std::vector<std::byte>& out) {
  if (is_over_) co_return false;
  const std::string place = invalid_block(file_.path(), offset_);
  block_.resize(kBlockHeaderBytes);
  std::size_t read = co_await file_.read_at(block_, offset_);
  if (read < block_.size()) throw Error(EBADMSG, "read", place);
  BlockCheck check(block_, header_.id, blocks_);
  const std::size_t bytes = check.missing();
  if (bytes > size_ - offset_ - kBlockHeaderBytes) throw Error(EBADMSG, "read", place);
  if (bytes > kUncheckedBytesMax) {
    const bool is_sound = co_await is_sound_block();
    if (!is_sound) throw Error(EBADMSG, "read", place);
  }
  block_.resize(kBlockHeaderBytes + bytes);
  const auto rest = std::span(block_).subspan(kBlockHeaderBytes);
  read = co_await file_.read_at(rest, offset_ + kBlockHeaderBytes);
  check.add(rest);
  if (read < rest.size() || !check.is_sound()) throw Error(EBADMSG, "read", place);
  ++blocks_;
  offset_ += block_.size();
  is_over_ = check.is_last();
  out.insert(out.end(), rest.begin(), rest.end());
  co_return true;
}

Task<bool> SnapshotFileReader::is_sound_block() {
  BlockCheck check(block_, header_.id, blocks_);
  std::vector<std::byte> piece(kUncheckedBytesMax);
  while (check.missing() > 0) {
    piece.resize(std::min(piece.size(), check.missing()));
    const std::size_t read =
        co_await file_.read_at(piece, offset_ + kBlockHeaderBytes + check.added());
    if (read < piece.size()) co_return false;
    check.add(piece);
  }
  co_return check.is_sound();
}

Task<std::string> find_damage(std::string path) {
  try {
    SnapshotFileReader reader = co_await SnapshotFileReader::open(path);
    std::vector<std::byte> block;
    for (bool has_more = true; has_more; block.clear()) {
      has_more = co_await reader.read_block(block);
    }
  } catch (const Error& error) {
    if (error.code() != std::errc::bad_message) throw;
    co_return error.subject();
  }
  co_return std::string();
}

// ---- Reading a stream ----

struct SnapshotDecoder::Block {
  BlockCheck check;
};

SnapshotDecoder::SnapshotDecoder(std::string name) : name_(std::move(name)) {}
SnapshotDecoder::SnapshotDecoder(SnapshotDecoder&& other) noexcept = default;
SnapshotDecoder::~SnapshotDecoder() = default;

void SnapshotDecoder::add(std::span<const std::byte> piece, std::vector<std::byte>* out) {
  while (!piece.empty()) {
    if (is_over_) {
      throw Error(EBADMSG, "read",
                  name_ + " (other data follows its end, at byte " + std::to_string(offset_) + ")");
    }
    if (!header_) {
      if (!fill_head(piece, kSnapshotHeaderBytes)) return;
      header_ = read_header(std::exchange(head_, {}), name_);
      offset_ = kSnapshotHeaderBytes;
      continue;
    }
    if (block_ == nullptr) {
      if (!fill_head(piece, kBlockHeaderBytes)) return;
      block_ = std::make_unique<Block>(Block{{std::exchange(head_, {}), header_->id, blocks_++}});
    }
    take_data(piece, out);
  }
}

bool SnapshotDecoder::fill_head(std::span<const std::byte>& piece, std::size_t bytes) {
  const auto taken = piece.first(std::min(piece.size(), bytes - head_.size()));
  head_.insert(head_.end(), taken.begin(), taken.end());
  piece = piece.subspan(taken.size());
  return head_.size() == bytes;
}

void SnapshotDecoder::take_data(std::span<const std::byte>& piece, std::vector<std::byte>* out) {
  BlockCheck& check = block_->check;
  const auto data = piece.first(std::min(piece.size(), check.missing()));
  piece = piece.subspan(data.size());
  check.add(data);
  if (out != nullptr) out->insert(out->end(), data.begin(), data.end());
  if (check.missing() > 0) return;
  if (!check.is_sound()) throw Error(EBADMSG, "read", invalid_block(name_, offset_));
  is_over_ = check.is_last();
  offset_ += kBlockHeaderBytes + check.added();
  block_.reset();
}

std::uint64_t SnapshotDecoder::unchecked_bytes() const {
  return block_ == nullptr ? 0 : block_->check.added();
}

void SnapshotDecoder::finish() const {
  if (is_over_) return;
  const std::uint64_t bytes =
      offset_ + (block_ == nullptr ? head_.size() : kBlockHeaderBytes + unchecked_bytes());
  if (bytes == 0) throw Error(EBADMSG, "read", name_ + " (it is empty)");
  throw Error(EBADMSG, "read",
              name_ + " (it ends too early, after " + std::to_string(bytes) +
                  " bytes, or the length of its last block is damaged)");
}

}  // namespace coracle::raft
