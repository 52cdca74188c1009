// The content of a file: the state that programs see, the durable state, and the changes between
// them. Internal to Disk, which documents the rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include <coracle/runtime/random.h>
#include <coracle/runtime/sim/disk_image.h>
#include <coracle/runtime/sim/disk_ranges.h>

namespace coracle::sim {

// One unsynced write or change of size.
struct ContentChange {
  std::uint64_t first = 0;              // the index of the first of `sectors`
  std::vector<SectorRef> sectors = {};  // the complete sectors after this change
  std::uint64_t size = 0;               // the size of the file after this change
  bool cuts = false;                    // true if it truncates the file to `size`
};

class FileContent {
 public:
  [[nodiscard]] const Image& cached() const { return cached_; }
  [[nodiscard]] const Image& durable() const { return durable_; }
  [[nodiscard]] const SectorRanges& room() const { return room_; }
  // Returns    the unsynced sectors that have never reached the disk.
  [[nodiscard]] std::vector<std::uint64_t> new_sectors() const;
  // Returns    how often the content has changed.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

  void write(std::span<const std::byte> bytes, std::uint64_t offset, bool is_direct = false);
  void resize(std::uint64_t bytes);
  // Reserves space for these bytes, and grows the file to hold them.
  void allocate(std::uint64_t offset, std::uint64_t length);

  // Makes the current state durable. Takes time in proportion to the unsynced changes.
  void sync();
  // Makes a sync fail: a part of the unsynced changes reaches the disk, and the rest never will.
  void fail_sync(Random& random);
  // Forgets what failed syncs have left in the cache, so that programs read the durable state.
  //   Requires   no unsynced changes.
  void drop_cache();
  // Called on a power failure: the cache is lost.
  //   Returns    which unsynced changes were kept: "none", "all", "first", "sectors"; an empty text
  //              if all were synced.
  std::string_view lose_power(Random& random);

  void flip_bit(std::uint64_t byte, unsigned bit);

 private:
  void record(ContentChange change);
  void forget_unsynced();

  Image cached_;
  Image durable_;
  std::deque<ContentChange> unsynced_;  // leads from durable_ to cached_, unless a sync has failed
  std::uint64_t unsynced_sectors_ = 0;
  bool has_failed_ = false;  // a sync, since the cache was last dropped
  // Sectors whose first sync has failed. While they are cached, they never reach the disk.
  std::set<std::uint64_t> stranded_;
  SectorRanges room_;
  std::uint64_t changes_ = 0;
};

}  // namespace coracle::sim
