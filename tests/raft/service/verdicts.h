// Assertions about what the simulator says of a service.
#pragma once

#include <gtest/gtest.h>

#include <regex>
#include <string>

#include <coracle/raft/program.h>

namespace coracle::raft {

// Looks only at the first line.
inline testing::AssertionResult says(const std::string& text, const char* pattern) {
  if (std::regex_search(text.substr(0, text.find('\n')), std::regex(pattern)))
    return testing::AssertionSuccess();
  return testing::AssertionFailure() << text;
}

inline testing::AssertionResult finds(const Program& service, const char* pattern) {
  return says(service.simulate({.seeds = 100, .time = std::chrono::seconds(10)}), pattern);
}

}  // namespace coracle::raft
