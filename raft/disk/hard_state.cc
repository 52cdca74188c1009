#include <coracle/raft/disk/hard_state.h>

#include <xxhash.h>

#include <algorithm>
#include <optional>

#include <coracle/raft/disk/release_0_0.h>
#include <coracle/raft/log/little_endian.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {
namespace {

constexpr std::uint64_t kSlotMagic = 0x56454C4341524F43U;  // "CORACLEV"
constexpr std::uint64_t kFormat = 5;
constexpr std::uint64_t kFormatOfConverted = 6;
constexpr std::uint64_t kFormatOfRelease3 = 7;
constexpr std::size_t kSlotChecked = kSlotBytes - 8;         // and then the checksum
constexpr std::size_t kFirstRelease = kSlotChecked / 8 - 2;  // the last two words before it

void put(std::span<std::byte> out, std::size_t word, std::uint64_t value) {
  put_little_endian(out, word * 8, value);
}

std::uint64_t get(std::span<const std::byte> in, std::size_t word) {
  return get_little_endian<std::uint64_t>(in, word * 8);
}

// Where lists begin, in words.
constexpr std::size_t kDraws = 11;
constexpr std::size_t kKnownStarts = kDraws + 1 + kDrawsKept;
constexpr std::size_t kKnownStartWords = 4;
constexpr std::size_t kAccuser = kKnownStarts + 1 + kMembersMax * kKnownStartWords;
// These have 4 bytes each, and their places are in bytes.
constexpr std::size_t kCheckpoints = (kAccuser + 1) * 8;
constexpr std::size_t kKnownCheckpoints = kCheckpoints + 4 * kDrawsKept;
static_assert(kCheckpoints == 3184 && kKnownCheckpoints + 4 * kMembersMax <= kFirstRelease * 8);

Starts starts_of(std::span<const std::byte> slot) {
  Starts starts;
  const std::uint64_t draws = std::min<std::uint64_t>(get(slot, kDraws), kDrawsKept);
  for (std::size_t i = 1; i <= draws; ++i) starts.draws.push_back(get(slot, kDraws + i));
  for (std::size_t i = 0; i < draws; ++i) {
    starts.checkpoints.push_back(get_little_endian<std::uint32_t>(slot, kCheckpoints + 4 * i));
  }
  if (std::ranges::count(starts.checkpoints, 0U) == std::ssize(starts.draws)) {
    starts.checkpoints.clear();
  }
  starts.accuser = get(slot, kAccuser);
  const std::uint64_t known = std::min<std::uint64_t>(get(slot, kKnownStarts), kMembersMax);
  for (std::size_t i = 0; i < known; ++i) {
    const std::size_t word = kKnownStarts + 1 + i * kKnownStartWords;
    starts.known.push_back({.server = get(slot, word),
                            .directory = get(slot, word + 1),
                            .start = get(slot, word + 2),
                            .drawn = get(slot, word + 3)});
    starts.known.back().checkpoint =
        get_little_endian<std::uint32_t>(slot, kKnownCheckpoints + 4 * i);
  }
  return starts;
}

void put_starts(std::span<std::byte> slot, const Starts& starts) {
  CORACLE_CHECK(starts.draws.size() <= kDrawsKept, "a record must hold at most kDrawsKept draws");
  CORACLE_CHECK(starts.known.size() <= kMembersMax,
                "a record must hold at most kMembersMax known starts");
  put(slot, kDraws, starts.draws.size());
  for (std::size_t i = 0; i < starts.draws.size(); ++i) put(slot, kDraws + 1 + i, starts.draws[i]);
  for (std::size_t i = 0; i < std::min(starts.checkpoints.size(), starts.draws.size()); ++i) {
    put_little_endian(slot, kCheckpoints + 4 * i, starts.checkpoints[i]);
  }
  put(slot, kAccuser, starts.accuser);
  put(slot, kKnownStarts, starts.known.size());
  for (std::size_t i = 0; i < starts.known.size(); ++i) {
    const std::size_t word = kKnownStarts + 1 + i * kKnownStartWords;
    put(slot, word, starts.known[i].server);
    put(slot, word + 1, starts.known[i].directory);
    put(slot, word + 2, starts.known[i].start);
    put(slot, word + 3, starts.known[i].drawn);
    put_little_endian(slot, kKnownCheckpoints + 4 * i, starts.known[i].checkpoint);
  }
}

HardStateRecord record_of(std::span<const std::byte> slot) {
  if (get(slot, 1) == release_0_0::kHardStateFormat) return release_0_0::read_record(slot);
  const bool is_converted = get(slot, 1) >= kFormatOfConverted;
  return {.server = get(slot, 2),
          .incarnation = {.directory = get(slot, 3), .start = get(slot, 4)},
          .hard_state = {.term = get(slot, 7), .vote = get(slot, 8)},
          .change = get(slot, 5),
          .saved = get(slot, 6),
          .log = {.made = get(slot, 9) != 0, .change = get(slot, 10)},
          .starts = starts_of(slot),
          .first_release = {.cluster = is_converted ? get(slot, kFirstRelease) : 0,
                            .directory = is_converted ? get(slot, kFirstRelease + 1) : 0},
          .needs_release_3 = get(slot, 1) == kFormatOfRelease3};
}

void put_record(std::span<std::byte> slot, const HardStateRecord& record) {
  const bool is_converted = record.first_release.directory != 0;
  std::uint64_t format = is_converted ? kFormatOfConverted : kFormat;
  if (record.needs_release_3) format = kFormatOfRelease3;
  const std::array<std::uint64_t, kDraws> words = {kSlotMagic,
                                                   format,
                                                   record.server,
                                                   record.incarnation.directory,
                                                   record.incarnation.start,
                                                   record.change,
                                                   record.saved,
                                                   record.hard_state.term,
                                                   record.hard_state.vote,
                                                   record.log.made ? 1U : 0U,
                                                   record.log.change};
  for (std::size_t word = 0; word < words.size(); ++word) put(slot, word, words[word]);
  put_starts(slot, record.starts);
  put(slot, kFirstRelease, record.first_release.cluster);
  put(slot, kFirstRelease + 1, record.first_release.directory);
  put(slot, kSlotChecked / 8, XXH3_64bits(slot.data(), kSlotChecked));
}

bool is_intact(std::span<const std::byte> slot) {
  return get(slot, 0) == kSlotMagic &&
         get(slot, kSlotChecked / 8) == XXH3_64bits(slot.data(), kSlotChecked);
}

bool is_known_format(std::uint64_t format) {
  return format == release_0_0::kHardStateFormat ||
         (format >= kFormat && format <= kFormatOfRelease3);
}

std::vector<std::byte> copies_of(const HardStateRecord& record, std::size_t slots) {
  std::vector<std::byte> bytes(slots * kSlotBytes);
  for (std::size_t slot = 0; slot < slots; ++slot) {
    put_record(std::span(bytes).subspan(slot * kSlotBytes, kSlotBytes), record);
  }
  return bytes;
}

constexpr std::string_view kCouldVoteTwice =
    ". Without it this server could vote twice in a term: leave this server off (see \"Lost "
    "disk\" in docs/operate/cluster.md)";

std::string at_byte(std::size_t offset) {
  return "the record at byte " + std::to_string(offset) + " of hard_state";
}

}  // namespace

