// hard_state as the first release wrote it: format 2 in raft/disk/hard_state.h.
#pragma once

#include <xxhash.h>

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/log/little_endian.h>

namespace coracle::raft {

// Returns    the file of server 3 in cluster 7, on directory 99, with the same record in all slots.
inline std::vector<std::byte> first_release_file(const HardState& hard_state) {
  const std::array<std::uint64_t, 12> words{0x56454C4341524F43U,  // "CORACLEV"
                                            2,                    // the format
                                            7,                    // the cluster
                                            3,                    // the server
                                            99,                   // the directory
                                            4,                    // the start
                                            10,                   // the change
                                            5,                    // saved
                                            hard_state.term,
                                            hard_state.vote,
                                            0,  // there is no log yet
                                            0};
  std::vector<std::byte> file(kHardStateFileBytes);
  for (std::size_t slot = 0; slot < kSlots; ++slot) {
    const std::span<std::byte> bytes = std::span(file).subspan(slot * kSlotBytes, kSlotBytes);
    for (std::size_t i = 0; i < words.size(); ++i) put_little_endian(bytes, 8 * i, words[i]);
    const std::uint64_t checksum = XXH3_64bits(bytes.data(), kSlotBytes - 8);
    put_little_endian(bytes, kSlotBytes - 8, checksum);
  }
  return file;
}

}  // namespace coracle::raft
