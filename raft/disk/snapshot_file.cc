#include <coracle/raft/disk/snapshot_file.h>

#include <xxhash.h>

#include <array>
#include <cerrno>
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

std::uint64_t checksum_of(std::span<const std::byte> block, std::uint64_t id,
                          std::uint64_t number) {
  const auto checked = block.subspan(kBlockData);
  return XXH3_64bits_withSeed(checked.data(), checked.size(), id ^ number);
}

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
  put_little_endian(out, 0, checksum_of(out, id, number));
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
  const std::size_t bytes = get_little_endian<std::uint32_t>(block_, kBlockData);
  if (bytes > size_ - offset_ - kBlockHeaderBytes) throw Error(EBADMSG, "read", place);
  block_.resize(kBlockHeaderBytes + bytes);
  const auto rest = std::span(block_).subspan(kBlockHeaderBytes);
  read = co_await file_.read_at(rest, offset_ + kBlockHeaderBytes);
  const bool is_valid = read == rest.size() && get_little_endian<std::uint64_t>(block_, 0) ==
                                                   checksum_of(block_, header_.id, blocks_);
  if (!is_valid) throw Error(EBADMSG, "read", place);
  ++blocks_;
  offset_ += block_.size();
  is_over_ = get_little_endian<std::uint32_t>(block_, kBlockIsLast) == 1;
  out.insert(out.end(), rest.begin(), rest.end());
  co_return true;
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

void SnapshotDecoder::add(std::span<const std::byte> piece, std::vector<std::byte>* out) {
  pending_.insert(pending_.end(), piece.begin(), piece.end());
  std::size_t taken = 0;
  while (const std::size_t bytes = take(std::span(pending_).subspan(taken), out)) {
    taken += bytes;
    offset_ += bytes;
  }
  pending_.erase(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(taken));
}

std::size_t SnapshotDecoder::take(std::span<const std::byte> bytes, std::vector<std::byte>* out) {
  if (!header_) {
    if (bytes.size() < kSnapshotHeaderBytes) return 0;
    header_ = read_header(bytes, name_);
    return kSnapshotHeaderBytes;
  }
  if (is_over_ && !bytes.empty()) {
    throw Error(EBADMSG, "read",
                name_ + " (other data follows its end, at byte " + std::to_string(offset_) + ")");
  }
  if (bytes.size() < kBlockHeaderBytes) return 0;
  const std::size_t size = kBlockHeaderBytes + get_little_endian<std::uint32_t>(bytes, kBlockData);
  if (bytes.size() < size) return 0;
  const auto block = bytes.first(size);
  if (get_little_endian<std::uint64_t>(block, 0) != checksum_of(block, header_->id, blocks_++))
    throw Error(EBADMSG, "read", invalid_block(name_, offset_));
  is_over_ = get_little_endian<std::uint32_t>(block, kBlockIsLast) == 1;
  if (out != nullptr) out->insert(out->end(), block.begin() + kBlockHeaderBytes, block.end());
  return size;
}

void SnapshotDecoder::finish() const {
  if (is_over_) return;
  if (offset_ + pending_.size() == 0) throw Error(EBADMSG, "read", name_ + " (it is empty)");
  throw Error(EBADMSG, "read",
              name_ + " (it ends too early, after " + std::to_string(offset_ + pending_.size()) +
                  " bytes, or the length of its last block is damaged)");
}

}  // namespace coracle::raft
