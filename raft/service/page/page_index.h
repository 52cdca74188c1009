// A page that lists the pages of several recorded scripts.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace coracle::raft::service_detail {

struct IndexEntry {
  std::string group;  // entries of one group follow each other, under a heading
  std::string title;
  std::string claim;  // what the script shows
  std::string file;   // its page, in the same folder
  bool passed = true;
};

// Returns    the page, which needs no other file.
[[nodiscard]] std::string index_page(const std::vector<IndexEntry>& entries);

// Returns    whether index_page() has made this page.
[[nodiscard]] bool is_index_page(std::string_view html);

}  // namespace coracle::raft::service_detail
