// The records of one run, as its page contains them. They come from the process that plays the
// script, which may die at any moment.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

namespace coracle::raft::service_detail {

// With the page itself, this makes at most 20 MB.
inline constexpr std::size_t kRecordingBytesMax = 19'000'000;

class Recording {
 public:
  // `script` is the text whose lines the records name.
  Recording(std::string_view title, std::string_view script,
            std::size_t bytes_max = kRecordingBytesMax);

  // The page ends with a link to another one, in the same folder.
  void lead_to(std::string_view file, std::string_view title);

  // The page has a link to `index.html`, in the same folder.
  void link_index() { has_index_ = true; }

  // Adds a record of Recorder. If there are too many of them, forgets the oldest ones.
  void add(std::string_view record);

  // Returns    whether the run has ended by itself.
  [[nodiscard]] bool ended() const { return ended_; }
  // The recorded process has died because `rule` was broken: ends the recording with a violation.
  // If `server` names one of the servers, the text says what it has just changed.
  void died(std::string_view rule, std::string_view server, std::string_view details);

  // Returns    a page that replays it.
  [[nodiscard]] std::string page() const;

 private:
  std::string title_;
  std::string script_;
  std::string next_file_;  // empty: there is no next page
  std::string next_title_;
  bool has_index_ = false;
  std::size_t bytes_max_;
  std::deque<std::string> parts_{1};  // a page may begin with each of them
  std::size_t bytes_ = 0;
  double last_ = 0;       // the time of the last record
  double forgotten_ = 0;  // what came before this time is not here any more
  bool ended_ = false;
};

}  // namespace coracle::raft::service_detail
