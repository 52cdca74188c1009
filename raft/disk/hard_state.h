// The format of the file with term and vote. Pure functions over its bytes; hard_state_file.h reads
// and writes the file.
//
// The file has four slots of one 4096-byte block each, in two pairs. A save writes the same record
// into both slots of the pair that does not hold the newest one, and syncs once. So:
//   - whatever a crash does to the pair that is being written, the other pair still holds two
//     copies of the previous record;
//   - once synced, there are two copies of the newest record. If one block is damaged, its checksum
//     shows it, and it is repaired from the other: damage to one never undoes a vote. (D4)
// A pair without an intact slot is treated as a torn write, unless both slots have lost their
// magic. A clean stop writes the newest record into both pairs.
//
// Record (little endian, 8 bytes each; zeros up to the checksum):
//    0  magic "CORACLEV"        40  change      (its number)      80  change of the log
//    8  format, 5 to 7          48  saved       (saves before)    88  how many draws: d, up to 128
//   16  server                  56  term                          96  d draws, the latest last
//   24  directory               64  vote                        1120  how many known starts: k
//   32  start                   72  1 if a log was made, else 0 1128  k times server, directory,
//                                                                     start, drawn
//                                                               3176  accuser
// 3184  d checkpoints, 4 bytes each    3696  k checkpoints, likewise    4088  XXH3 of all before
// Releases before 0.3 ignore the accuser and the checkpoints, and write zeros there, which mean
// that nothing is known. Format 6 is for directories that were made by 0.0 (release_0_0.h). It also
// has the numbers of the cluster and of the directory from then: 4072 and 4080. Format 7 is the
// same as format 6, for all directories whose log needs release 3: earlier binaries refuse it
// before they can erase the checkpoints. Bit 31 of a checkpoint says that it was made in format 7.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/membership.h>
#include <coracle/raft/types.h>

namespace coracle::raft {

// What hard_state records about the log, so that a missing or truncated log is noticed.
struct LogMark {
  bool made = false;        // there is a log; recorded before its first entry
  ChangeNumber change = 0;  // the last change that was durable in it when this was saved

  friend bool operator==(const LogMark&, const LogMark&) = default;
};

// The numbers that a directory of the first release had. Segments of its log still name them.
struct FirstRelease {
  ClusterId cluster = 0;
  std::uint64_t directory = 0;  // 0: it was made by a later release

  friend bool operator==(const FirstRelease&, const FirstRelease&) = default;
};

struct HardStateRecord {
  ServerId server = kNobody;
  Incarnation incarnation{};
  HardState hard_state{};
  ChangeNumber change = 0;  // the last durable change that the record includes
  std::uint64_t saved = 0;  // one more with each save: the highest is the newest
  LogMark log{};
  Starts starts{};
  FirstRelease first_release{};
  bool needs_release_3 = false;

  friend bool operator==(const HardStateRecord&, const HardStateRecord&) = default;
};

inline constexpr std::size_t kSlotBytes = 4096;
inline constexpr std::size_t kSlots = 4;
inline constexpr std::size_t kPairBytes = 2 * kSlotBytes;
inline constexpr std::size_t kHardStateFileBytes = kSlots * kSlotBytes;

// One write, which must be synced before anything else is written.
struct SlotWrite {
  std::size_t offset = 0;
  std::vector<std::byte> bytes;
};

// Returns the whole file of a new directory: `record` in all four slots.
[[nodiscard]] SlotWrite first_write(const HardStateRecord& record);

// Returns the write that saves `record`: both slots of the pair that its number `saved` belongs to.
//   Requires   that `saved` is one higher than in the newest record.
[[nodiscard]] SlotWrite save_write(const HardStateRecord& record);

// The contents of a file.
struct ReadHardState {
  HardStateRecord record;            // the newest intact one; of kNobody if it is unreadable
  std::size_t slot = 0;              // the slot that it was found in
  std::string refusal;               // why a server must not start on it; empty if it may
  std::vector<std::string> repairs;  // the damaged slots, one sentence each
  bool must_be_replaced = false;  // the whole file: its slots have the format of the first release
};

// Reads a whole file. It is refused if its length is wrong, no slot is intact, a slot has an
// unknown format, or it belongs to another server (D7).
[[nodiscard]] ReadHardState read_hard_state(std::span<const std::byte> file, ServerId self);

// The record that was found may be only in the page cache, or only in one slot. Returns the two
// writes that make it durable in both slots of its pair. They must come before the first save. The
// slot that it was found in comes last, so that the only intact copy is never at risk. (D10)
[[nodiscard]] std::array<SlotWrite, 2> rewrites(const ReadHardState& found);

}  // namespace coracle::raft
