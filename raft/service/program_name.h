// The names by which messages and help texts call this program, its commands and its flags.
#pragma once

#include <map>
#include <string>

namespace coracle::service_detail {

// Program::main() sets it, before there are threads.
[[nodiscard]] inline std::string& program_name() {
  static std::string name = "coracle";
  return name;
}

// Flags::renamed(). Program::main() sets it, too.
[[nodiscard]] inline std::map<std::string, std::string>& renamed_words() {
  static std::map<std::string, std::string> words;
  return words;
}

// Returns    what a command or a flag of the framework is called in this program.
[[nodiscard]] inline std::string spelled(const std::string& word) {
  const auto found = renamed_words().find(word);
  return found == renamed_words().end() ? word : found->second;
}

// Returns    the text, with this program's words in each command such as `coracle add`.
[[nodiscard]] inline std::string named(std::string text) {
  const std::string ours = "`coracle ";
  for (auto at = text.find(ours); at != std::string::npos; at = text.find(ours, at + 1)) {
    const std::size_t begin = at + ours.size();
    const std::string command = text.substr(begin, text.find_first_of(" `", begin) - begin);
    text.replace(at, ours.size() + command.size(), "`" + program_name() + " " + spelled(command));
  }
  return text;
}

}  // namespace coracle::service_detail
