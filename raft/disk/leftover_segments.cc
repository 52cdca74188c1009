#include <coracle/raft/disk/leftover_segments.h>

#include <algorithm>

#include <coracle/raft/disk/log_scan.h>
#include <coracle/runtime/file.h>

namespace coracle::raft {

// Begins a new scan at each segment that does not follow the previous segment.
Task<std::string> LeftoverSegments::advice(const SegmentFiles& files, const SegmentNames& names,
                                           const std::string& refused,
                                           const HardStateRecord& server) {
  const std::vector<std::string>& all = names.segments;
  auto first = std::ranges::find(all, refused);
  LogScan rest(server);
  for (auto next = first; next != all.end();) {
    const std::string content = co_await read_file(files.directory() + "/" + *next, kAnySize);
    if (rest.add(*next, std::as_bytes(std::span(content)))) {
      ++next;
      continue;
    }
    if (next == first) ++next;  // it may have been copied while it was written
    first = next;
    rest = LogScan(server);
  }
  // A record of where the log begins does not prove that no entries after that place are lost.
  if (first == all.begin() || first == all.end() || rest.lacks_beginning_ || !rest.finish(server))
    co_return std::string();
  const std::string& last = *std::prev(first);
  co_return ". The log is complete from " + *first +
      " on, and what comes before may be left over from an earlier copy of the directory: delete " +
      (last == all.front() ? last
                           : "the segments from " + all.front() + " up to and including " + last);
}

}  // namespace coracle::raft
