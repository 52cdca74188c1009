#include <coracle/raft/advice/program_name.h>

namespace coracle::raft {

std::string& program_name() {
  static std::string name = "coracle";
  return name;
}

std::map<std::string, std::string>& renamed_words() {
  static std::map<std::string, std::string> words;
  return words;
}

std::string spelled(const std::string& word) {
  const auto found = renamed_words().find(word);
  return found == renamed_words().end() ? word : found->second;
}

std::string named(std::string text) {
  const std::string ours = "`coracle ";
  for (auto at = text.find(ours); at != std::string::npos; at = text.find(ours, at + 1)) {
    const std::size_t begin = at + ours.size();
    const std::string command = text.substr(begin, text.find_first_of(" `", begin) - begin);
    text.replace(at, ours.size() + command.size(), "`" + program_name() + " " + spelled(command));
  }
  return text;
}

}  // namespace coracle::raft
