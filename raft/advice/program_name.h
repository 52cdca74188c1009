// The names by which messages and help texts call this program, its commands and its flags.
#pragma once

#include <map>
#include <string>

namespace coracle::raft {

// Program::main() sets both, before there are threads. The second is Flags::renamed().
[[nodiscard]] std::string& program_name();
[[nodiscard]] std::map<std::string, std::string>& renamed_words();

// Returns    what a command or a flag of the framework is called in this program.
[[nodiscard]] std::string spelled(const std::string& word);

// Returns    the text, with this program's words in each command such as `coracle add`.
[[nodiscard]] std::string named(std::string text);

}  // namespace coracle::raft
