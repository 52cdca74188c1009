#include <coracle/raft/disk/log_summary.h>

#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include <coracle/raft/disk/segment_files.h>
#include <coracle/raft/log/bytes_codec.h>
#include <coracle/raft/log/little_endian.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::raft {
namespace {

constexpr std::uint64_t kSummaryFormat = 1;
constexpr std::size_t kSummaryChecksumBytes = 8;
// With rows of this size, a gigabyte of log takes about 50 KB.
constexpr std::size_t kSummaryRowBytes = std::size_t{256} << 10;
// The file is written again after this many times its size in segments.
constexpr std::size_t kLogPerSummary = 8;

std::uint64_t summary_checksum(std::span<const std::byte> file, std::uint64_t directory) {
  const auto rest = file.subspan(kSummaryChecksumBytes);
  return XXH3_64bits_withSeed(rest.data(), rest.size(), directory);
}

}  // namespace

template <class Scan>
auto LogSummary::plain_fields(Scan& scan) {
  return std::tie(scan.headers_, scan.terms_, scan.entries_, scan.lacks_beginning_,
                  scan.has_entries_, scan.beginning_, scan.beginning_segment_, scan.last_log_time_,
                  scan.committed_, scan.change_, scan.hard_state_.number, scan.term_.number);
}

LogSummary::LogSummary(std::string directory, const HardStateRecord& server)
    : directory_(std::move(directory)), scan_(server) {
  scan_.entries_ = EntryIndex(kSummaryRowBytes);
}

Task<> LogSummary::load() {
  const bool exists = co_await file_exists(path());
  if (!exists) co_return;
  const std::string content = co_await read_file(path(), kAnySize);
  const auto file = std::as_bytes(std::span(content));
  const bool is_sound =
      file.size() > kSummaryChecksumBytes &&
      get_little_endian<std::uint64_t>(file, 0) == summary_checksum(file, scan_.directory_);
  if (!is_sound) co_return;
  net::Unpacker in(file.subspan(kSummaryChecksumBytes));
  std::uint64_t format = 0;
  LogScan found = scan_;
  SharedBytes members;
  std::map<LogIndex, SharedBytes> changes;
  const bool is_read = net::unpack_value(in, format) && format == kSummaryFormat &&
                       net::unpack_fields(in, plain_fields(found)) &&
                       net::unpack_fields(in, std::tie(members, changes));
  const auto is_later = [](const SegmentHeader& header) { return header.format > kLogFormat; };
  if (!is_read || std::ranges::any_of(found.headers_, is_later)) co_return;
  found.members_ = decode_membership(members).value_or(Membership());
  for (const auto& [index, bytes] : changes) {
    found.changes_[index] = decode_membership(bytes).value_or(Membership());
  }
  scan_ = std::move(found);
  file_bytes_ = file.size();
}

Task<> LogSummary::discard() { co_await remove_file(path()); }

Task<> LogSummary::extend(std::uint64_t first) {
  const std::string name = segment_name(last() == 0 ? first : last() + 1);
  const std::string content = co_await read_file(directory_ + "/" + name, kAnySize);
  const auto file = std::as_bytes(std::span(content));
  const bool is_valid =
      co_await run_aside(runtime_detail::WorkerPool::state, [&] { return scan_.add(name, file); });
  if (!is_valid || scan_.tail().torn()) {
    throw Error(EIO, "read",
                directory_ + " (" + (is_valid ? name + " is damaged" : scan_.refusal()) + ")");
  }
  scan_.forget_before(first);
  unsaved_bytes_ += file.size();
  if (unsaved_bytes_ < kLogPerSummary * file_bytes_) co_return;
  try {
    co_await save();
    co_return;
  } catch (const Error& error) {
    if (!says_disk_is_full(error)) throw;
  }
  co_await remove_file(path() + ".new");
}

Task<> LogSummary::save() {
  const SharedBytes members = scan_.members_.empty() ? SharedBytes() : encode(scan_.members_);
  std::map<LogIndex, SharedBytes> changes;
  for (const auto& [index, membership] : scan_.changes_) changes[index] = encode(membership);
  std::vector<std::byte> bytes(kSummaryChecksumBytes);
  net::Packer out(bytes);
  net::pack_value(out, kSummaryFormat);
  net::pack_fields(out, plain_fields(scan_));
  net::pack_fields(out, std::tie(members, changes));
  put_little_endian(bytes, 0, summary_checksum(bytes, scan_.directory_));
  File file = co_await File::open(path() + ".new", OpenMode::replace);
  co_await file.write_at(bytes, 0);
  co_await rename_file(path() + ".new", path());
  file_bytes_ = bytes.size();
  unsaved_bytes_ = 0;
}

}  // namespace coracle::raft
