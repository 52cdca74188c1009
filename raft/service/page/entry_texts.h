// What the latest entries of some logs say. Their index and term identify them on every server.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/log/log.h>
#include <coracle/raft/service/page/records.h>

namespace coracle::raft::service_detail {

class EntryTexts {
 public:
  using DescribeCommand = std::function<std::string(std::span<const std::byte> command)>;

  explicit EntryTexts(DescribeCommand describe) : describe_(std::move(describe)) {}

  void add(LogIndex index, const Entry& entry);
  // Returns    ServerPicture::commands for this log.
  [[nodiscard]] std::vector<std::string> of(const Log& log);
  // Remembers the commands of a picture, and fills in those that it lacks.
  void complete(ServerPicture& picture);

 private:
  void keep(LogPosition position, std::string text, std::int64_t log_time);

  DescribeCommand describe_;
  // The time tells a restored cluster's entries from those that it has lost.
  std::map<LogPosition, std::pair<std::string, std::int64_t>> texts_;
};

}  // namespace coracle::raft::service_detail
