// The record of term and vote: V2, D2, D4, D7, D10, and B01, B02 as far as bytes go.
#include <coracle/raft/disk/hard_state.h>

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <xxhash.h>

#include <algorithm>
#include <cstring>

#include <coracle/runtime/random.h>

namespace coracle::raft {
namespace {

HardStateRecord record(Term term, ServerId vote, std::uint64_t saved) {
  return {.server = 1,
          .incarnation = {.directory = 5, .start = 2},
          .hard_state = {.term = term, .vote = vote},
          .change = 10 + saved,
          .saved = saved,
          .log = {.made = true, .change = 4},
          .starts = {.draws = {6, 7},
                     .known = {{.server = 2, .directory = 10, .start = 8, .drawn = 9}}}};
}

using FileBytes = std::vector<std::byte>;

void put_slots(FileBytes& file, const SlotWrite& write) {
  ASSERT_LE(write.offset + write.bytes.size(), file.size());
  std::ranges::copy(write.bytes, file.begin() + static_cast<std::ptrdiff_t>(write.offset));
}

// A file after two saves: each pair holds a different record.
FileBytes two_saves() {
  FileBytes file = first_write(record(1, 2, 0)).bytes;
  put_slots(file, save_write(record(2, 3, 1)));
  return file;
}

TEST(HardStateFile, HoldsWhatWasSaved) {
  FileBytes file = first_write(record(0, kNobody, 0)).bytes;
  EXPECT_EQ(file.size(), kHardStateFileBytes);
  for (std::uint64_t saved = 0; saved < 5; ++saved) {
    const HardStateRecord newest = record(saved * 3, saved, saved);
    put_slots(file, save_write(newest));
    const ReadHardState found = read_hard_state(file, 1);
    EXPECT_EQ(found.refusal, "");
    EXPECT_EQ(found.record, newest);
    EXPECT_TRUE(found.repairs.empty());
  }
}

TEST(HardStateFile, AnyRecordComesBackAsItWas) {
  EXPECT_TRUE(rc::check([](std::vector<std::uint64_t> draws, ServerId self, std::uint64_t directory,
                           std::uint64_t start, Term term, ServerId vote, ChangeNumber change,
                           std::uint64_t saved, bool made, ChangeNumber log_change) {
    draws.resize(std::min(draws.size(), kDrawsKept));
    const HardStateRecord any{.server = self,
                              .incarnation = {.directory = directory, .start = start},
                              .hard_state = {.term = term, .vote = vote},
                              .change = change,
                              .saved = saved,
                              .log = {.made = made, .change = log_change},
                              .starts = {.draws = draws, .known = {{self, start, term, start}}}};
    const ReadHardState found = read_hard_state(first_write(any).bytes, self);
    RC_ASSERT(found.refusal == std::string());
    RC_ASSERT(found.record == any);
  }));
}

// The bytes are the same on every machine, and in every version.
TEST(HardStateFile, HasTheLayoutThatIsWrittenDown) {
  const FileBytes file = two_saves();
  const auto byte = [&](std::size_t at) { return std::to_integer<int>(file[at]); };
  EXPECT_EQ(std::string(reinterpret_cast<const char*>(file.data()), 8), "CORACLEV");
  EXPECT_EQ(byte(8), 5) << "format";
  EXPECT_EQ(byte(16), 1) << "server";
  EXPECT_EQ(byte(24), 5) << "directory";
  EXPECT_EQ(byte(32), 2) << "start";
  EXPECT_EQ(byte(40), 10) << "change";
  EXPECT_EQ(byte(48), 0) << "saved";
  EXPECT_EQ(byte(56), 1) << "term";
  EXPECT_EQ(byte(64), 2) << "vote";
  EXPECT_EQ(byte(72), 1) << "there is a log";
  EXPECT_EQ(byte(80), 4) << "the log's last durable change";
  EXPECT_EQ(byte(88), 2) << "draws";
  EXPECT_EQ(byte(104), 7) << "the latest draw";
  EXPECT_EQ(byte(1120), 1) << "known starts";
  EXPECT_EQ(byte(1128), 2) << "the server of a known start";
  EXPECT_EQ(byte(1136), 10) << "the directory of that start";
  EXPECT_EQ(byte(1144), 8) << "the number of that start";
  EXPECT_EQ(byte(1152), 9) << "the random number of that start";
  EXPECT_EQ(byte(8192 + 56), 2) << "term of the other pair";
  EXPECT_EQ(byte(12288 + 64), 3) << "vote of its copy";
}

// D4: whichever byte of the file is flipped, the newest record is found, and the damage is
// reported.
TEST(HardStateFile, AFlippedByteNeverRollsAVoteBack) {
  const FileBytes intact = two_saves();
  for (std::size_t at = 0; at < intact.size(); ++at) {
    FileBytes file = intact;
    file[at] ^= std::byte{1} << (at % 8);
    const ReadHardState found = read_hard_state(file, 1);
    ASSERT_EQ(found.refusal, "") << "byte " << at;
    ASSERT_EQ(found.record, record(2, 3, 1)) << "byte " << at;
    ASSERT_EQ(found.repairs,
              std::vector<std::string>{"the record at byte " + std::to_string(at / 4096 * 4096) +
                                       " of hard_state is damaged, or was cut off by a crash"});
  }
}

// D10: the damaged copy is rewritten first, so that the intact one is never at risk.
TEST(HardStateFile, RewritesCureTheCopyAndThenTouchTheOriginal) {
  for (const std::size_t damaged : {2U, 3U}) {
    FileBytes file = two_saves();
    file[damaged * kSlotBytes + 5] ^= std::byte{1};
    const auto writes = rewrites(read_hard_state(file, 1));
    EXPECT_EQ(writes[0].offset, damaged * kSlotBytes);
    EXPECT_EQ(writes[1].offset, (damaged ^ 1U) * kSlotBytes);
    put_slots(file, writes[0]);
    EXPECT_EQ(file, two_saves());
    put_slots(file, writes[1]);
    EXPECT_EQ(file, two_saves());
  }
}

// A file of any other size is refused.
TEST(HardStateFile, ACutFileIsRefused) {
  const FileBytes intact = two_saves();
  for (std::size_t size = 0; size < intact.size(); ++size) {
    const ReadHardState found = read_hard_state(std::span(intact).first(size), 1);
    ASSERT_EQ(found.refusal, "hard_state has " + std::to_string(size) +
                                 " bytes instead of 16384: it was cut or replaced");
  }
  FileBytes longer = intact;
  longer.push_back(std::byte{});
  EXPECT_NE(read_hard_state(longer, 1).refusal, "");
}

// B02: a server must not start if it has forgotten its votes.
TEST(HardStateFile, WithoutAnIntactRecordIsRefusedAndSaysWhere) {
  FileBytes file = two_saves();
  for (std::size_t slot = 0; slot < kSlots; ++slot) file[slot * kSlotBytes + 70] ^= std::byte{1};
  const std::string refusal = read_hard_state(file, 1).refusal;
  EXPECT_EQ(refusal.substr(0, 36), "no record of hard_state is intact; t");
  for (const char* offset : {"byte 0 ", "byte 4096 ", "byte 8192 ", "byte 12288 "}) {
    EXPECT_NE(refusal.find(offset), std::string::npos) << offset;
  }
  EXPECT_NE(read_hard_state(FileBytes(kHardStateFileBytes), 1).refusal, "");
}

// D7
TEST(HardStateFile, OfAnotherServerIsRefused) {
  EXPECT_EQ(read_hard_state(two_saves(), 2).refusal,
            "this directory belongs to server 1, not to server 2");
}

TEST(HardStateFile, OfALaterFormatIsRefused) {
  FileBytes file = two_saves();
  for (std::size_t slot = 0; slot < kSlots; ++slot) {
    const std::span<std::byte> block = std::span(file).subspan(slot * kSlotBytes, kSlotBytes);
    block[8] = std::byte{8};
    const std::uint64_t checksum = XXH3_64bits(block.data(), kSlotBytes - 8);
    std::memcpy(&block[kSlotBytes - 8], &checksum, sizeof checksum);
  }
  EXPECT_TRUE(read_hard_state(file, 1).refusal.starts_with(
      "the record at byte 0 of hard_state is of format 8, and this program knows formats up to 7"));
}

// ---- A disk that crashes ----

// A disk that writes blocks of 512 bytes. After a crash, each block written since the last sync is
// old, new, or torn in the middle. (D2)
class Disk {
 public:
  explicit Disk(FileBytes synced) : synced_(std::move(synced)), cached_(synced_) {}

