#include <coracle/raft/service/page/page.h>

#include <coracle/runtime/check.h>

#include <coracle/raft/service/page/document.h>

namespace coracle::raft::service_detail {
namespace {

constexpr std::string_view kRecording = "<script type=\"application/json\" id=\"recording\">\n";

}  // namespace

std::string escaped(std::string_view text) {
  std::string html;
  for (const char letter : text) {
    switch (letter) {
      case '&': html += "&amp;"; break;
      case '<': html += "&lt;"; break;
      case '"': html += "&quot;"; break;
      default: html += letter;
    }
  }
  return html;
}

bool is_replay_page(std::string_view html) { return html.find(kRecording) != html.npos; }

std::string live_page() { return std::string(kDocument); }

std::string replay_page(std::string_view title, std::string_view recording) {
  constexpr std::string_view kTitle = "<title>Coracle</title>";
  constexpr std::string_view kEnd = "</body>";
  const std::size_t at = kDocument.find(kTitle);
  const std::size_t end = kDocument.rfind(kEnd);
  CORACLE_CHECK(at < end && end != std::string_view::npos,
                "index.html must have a title and a body");
  std::string page(kDocument.substr(0, at));
  page += "<title>" + escaped(title) + "</title>";
  page += kDocument.substr(at + kTitle.size(), end - at - kTitle.size());
  // Without end tags: the browser adds them, wherever the recording ends.
  page += kRecording;
  page += recording;
  return page;
}

}  // namespace coracle::raft::service_detail
