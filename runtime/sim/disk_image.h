// The bytes of a file on a disk or in a cache, stored in sectors, with holes. Internal to Disk.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>

namespace coracle::sim {

// The unit that a disk writes atomically.
inline constexpr std::uint64_t kSectorBytes = 512;
using Sector = std::array<std::byte, kSectorBytes>;
// One version of a sector; null means zeros. It never changes, so several images can share it.
using SectorRef = std::shared_ptr<const Sector>;

// Returns    how many sectors are needed for `bytes` bytes.
[[nodiscard]] constexpr std::uint64_t sectors_of(std::uint64_t bytes) {
  return bytes / kSectorBytes + (bytes % kSectorBytes == 0 ? 0 : 1);
}

// Returns    how many sectors contain the `bytes` bytes from `offset` on.
//   Requires   bytes > 0.
[[nodiscard]] constexpr std::uint64_t sectors_touched(std::uint64_t offset, std::uint64_t bytes) {
  return sectors_of(offset + bytes) - offset / kSectorBytes;
}

class Image {
 public:
  [[nodiscard]] std::uint64_t size() const { return size_; }
  // Grows it with zeros, or truncates it.
  void set_size(std::uint64_t bytes);

  [[nodiscard]] SectorRef sector(std::uint64_t index) const;
  // Replaces a sector. Data after the end of the file stays invisible, and the next set_size()
  // removes it.
  void put(std::uint64_t index, SectorRef version);

  // Returns    how many bytes were read.
  std::size_t read(std::span<std::byte> into, std::uint64_t offset) const;
  [[nodiscard]] std::string text(std::uint64_t offset = 0, std::size_t bytes = SIZE_MAX) const;

  // Flips a bit, in a new version of the sector.
  //   Requires   byte < size().
  void flip_bit(std::uint64_t byte, unsigned bit);

 private:
  std::uint64_t size_ = 0;
  std::map<std::uint64_t, SectorRef> sectors_;  // none is null
};

// Returns    a copy of that version with one bit flipped.
[[nodiscard]] SectorRef flipped(const SectorRef& version, std::uint64_t byte, unsigned bit);

}  // namespace coracle::sim