  void write(const SlotWrite& slots) { put_slots(cached_, slots); }
  void sync() { synced_ = cached_; }
  void crash(Random& random) {
    for (std::size_t block = 0; block < synced_.size(); block += 512) {
      const std::uint64_t fate = random.below(4);
      const std::size_t kept = fate == 0 ? 512 : fate == 1 ? random.below(512) : 0;
      std::copy_n(cached_.begin() + static_cast<std::ptrdiff_t>(block), kept,
                  synced_.begin() + static_cast<std::ptrdiff_t>(block));
    }
    cached_ = synced_;
  }
  [[nodiscard]] const FileBytes& content() const { return cached_; }

 private:
  FileBytes synced_;
  FileBytes cached_;
};

// Writes as the storage does, and crashes before or after some write or sync.
class HardStateWriter {
 public:
  HardStateWriter(Disk& disk, Random& random) : disk_(disk), random_(random) {}

  // Returns false if the machine crashed meanwhile.
  bool write_and_sync(const SlotWrite& slots) {
    if (random_.chance(0.1)) return false;
    disk_.write(slots);
    if (random_.chance(0.2)) return false;
    disk_.sync();
    return true;
  }

 private:
  Disk& disk_;
  Random& random_;
};

// D1, D2, D10, B01: whenever processes or the machine crash, no record that a message may have
// depended on is forgotten, and some record is always found.
TEST(HardStateFile, NoCrashForgetsWhatWasPromised) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    Disk disk(first_write(record(0, kNobody, 0)).bytes);
    Term promised = 0;
    for (int life = 0; life < 20; ++life) {
      const ReadHardState found = read_hard_state(disk.content(), 1);
      ASSERT_EQ(found.refusal, "") << "seed " << seed;
      ASSERT_GE(found.record.hard_state.term, promised) << "seed " << seed;
      HardStateWriter writer(disk, random);
      bool alive = true;
      for (const SlotWrite& slot : rewrites(found)) alive = alive && writer.write_and_sync(slot);
      HardStateRecord next = found.record;
      while (alive) {
        ++next.saved;
        ++next.hard_state.term;
        alive = writer.write_and_sync(save_write(next));
        if (alive) promised = next.hard_state.term;
      }
      if (random.chance(0.5)) disk.crash(random);  // else only the process died
    }
  }
}

// The same, with a bit flipped after a sync, when there are two copies. (D4)
TEST(HardStateFile, NeitherDoesADamagedBlockBesidesThem) {
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    Random random(seed);
    Disk disk(first_write(record(0, kNobody, 0)).bytes);
    HardStateRecord newest = record(0, kNobody, 0);
    for (int saves = 0; saves < 5; ++saves) {
      ++newest.saved;
      ++newest.hard_state.term;
      disk.write(save_write(newest));
      disk.sync();
    }
    FileBytes file = disk.content();
    const std::size_t slot = random.below(kSlots);
    for (int flips = 0; flips < 20; ++flips) {
      const std::size_t at = slot * kSlotBytes + random.below(kSlotBytes);
      file[at] = static_cast<std::byte>(random.below(256));
    }
    ASSERT_EQ(read_hard_state(file, 1).record, newest) << "seed " << seed;
  }
}

}  // namespace
}  // namespace coracle::raft