SlotWrite first_write(const HardStateRecord& record) {
  return {.offset = 0, .bytes = copies_of(record, kSlots)};
}

SlotWrite save_write(const HardStateRecord& record) {
  return {.offset = record.saved % 2 * kPairBytes, .bytes = copies_of(record, 2)};
}

std::array<SlotWrite, 2> rewrites(const ReadHardState& found) {
  const std::size_t intact = found.slot;
  const std::size_t copy = intact ^ 1U;
  return {SlotWrite{.offset = copy * kSlotBytes, .bytes = copies_of(found.record, 1)},
          SlotWrite{.offset = intact * kSlotBytes, .bytes = copies_of(found.record, 1)}};
}

ReadHardState read_hard_state(std::span<const std::byte> file, ServerId self) {
  ReadHardState result;
  if (file.size() != kHardStateFileBytes) {
    result.refusal = "hard_state has " + std::to_string(file.size()) + " bytes instead of " +
                     std::to_string(kHardStateFileBytes) + ": it was cut or replaced";
    return result;
  }
  std::optional<HardStateRecord> newest;
  for (std::size_t offset = 0; offset < file.size(); offset += kSlotBytes) {
    const std::span<const std::byte> slot = file.subspan(offset, kSlotBytes);
    if (!is_intact(slot)) {
      result.repairs.push_back(at_byte(offset) + " is damaged, or was cut off by a crash");
    } else if (!is_known_format(get(slot, 1))) {
      result.refusal = at_byte(offset) + " is of format " + std::to_string(get(slot, 1)) +
                       ", and this program knows formats up to " +
                       std::to_string(kFormatOfRelease3) +
                       ": a later release of Coracle wrote it, whose program must be used here";
      return result;
    } else if (!newest || newest->saved < record_of(slot).saved) {
      newest = record_of(slot);
      result.slot = offset / kSlotBytes;
    }
  }
  if (!newest) {
    result.refusal = "no record of hard_state is intact";
    for (const std::string& damage : result.repairs) result.refusal += "; " + damage;
    result.refusal += kCouldVoteTwice;
    return result;
  }
  for (std::size_t pair = 0; pair < file.size(); pair += kPairBytes) {
    // Each save begins both slots with the magic, so no torn write removes it.
    const auto slots = file.subspan(pair, kPairBytes);
    if (get(slots, 0) == kSlotMagic || get(slots.subspan(kSlotBytes), 0) == kSlotMagic) continue;
    result.refusal = at_byte(pair) + " and its copy are damaged" + std::string(kCouldVoteTwice);
    return result;
  }
  result.record = *newest;
  result.must_be_replaced =
      get(file.subspan(result.slot * kSlotBytes, kSlotBytes), 1) == release_0_0::kHardStateFormat;
  if (newest->server != self) {
    result.refusal = "this directory belongs to server " + std::to_string(newest->server) +
                     ", not to server " + std::to_string(self);
  }
  return result;
}

}  // namespace coracle::raft
