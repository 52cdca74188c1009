#include <coracle/net/http_wire/deflate.h>
#include <coracle/raft/service/page/document.h>
#include <coracle/raft/service/page/page.h>

namespace coracle::raft::service_detail {

// See raft/lessons/record.
std::optional<std::string> lesson_page(std::string_view file) {
  std::string all;
  std::string_view compressed = kRecordedLessons;
  if (!net::Inflater(net::DeflateFormat::gzip).append(all, compressed, all.max_size()))
    return std::nullopt;
  const std::string mark = "\f" + std::string(file) + "\n";
  const std::size_t found = all.find(mark);
  if (found == std::string::npos) return std::nullopt;
  const std::size_t begin = found + mark.size();
  const std::string content = all.substr(begin, all.find('\f', begin) - begin);
  return file == "index.html" ? content : replay_page("Lesson", content);
}

}  // namespace coracle::raft::service_detail
