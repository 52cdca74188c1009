// The page as embed.cmake puts it together from the files in this folder.
#pragma once

#include <string_view>

namespace coracle::raft::service_detail {

extern const std::string_view kDocument;

// raft/lessons/recorded.gz
extern const std::string_view kRecordedLessons;

}  // namespace coracle::raft::service_detail
