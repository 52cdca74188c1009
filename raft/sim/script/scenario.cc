#include <coracle/raft/sim/script/scenario.h>

#include <algorithm>
#include <optional>

#include <coracle/raft/sim/script/condition.h>
#include <coracle/raft/sim/script/statements.h>
#include <coracle/runtime/basics/plain_text.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/error.h>

namespace coracle::raft::sim {
namespace {

const Statement* find(std::string_view word) {
  for (const auto statements : all_statements()) {
    const auto found = std::ranges::find(statements, word, &Statement::word);
    if (found != statements.end()) return &*found;
  }
  return nullptr;
}

Action parse_statement(Words& words, Cast& cast) {
  const std::string_view word = words.next("a statement");
  if (word == "clients") cast.uses_service = true;
  if (word == "cluster") {
    if (!cast.all().empty()) words.fail("a scenario must have only one cluster");
    Action begin = parse_cluster(words, cast);
    words.end();
    return begin;
  }
  if (cast.all().empty()) words.fail("the first line must be `cluster N`");
  const Statement* statement = find(word);
  if (statement == nullptr) {
    words.fail("there is no statement `" + std::string(word) + "`. These exist:\n" +
               statement_usage());
  }
  words.set_usage(statement->usage);
  Action act = statement->parse(words);
  words.end();
  return act;
}

void wait_for(ScenarioRun& run, Duration time) {
  const Duration now = run.cluster().now() - TimePoint();
  demand(now <= time, "it is already " + print_duration(now));
  run.cluster().run_for(time - now);
  run.begin_line();
}

// Reads `[at 12s] [try] STATEMENT`.
Action parse(const Line& line, Cast& cast) {
  Words words(line, cast);
  std::optional<Duration> time;
  if (words.take("at")) time = words.duration();
  const bool may_fail = words.take("try");
  Action act = parse_statement(words, cast);
  if (!time && !may_fail) return act;
  return [act, time, may_fail](ScenarioRun& run) {
    if (time) wait_for(run, *time);
    try {
      act(run);
    } catch (const Impossible&) {
      if (!may_fail) throw;
    }
  };
}

// Causes that are easy to overlook.
std::string hint_for(std::string_view line) {
  if (std::ranges::any_of(line, [](unsigned char c) { return c > '~' || (c < ' ' && c != '\t'); }))
    return "\n  (the line has special characters: " + revealed(line) + ")";
  if (std::ranges::any_of(line, [](char c) { return c >= 'A' && c <= 'Z'; })) {
    return "\n  (keywords are written in lower case)";
  }
  return {};
}

}  // namespace

Scenario::Scenario(std::string name, std::string_view text) : name_(std::move(name)) {
  std::string plain;
  try {
    plain = to_plain_text(text);
  } catch (const NotUtf8& bad) {
    throw ScriptError(bad.line, at(bad.line) + bad.what());
  }
  claim_ = opening_comment(plain);
  Cast cast;
  for (const Line& line : split_lines(plain)) {
    try {
      steps_.push_back({line.number, line.text, parse(line, cast)});
    } catch (const ScriptError& error) {
      throw ScriptError(error.line(), at(error.line()) + error.what() + hint_for(line.text));
    }
  }
  uses_service_ = cast.uses_service;
  if (steps_.empty()) throw ScriptError(1, at(1) + "a scenario must begin with `cluster N`");
}

std::string Scenario::at(std::size_t line) const {
  return name_ + ":" + std::to_string(line) + ": ";
}

Scenario::Outcome Scenario::run(ScenarioRun& run, const BeforeLine& before_line) const {
  const auto looks_at_messages = [](const Step& step) {
    return step.text.find("message ") != std::string::npos;
  };
  run.keep_messages(std::ranges::any_of(steps_, looks_at_messages));
  if (uses_service()) run.use_service();
  for (const Step& step : steps_) {
    if (before_line) before_line(step.line, step.text);
    try {
      run.begin_line();
      step.act(run);
    } catch (const Unmet& unmet) {
      return {.passed = false, .failure = at(step.line) + unmet.what()};
    } catch (const std::exception& error) {  // a livelock, or a statement that is not possible
      return {.passed = false,
              .failure = at(step.line) + "`" + step.text + "` failed: " + error.what()};
    }
  }
  const std::vector<std::string> unmet = run.cluster().message_faults().unmet();
  if (unmet.empty()) return {.passed = true, .failure = {}};
  return {.passed = false,
          .failure = at(steps_.back().line) +
                     "a fault was planned, but no such message came: " + unmet.front()};
}

}  // namespace coracle::raft::sim
