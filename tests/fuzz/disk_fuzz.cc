// A data directory as a crash, a disk, a person or a bad copy may have left it: hard_state and two
// segments of the log. It is accepted, or refused with a reason. Checksums are correct before
// damage is done; otherwise the code behind them would never be reached.
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/log_record.h>
#include <coracle/raft/disk/log_scan.h>
#include <coracle/raft/disk/log_segment.h>
#include <coracle/runtime/check.h>
#include "tests/fuzz/choices.h"

namespace {

using namespace coracle::raft;
using coracle::fuzz::Choices;
using Bytes = std::vector<std::byte>;

constexpr ServerId kServer = 2;
constexpr Incarnation kLife{.directory = 3, .start = 4};

// The content of the last record; the next one mostly continues from there.
struct Last {
  std::uint64_t change = 0;
  std::uint64_t hard_state = 1;
  LogPosition position{.term = 1, .index = 0};
};

void damage(Choices& choices, Bytes& file, std::uint64_t bytes_max) {
  for (std::uint64_t count = choices.below(bytes_max + 1); count > 0; --count) {
    const std::size_t at = (std::size_t{choices.byte()} << 8U | choices.byte()) % file.size();
    file[at] ^= std::byte{choices.byte()};
  }
  if (choices.below(32) == 1) file.resize(file.size() - choices.byte());
}

Bytes hard_state_file(Choices& choices) {
  Bytes file;
  for (std::size_t slot = 0; slot < kSlots; ++slot) {
    HardStateRecord record{.server = kServer, .incarnation = kLife};
    record.incarnation.start = choices.near(kLife.start);
    record.hard_state = {.term = choices.near(3), .vote = choices.near(1)};
    record.change = choices.near(9);
    record.saved = choices.near(slot / 2);
    record.log = {.made = choices.below(32) != 1, .change = choices.near(3)};
    const SlotWrite written = first_write(record);
    file.insert(file.end(), written.bytes.begin(), written.bytes.begin() + kSlotBytes);
  }
  damage(choices, file, 5);
  return file;
}

LogRecord next_record(Choices& choices, Last& last, std::size_t offset) {
  LogRecord record;
  const bool truncates = choices.below(8) == 1;
  record.kind = truncates ? RecordKind::truncation : RecordKind::entry;
  record.change = last.change = choices.near(last.change + 1);
  record.hard_state = last.hard_state = choices.near(last.hard_state);
  record.position.term = last.position.term = choices.near(last.position.term);
  record.position.index = last.position.index =
      choices.near(truncates ? last.position.index - 1 : last.position.index + 1);
  record.log_time = static_cast<std::int64_t>(choices.near(5));
  record.batch_offset = static_cast<std::uint32_t>(choices.near(offset));
  constexpr unsigned kKinds = static_cast<unsigned>(kLastEntryKind) + 2;  // one is unknown
  if (!truncates) record.entry_kind = static_cast<EntryKind>(choices.byte() % kKinds);
  if (!truncates) record.data = choices.bytes(choices.below(32));
  return record;
}

Bytes segment_file(Choices& choices, std::uint64_t number, Last& last) {
  const SegmentHeader header{.server = choices.near(kServer),
                             .directory = choices.near(kLife.directory),
                             .number = choices.near(number),
                             .size = kSegmentHeaderBytes + 4096};
  Bytes file = segment_header_block(header);
  for (std::uint64_t count = choices.below(24); count > 0 && !choices.empty(); --count) {
    append_record(file, next_record(choices, last, file.size()), header.seed());
  }
  file.resize(header.size);
  damage(choices, file, 3);
  return file;
}

void start(Choices& choices) {
  const ReadHardState found = read_hard_state(hard_state_file(choices), kServer);
  if (!found.refusal.empty()) return;
  CORACLE_CHECK(found.slot < kSlots, "a record must be in a slot");
  static_cast<void>(rewrites(found));

  LogScan scan(found.record);
  Last last;
  bool accepted = true;
  for (std::uint64_t number = 1; number <= 2 && accepted; ++number) {
    accepted = scan.add(segment_name(number), segment_file(choices, number, last));
  }
  accepted = accepted && scan.finish(found.record);
  CORACLE_CHECK(accepted == scan.refusal().empty(), "a refusal must have a reason");
  if (!accepted) return;
  CORACLE_CHECK(scan.current() >= 1 && scan.current() <= scan.headers().back().number,
                "an accepted log must have a place to continue");
  CORACLE_CHECK(scan.terms().last_index() == 0 || scan.terms().last().term > 0,
                "entries must have terms");
}

// Files that consist of the input itself.
void read_raw(std::span<const std::byte> bytes) {
  std::string why;
  if (const auto header = read_segment_header(bytes, why)) scan_segment(bytes, *header, {});
  static_cast<void>(read_record(bytes, 0));
  static_cast<void>(read_hard_state(bytes, kServer));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  read_raw(std::as_bytes(std::span(data, size)));
  Choices choices(data, size);
  start(choices);
  return 0;
}
