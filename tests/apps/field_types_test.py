"""For a type that cannot be a field, the compiler's first error says why, and what to use instead.

usage: field_types_test.py COMPILER INCLUDE_FOLDER
"""
import re
import subprocess
import sys
import unittest

ADVICE = {
    "std::unordered_map<int, int>": "another order in each process.* use std::map",
    "std::vector<std::unordered_set<int>>": "another order in each process",
    "std::multimap<int, int>": "each key once.* use std::set<std::pair",
    "std::map<int, int, std::greater<>>": "default comparator",
    "std::list<int>": "use std::deque",
    "char": "neither a text nor a number.* use std::string",
    "std::wstring": "UTF-8: use std::string",
    "std::optional<std::optional<int>>": "would lose its value",
    "std::optional<std::monostate>": "would lose its value",
    "std::filesystem::path": "a path has no codec.* std::string",
    "Text": "C array",
    "std::unique_ptr<int>": "a pointer means nothing",
    "std::string_view": "does not own its data",
    "std::chrono::steady_clock::time_point": "this clock means nothing.* use std::chrono::sys_time",
    "std::chrono::duration<double>": "must count in integers",
    "std::chrono::year_month_day": "use std::chrono::sys_days",
    "long double": "use double",
    "Plain": "write CORACLE_FIELDS after it",
}

HEAD = """
#include <filesystem>
#include <list>
#include <unordered_map>
#include <unordered_set>
#include <coracle/raft/service.h>
namespace raft = coracle::raft;
using Text = char[8];
struct Plain { int number = 0; };
struct Add {};
CORACLE_FIELDS(Add)
"""

STATE = """
struct State{0} {{ {1} field; }};
CORACLE_FIELDS(State{0}, field)
raft::Service<State{0}> service{0}("name");
"""

COROUTINE = """
struct State { coracle::Task<int> apply(Add, raft::Step&) { co_return 1; } };
CORACLE_FIELDS(State)
void add(raft::Service<State>& service) { service.command<Add>("add"); }
"""


def errors_of(source):
    command = [COMPILER, "-std=c++20", "-fsyntax-only", "-I", INCLUDE, "-xc++", "-"]
    compiled = subprocess.run(command, input=HEAD + source, text=True, capture_output=True,
                              check=False)
    return re.findall(r"error: (.*)", compiled.stderr)


class Errors(unittest.TestCase):
    def test_each_type_has_one_error_with_its_advice(self):
        errors = errors_of("".join(STATE.format(*each) for each in enumerate(ADVICE)))
        for kind, advice in ADVICE.items():
            self.assertTrue([error for error in errors if re.search(advice, error)], kind)
        self.assertEqual(len(errors), len(ADVICE), "\n".join(errors))

    def test_apply_must_not_be_a_coroutine(self):
        self.assertIn("must not be coroutines", errors_of(COROUTINE)[0])


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    COMPILER, INCLUDE = (sys.argv.pop(1) for _ in range(2))
    unittest.main()
