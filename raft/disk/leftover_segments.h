// Finds segments that their server had deleted. They come back when its directory is copied over an
// earlier copy, and then look like damage: they may be incomplete, or be followed by a gap.
#pragma once

#include <string>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/disk/segment_files.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class LeftoverSegments {
 public:
  // To be called when a scan has refused the segment `refused`. Changes nothing.
  //   Returns    an addition to that refusal, which names the files to delete; an empty text unless
  //              the other segments are a complete log that fits hard_state.
  //   Throws     Error when the disk fails.
  //   Borrows    all arguments until it returns.
  [[nodiscard]] static Task<std::string> advice(const SegmentFiles& files,
                                                const SegmentNames& names,
                                                const std::string& refused,
                                                const HardStateRecord& server);
};

}  // namespace coracle::raft
