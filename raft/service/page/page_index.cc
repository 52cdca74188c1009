#include <coracle/raft/service/page/page_index.h>

#include <cctype>
#include <string_view>

#include <coracle/net/percent_encode.h>
#include <coracle/raft/service/page/page.h>

namespace coracle::raft::service_detail {
namespace {

// The colors are those of style.css.
constexpr std::string_view kBegin = R"(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Raft, step by step</title>
<style>
:root {
  color-scheme: light dark; font: 15px/1.45 system-ui, "Segoe UI", Roboto, "Helvetica Neue", sans-serif;
  --paper: #f7f6f3; --ink: #1d2329; --soft: #5f6871; --line: #dfddd6; --link: #0b7a75; --alarm: #b3372f;
}
@media (prefers-color-scheme: dark) {
  :root { --paper: #14181c; --ink: #e6e8ea; --soft: #98a2ac; --line: #2d343b; --link: #4fc3b7; --alarm: #ee8177; }
}
body { margin: 0 auto; max-width: 720px; padding: 24px 20px 60px; background: var(--paper); color: var(--ink); }
h1 { font-size: 24px; }
h2 { font-size: 15px; margin: 36px 0 0; color: var(--soft); }
ul { list-style: none; margin: 0; padding: 0; }
li { border-bottom: 1px solid var(--line); padding: 12px 0; }
a { color: var(--link); font-weight: 600; }
p { margin: 4px 0 0; }
strong { color: var(--alarm); }
</style>
<main>
<h1>Raft, step by step</h1>
<p>Each page replays a recorded run of real servers in a simulated network: play it, or go through it step
by step.</p>
)";

// In a link, these have a meaning of their own.
std::string escaped_link(std::string_view file) {
  const std::string link = net::percent_encode_unless(
      file, [](unsigned char byte) { return byte != '%' && byte != '#' && byte != '?'; });
  return "./" + escaped(link);  // so that `a:b.html` is no address
}

std::string heading(std::string group) {
  if (!group.empty()) {
    group.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(group.front())));
  }
  return group.empty() ? "" : "<h2>" + escaped(group) + "</h2>\n";
}

}  // namespace

bool is_index_page(std::string_view html) {
  return html.starts_with(kBegin.substr(0, kBegin.find("<style>")));
}

std::string index_page(const std::vector<IndexEntry>& entries) {
  std::string page(kBegin);
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const IndexEntry& entry = entries[i];
    const bool begins = i == 0 || entry.group != entries[i - 1].group;
    if (begins) page += (i == 0 ? "" : "</ul>\n") + heading(entry.group) + "<ul>\n";
    page += "<li><a href=\"" + escaped_link(entry.file) + "\">" + escaped(entry.title) + "</a>";
    if (!entry.passed) page += " <strong>failed</strong>";
    page += "<p>" + escaped(entry.claim) + "</p></li>\n";
  }
  return page + (entries.empty() ? "" : "</ul>\n") + "</main>\n";
}

}  // namespace coracle::raft::service_detail
