#include <coracle/raft/service/recorder/fault_sentences.h>

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include <coracle/raft/explain.h>

namespace coracle::raft::service_detail {
namespace {

using Words = std::vector<std::string_view>;

Words split(std::string_view text, char separator) {
  Words words;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    if (!word.empty()) words.push_back(word);
  }
  return words;
}

std::string of_disk(const std::string& server, const Words& words) {
  const std::string_view what = words[2];
  const std::string disk = server + "'s disk ";
  if (what == "slow" && words.size() > 3) {
    return disk + "is slow: each operation takes " + std::string(words[3]) + " longer.";
  }
  if (what == "fail") return disk + "will fail.";
  if (what == "hold") return disk + "hangs: it stores nothing until it is released.";
  if (what == "full") return disk + "is full.";
  if (what == "tight") return disk + "has only the space that the state needs.";
  if (what == "release" || what == "heal") return disk + "works again.";
  if (what == "flip") return "A bit on " + disk + "is flipped.";
  if (what == "zero") return disk + "loses the end of the log.";
  if (what == "lost") return server + " loses its data directory: it starts with an empty disk.";
  if (what == "copied") return server + "'s data directory is copied.";
  if (what == "restored") return server + "'s data directory is replaced by an old copy.";
  if (what == "latest") return server + " gets its latest data directory back.";
  return {};
}

std::string of_apply(const std::string& servers, const Words& words) {
  const std::string calls = "On " + servers + ", apply() ";
  if (words[2] == "slow" && words.size() > 3) return calls + "takes " + std::string(words[3]) + ".";
  if (words[2] == "wrong") return calls + "writes other values from now on.";
  return calls + (words[2] == "hold" ? "hangs." : "works again.");
}

std::string of_clock(const std::string& server, std::string_view change) {
  const std::string clock = server + "'s clock ";
  const std::string value(change.substr(change.find('=') + 1));
  if (change == "rate=1") return clock + "runs at the right speed again.";
  if (change.starts_with("rate=")) return clock + "runs at " + value + " times the right speed.";
  if (change.starts_with("jump=")) return clock + "jumps ahead by " + value + ".";
  return clock + "shows another time of day: " + value + ".";
}

std::string of_messages(const Words& words) {
  if (words.size() == 1) return "From now on, no message is lost, delayed or repeated on purpose.";
  return "From now on, some messages are lost, delayed or repeated.";
}

}  // namespace

std::string explain_fault(std::string_view statement,
                          const std::function<std::string(std::string_view)>& name) {
  const Words words = split(statement, ' ');
  if (words.empty()) return {};
  if (words[0] == "messages") return of_messages(words);
  if (words.size() < 2) return {};
  if (words[0] == "database" && words.back() == "lost")
    return "A database is lost: its server starts with an empty one.";
  if (words[0] == "database" && words.back() == "restored")
    return "A database is replaced by an old copy.";
  if (words[0] == "strangers") {
    return words[1] == "on" ? "Servers of another cluster send messages to this one."
                            : "The servers of the other cluster are gone.";
  }
  if (words[0] == "outside") return "The script: " + std::string(statement);
  if (words[0] == "clones") return "The images that have exited are started again.";
  std::vector<std::string> names;
  for (const std::string_view server : split(words[1], ',')) names.push_back(name(server));
  const std::string servers = list_servers(names);
  if (words[0] == "stop") {
    return as_sentence(servers + (names.size() > 1 ? " are" : " is") + " told to stop.");
  }
  if (words[0] == "reader") return "A client asks " + servers + " for more than it reads.";
  if (words[0] == "clone") {
    return names.size() > 1 ? "Images of " + servers + " are started on other machines."
                            : "An image of " + servers + " is started on another machine.";
  }
  if (words.size() < 3) return {};
  if (words[0] == "disk") return as_sentence(of_disk(servers, words));
  if (words[0] == "apply") return of_apply(servers, words);
  if (words[0] == "clock") return as_sentence(of_clock(servers, words[2]));
  constexpr std::array<std::string_view, 5> kOfMessages = {"drop", "delay", "duplicate", "send",
                                                           "reset"};
  if (std::ranges::find(kOfMessages, words[0]) == kOfMessages.end()) return {};
  return "The script: " + std::string(statement);
}

}  // namespace coracle::raft::service_detail
