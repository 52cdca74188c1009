// The rules of the source tree: each is tested with a snippet that violates it, then applied to
// every file.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <regex>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "tests/tidy/rules.h"

namespace tidy {
namespace {

namespace fs = std::filesystem;

// The lines in which `rule` finds a violation in a file with this path and text.
template <class Rule>
std::vector<std::size_t> lines_found(Rule rule, std::string path, std::string text) {
  std::vector<std::size_t> lines;
  for (const Finding& finding : rule(Source(std::move(path), std::move(text)))) {
    lines.push_back(finding.line);
  }
  return lines;
}

using Lines = std::vector<std::size_t>;

Lines directions(std::string path, std::string include) {
  return lines_found(check_directions, std::move(path), "\n#include " + include + "\n");
}

Lines outside_world(std::string path, std::string text) {
  return lines_found(check_outside_world, std::move(path), std::move(text));
}

Lines draws(std::string text) { return lines_found(check_draws, "raft/a.cc", std::move(text)); }

Lines awaited_braces(std::string text) {
  return lines_found(check_awaited_braces, "net/a.cc", std::move(text));
}

TEST(Directions, GoOneWay) {
  EXPECT_EQ(directions("runtime/a.cc", "<coracle/net/tcp.h>"), Lines{2});
  EXPECT_EQ(directions("net/a.cc", "<coracle/raft/state.h>"), Lines{2});
  EXPECT_EQ(directions("raft/state.cc", R"("apps/a.h")"), Lines{2});
  EXPECT_EQ(directions("raft/a.cc", R"("tests/a.h")"), Lines{2});
  EXPECT_EQ(directions("net/a.cc", R"("tcp.h")"), Lines{2});
  EXPECT_EQ(directions("net/a.cc", "<coracle/runtime/task.h>"), Lines{});
  EXPECT_EQ(directions("apps/a.cc", "<coracle/raft/node.h>"), Lines{});
  EXPECT_EQ(directions("tests/net/a.cc", "<coracle/net/tcp.h>"), Lines{});
}

TEST(Directions, AreWrittenInOneForm) {
  EXPECT_EQ(directions("net/a.cc", R"("net/tcp.h")"), Lines{2});
  EXPECT_EQ(directions("apps/a.cc", R"("net/tcp.h")"), Lines{2});
  EXPECT_EQ(directions("apps/a.cc", R"("apps/flags.h")"), Lines{});
  EXPECT_EQ(directions("apps/a.cc", "<coracle/raft/service.h>"), Lines{});
  EXPECT_NE(directions("apps/a.cc", "<coracle/raft/service/typed/definition.h>"), Lines{});
  EXPECT_NE(directions("raft/service/server/a.cc", "<coracle/raft/service/demo/demo_log.h>"),
            Lines{});
}

TEST(Directions, FormNoCircles) {
  const Source a("net/a.h", "#include <coracle/net/b.h>\n#include <coracle/net/c.h>\n");
  const Source b("net/b.h", "#include <coracle/net/c.h>\n");
  EXPECT_TRUE(check_circles({a, b, Source("net/c.h", "#include <map>\n")}).empty());
  const Findings found = check_circles({a, b, Source("net/c.h", "\n#include <coracle/net/a.h>\n")});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].path, "net/c.h");
  EXPECT_EQ(found[0].line, 2U);
}

TEST(Directions, KeepBackEndsApart) {
  EXPECT_EQ(directions("runtime/files/file.cc", "<coracle/runtime/uv/worker_threads.h>"), Lines{2});
  EXPECT_EQ(directions("net/core/tcp.cc", "<coracle/runtime/uv/uv_back_end.h>"), Lines{2});
  EXPECT_EQ(directions("apps/a.cc", "<coracle/net/uv/uv_net.h>"), Lines{2});
  EXPECT_EQ(directions("tests/a.cc", "<coracle/net/uv/uv_net.h>"), Lines{2});
  EXPECT_EQ(directions("net/core/tcp.cc", "<coracle/net/sim/network.h>"), Lines{2});
  EXPECT_EQ(directions("raft/a.cc", "<coracle/runtime/sim/host.h>"), Lines{2});
  EXPECT_EQ(directions("runtime/run/run.cc", "<coracle/runtime/uv/uv_back_end.h>"), Lines{});
  EXPECT_EQ(directions("net/uv/uv_tcp.cc", "<coracle/runtime/uv/uv_back_end.h>"), Lines{});
  EXPECT_EQ(directions("apps/a.cc", "<coracle/runtime/sim/simulation.h>"), Lines{});
}

TEST(Directions, KnowNetInRaftsTransportOnly) {
  EXPECT_EQ(directions("raft/node/node.cc", "<coracle/net/rpc_client.h>"), Lines{2});
  EXPECT_EQ(directions("raft/log/messages.h", "<coracle/net/codec.h>"), Lines{2});
  EXPECT_EQ(directions("raft/transport/rpc_transport.cc", "<coracle/net/rpc_client.h>"), Lines{});
  EXPECT_EQ(directions("raft/transport/wire.h", "<coracle/net/codec.h>"), Lines{});
  EXPECT_EQ(directions("raft/metrics.h", "<coracle/net/metrics.h>"), Lines{});
}

TEST(Directions, KeepTheSchedulerBelowWhatUsesIt) {
  EXPECT_EQ(directions("runtime/core/loop.cc", "<coracle/runtime/log.h>"), Lines{2});
  EXPECT_EQ(directions("runtime/core/fiber.cc", "<coracle/runtime/task_group.h>"), Lines{2});
  EXPECT_EQ(directions("runtime/core/fiber.cc", "<coracle/runtime/check.h>"), Lines{});
  EXPECT_EQ(directions("runtime/core/fiber.cc", "<coracle/runtime/core/leaf.h>"), Lines{});
  EXPECT_EQ(directions("runtime/run/run.cc", "<coracle/runtime/log.h>"), Lines{});
}

TEST(Directions, KeepTheSimulationOfRaftApart) {
  EXPECT_EQ(directions("raft/node/node.cc", "<coracle/raft/sim/cluster.h>"), Lines{2});
  EXPECT_EQ(directions("raft/transport/rpc_transport.cc", "<coracle/net/sim/network.h>"), Lines{2});
  EXPECT_EQ(directions("net/sim/fabric.cc", "<coracle/raft/sim/cluster.h>"), Lines{2});
  EXPECT_EQ(directions("raft/sim/cluster.cc", "<coracle/raft/node.h>"), Lines{});
  EXPECT_EQ(directions("raft/sim/cluster.cc", "<coracle/net/sim/network.h>"), Lines{});
  EXPECT_EQ(directions("raft/sim/cluster.cc", "<coracle/runtime/sim/simulation.h>"), Lines{});
  EXPECT_EQ(directions("raft/sim/cluster.cc", "<coracle/net/uv/uv_net.h>"), Lines{2});
  EXPECT_EQ(directions("apps/a.cc", "<coracle/raft/sim/cluster.h>"), Lines{});
}

TEST(OutsideWorld, IsTouchedByBackEndsOnly) {
  for (std::string bad :
       {"auto t = std::chrono::steady_clock::now();", "auto t = std::chrono::system_clock::now();",
        "clock_gettime(CLOCK_REALTIME, &t);", "std::random_device seed;", "std::mt19937 g(1);",
        "int i = rand();", "int i = std::rand();", "int s = ::socket(AF_INET, 0, 0);",
        "int s = socket(AF_INET, 0, 0);", "int f = ::open(path, 0);",
        "auto* f = fopen(path, mode);", "std::ifstream in(path);", "std::ofstream out(path);",
        "std::filesystem::path p;", "#include <fstream>", "#include <uv.h>", "uv_run(loop, 0);",
        "uv_loop_t loop;"}) {
    for (std::string path : {"runtime/a.cc", "net/a.h", "raft/a.cc", "apps/a.cc"}) {
      EXPECT_EQ(outside_world(path, "int x;\n" + bad + "\n"), Lines{2}) << path << ": " << bad;
    }
    EXPECT_EQ(outside_world("net/uv/a.cc", bad), Lines{}) << bad;
    EXPECT_EQ(outside_world("tests/net/a.cc", bad), Lines{}) << bad;
    EXPECT_EQ(outside_world("bench/peer.cc", bad), Lines{}) << bad;
  }
}

TEST(OutsideWorld, IsNotMeantByNamesThatOnlyLookAlike) {
  for (std::string good :
       {"// steady_clock is not used", "auto text = \"std::random_device\";",
        "File f = co_await File::open(path, mode);", "operand(1);", "dice.rand();",
        "back_end->socket(AF_INET);", "std::cout << 1;", "auto f = make_uv_back_end();"}) {
    EXPECT_EQ(outside_world("net/a.cc", good), Lines{}) << good;
  }
}

TEST(Commands, AreNotDoneWhenTheyAreInterrupted) {
  auto found = [](std::string path, std::string text) {
    return lines_found(check_commands, std::move(path), std::move(text));
  };
  EXPECT_EQ(found("apps/cli/get_command.cc", "int x;\nrun(get());\n"), Lines{2});
  EXPECT_EQ(found("apps/cli/get_command.cc", "run_command(get());\nx.run();\n"), Lines{});
  EXPECT_EQ(found("apps/cli/serve_command.cc", "run(serve());\n"), Lines{});
}

TEST(Draws, HappenOnceInAFullExpression) {
  EXPECT_EQ(draws("void f() {\n  g(rng().next(), rng().below(3));\n}\n"), Lines{2});
  EXPECT_EQ(draws("int x = random_.next() - random_.next();\n"), Lines{1});
  EXPECT_EQ(draws("auto x = coracle::rng().next()\n  + coracle::rng().next();"), Lines{1});
  EXPECT_EQ(draws("auto a = rng().next();\nauto b = rng().next();\n"), Lines{});
  EXPECT_EQ(draws("if (rng().chance(0.5)) {\n  g(rng().next());\n}\n"), Lines{});
  EXPECT_EQ(draws("if (rng().chance(0.5)) g(rng().next());\n"), Lines{});
  EXPECT_EQ(draws("if (rng().chance(rng().next())) g();\n"), Lines{1});
  EXPECT_EQ(draws("sort(v, [] { return rng().next(); }, [] { return rng().next(); });"), Lines{});
}

TEST(AwaitedBraces, AreFound) {
  EXPECT_EQ(awaited_braces("void f() {\n  co_await g(Agg{n, 1});\n}\n"), Lines{2});
  EXPECT_EQ(awaited_braces("auto x = co_await g(std::vector<N>{n, n});\n"), Lines{1});
  EXPECT_EQ(awaited_braces("co_await Agg{n}.method();\n"), Lines{1});
  EXPECT_EQ(awaited_braces("(co_await g()).h(Agg{n});\n"), Lines{1});
  EXPECT_EQ(awaited_braces("co_await f(1,\n  Options{n});\n"), Lines{1});
  EXPECT_EQ(awaited_braces("co_await f([&]() -> Task<> {\n  g();\n}, Agg{n});\n"), Lines{1});
  EXPECT_EQ(awaited_braces("Agg a{n};\nco_await f(a);\n"), Lines{});
  EXPECT_EQ(awaited_braces("co_await f([&]() -> Task<> {\n  g(Agg{n});\n  co_return;\n});\n"),
            Lines{});
  EXPECT_EQ(awaited_braces("if (co_await f()) {\n  g(Agg{n});\n}\n"), Lines{});
  EXPECT_EQ(awaited_braces("// co_await f(Agg{n})\n"), Lines{});
}

TEST(AwaitedOperands, AreFound) {
  const auto found = [](std::string text) {
    return lines_found(check_awaited_operands, "net/a.cc", std::move(text));
  };
  for (const char* wrong :
       {"while (a && co_await f()) g();", "for (; a || co_await f();) g();",
        "switch (a ? co_await f() : 1) {\n}", "co_return a && co_await f();",
        "throw a ? 1 : co_await f();", "g(a && co_await f());", "co_await g(a ? co_await f() : 1);",
        "const bool v = (a && co_await f()) || b;", "v = (a ? co_await f() : 1) == 1;",
        "if ((a && co_await f()) || b) {\n}", "if (g(a &&\n      co_await f())) {\n}",
        "do {\n} while (co_await f());", "const T v{a && co_await f()};"}) {
    EXPECT_EQ(found(wrong).size(), 1U) << wrong;
  }
  for (const char* right :
       {"const bool v = a && co_await f();", "v = a || co_await f();",
        "const int v = a ? co_await f() : co_await g();", "if (a && co_await f()) {\n}",
        "} else if (a && co_await f()) {\n}", "while (co_await f() && a) g();",
        "while (a && b) co_await f();", "co_return co_await f() ? a : b;",
        "g(a && b, co_await f());", "for (auto&& x : co_await f()) g();",
        "while (a && b) {\n  co_await f();\n}", "do {\n  co_await f();\n} while (a && b);",
        "group.spawn(\"a\", [&]() -> Task<> { co_await f(); }, a && b);"}) {
    EXPECT_EQ(found(right), Lines{}) << right;
  }
}

TEST(Headers, SayWhatTheyGive) {
  auto found = [](std::string text) {
    return lines_found(check_header, "net/a.h", std::move(text));
  };
  EXPECT_EQ(found("#pragma once\n"), Lines{1});
  EXPECT_EQ(found("// Addresses.\nint x;\n"), Lines{0});
  EXPECT_EQ(found("// Addresses.\n#pragma once\n"), Lines{});
}

TEST(Folders, AreNamedAfterConcepts) {
  EXPECT_EQ(check_folders("net/utils/a.h").size(), 1U);
  EXPECT_EQ(check_folders("common/a.h").size(), 1U);
  EXPECT_EQ(check_folders("raft/detail/a.h").size(), 1U);
  EXPECT_EQ(check_folders("net/detail.h").size(), 0U);
  EXPECT_EQ(check_folders("net/uv/a.h").size(), 0U);
}

TEST(Listed, IsEverySource) {
  auto list = [](const std::string& folder) -> std::string {
    return folder == "net" ? "SOURCES core/tcp.cc uv/uv_tcp.cc" : "";
  };
  EXPECT_EQ(check_listed("net/core/tcp.cc", list).size(), 0U);
  EXPECT_EQ(check_listed("net/uv/uv_tcp.cc", list).size(), 0U);
  EXPECT_EQ(check_listed("net/cp.cc", list).size(), 1U);
  EXPECT_EQ(check_listed("net/uv/tcp.cc", list).size(), 1U);
}

TEST(PublicHeaders, IncludePublicHeadersOnly) {
  auto found = [](std::string path, std::string text) {
    auto list = [](const std::string& folder) -> std::string {
      if (folder != "net") return "";
      return "SOURCES a.cc\n HEADERS\n  tcp.h\n  udp.h\n USES runtime\n"
             "SOURCES tcp_core.h\n HEADERS\n  sim/network.h\n USES net";
    };
    auto rule = [&](const Source& source) { return check_public_header(source, list); };
    return lines_found(rule, std::move(path), std::move(text));
  };
  EXPECT_EQ(found("net/tcp.h", "#include <span>\n#include <coracle/net/udp.h>\n"), Lines{});
  EXPECT_EQ(found("net/tcp.h", "#include <span>\n#include <coracle/net/tcp_core.h>\n"), Lines{2});
  EXPECT_EQ(found("net/tcp.h", "#include <coracle/net/uv/udp.h>\n"), Lines{1});
  EXPECT_EQ(found("net/sim/network.h", "#include <coracle/net/udp.h>\n"), Lines{});
  EXPECT_EQ(found("net/sim/network.h", "#include <coracle/net/tcp_core.h>\n"), Lines{1});
  EXPECT_EQ(found("net/other.h", "#include <coracle/net/tcp_core.h>\n"), Lines{});
}

TEST(Names, AreDeclaredByOneFileOfAProgram) {
  const auto found = [](std::string one, std::string other) {
    const std::string begin = "namespace coracle {\nnamespace {\n";
    return check_names({Source("tests/a.cc", begin + std::move(one)),
                        Source("tests/b.cc", begin + std::move(other))});
  };
  for (const char* name :
       {"struct Twice {", "constexpr int Twice = 1;", "int Twice;",
        "Task<std::vector<int>> Twice(int a,\n    int b) {", "std::array<int, 2> Twice{1, 2};",
        "template <class T>\nconst T* Twice(T) {", "enum class Twice { a, b };"}) {
    const Findings findings = found("class Twice;\n", std::string("int other;\n") + name + "\n");
    ASSERT_EQ(findings.size(), 1U) << name;
    EXPECT_EQ(findings[0].path, "tests/b.cc");
    EXPECT_NE(findings[0].message.find("`Twice` is also declared in tests/a.cc"),
              std::string::npos);
  }
  EXPECT_EQ(found("int f(int);\nint f(long);\n", "TEST(A, B) {\n  int f = 1;\n}\n").size(), 0U);
  EXPECT_EQ(found("TEST(A, B) {", "TEST(A, C) {").size(), 0U);
  EXPECT_EQ(found("using Texts = int;\n", "using Texts = int;\n").size(), 0U);
  EXPECT_EQ(check_names({Source("a.cc", "namespace coracle {\nint f;\n"),
                         Source("b.cc", "namespace coracle::sim {\nint f;\n")})
                .size(),
            0U);
}

// ---- the tree

std::string read(const fs::path& path) {
  std::ifstream in(path);
  return {std::istreambuf_iterator<char>(in), {}};
}

std::string read_list(const std::string& folder) {
  return read(fs::path(TIDY_ROOT) / folder / "CMakeLists.txt");
}

// Every header and source of ours, by its path from the root.
std::vector<Source> read_tree() {
  std::vector<Source> sources;
  for (std::string_view folder : {"runtime", "net", "raft", "apps", "tests", "bench"}) {
    for (const auto& entry : fs::recursive_directory_iterator(fs::path(TIDY_ROOT) / folder)) {
      const fs::path extension = entry.path().extension();
      if (extension != ".h" && extension != ".cc") continue;
      std::string path = entry.path().lexically_relative(TIDY_ROOT).generic_string();
      sources.emplace_back(std::move(path), read(entry.path()));
    }
  }
  std::sort(sources.begin(), sources.end(),
            [](const Source& a, const Source& b) { return a.path() < b.path(); });
  return sources;
}

void report(const Findings& findings) {
  for (const Finding& finding : findings) {
    ADD_FAILURE() << finding.path << ":" << finding.line << ": " << finding.message;
  }
}

TEST(Tree, IsTidy) {
  const std::vector<Source> sources = read_tree();
  EXPECT_GT(sources.size(), 50U);
  report(check_circles(sources));
  for (const Source& source : sources) {
    const bool consumer = source.in("tests/consumer");  // a user's project, not part of ours
    const bool canary = source.in("tests/compiler");    // contains code that is forbidden elsewhere
    report(check_folders(source.path()));
    report(check_outside_world(source));
    report(check_commands(source));
    report(check_draws(source));
    if (!consumer) report(check_directions(source));
    if (!canary) report(check_awaited_braces(source));
    if (!canary) report(check_awaited_operands(source));
    if (source.path().ends_with(".h")) report(check_header(source));
    report(check_public_header(source, read_list));
    if (source.path().ends_with(".cc")) report(check_listed(source.path(), read_list));
  }
}

TEST(Tree, LetsTestFilesBeCompiledTogether) {
  const std::regex program(R"(coracle_test\((\w+)([^)]*)\))");
  const std::regex source(R"([\w/]+\.cc)");
  std::size_t programs = 0;
  for (const auto& entry : fs::recursive_directory_iterator(fs::path(TIDY_ROOT) / "tests")) {
    if (entry.path().filename() != "CMakeLists.txt") continue;
    const std::string list = read(entry.path());
    for (std::sregex_iterator found(list.begin(), list.end(), program), end; found != end;
         ++found) {
      const std::string arguments = (*found)[2];
      std::vector<Source> sources;
      for (std::sregex_iterator file(arguments.begin(), arguments.end(), source); file != end;
           ++file) {
        const fs::path path = entry.path().parent_path() / file->str();
        sources.emplace_back(path.lexically_relative(TIDY_ROOT).generic_string(), read(path));
      }
      report(check_names(sources));
      ++programs;
    }
  }
  EXPECT_GT(programs, 10U);
}

// Rule numbers that comments and scripts cite, such as V8, must be explained in
// docs/internals/raft-rules.md.
TEST(Tree, ExplainsTheRulesThatItCites) {
  const std::string rules = read(fs::path(TIDY_ROOT) / "docs/internals/raft-rules.md");
  const std::regex cited("(?:\\(|; |, |// |: )([ABCDHKLMNPRSTV][0-9]{1,2})(?=[,;:.)]|$)");
  std::size_t count = 0;
  for (const std::string_view folder : {"raft", "tests/raft"}) {
    for (const auto& entry : fs::recursive_directory_iterator(fs::path(TIDY_ROOT) / folder)) {
      if (!entry.is_regular_file() || entry.path().extension() == ".md") continue;
      std::istringstream lines(read(entry.path()));
      for (std::string line; std::getline(lines, line);) {
        if (line.find("//") == line.npos && !line.starts_with('#')) continue;
        for (std::sregex_iterator found(line.begin(), line.end(), cited), end; found != end;
             ++found) {
          const std::string rule = (*found)[1];
          const bool is_explained = rules.find("#### " + rule + "\n") != rules.npos ||
                                    rules.find("| " + rule + " ") != rules.npos;
          EXPECT_TRUE(is_explained)
              << entry.path() << ": docs/internals/raft-rules.md does not explain " << rule;
          ++count;
        }
      }
    }
  }
  EXPECT_GT(count, 300U);
}

// The functions that it names must exist.
TEST(Tree, FindsTheFunctionsThatRulesName) {
  std::string code;
  for (const Source& source : read_tree()) {
    if (source.in("raft") || source.in("runtime")) code += source.code();
  }
  std::istringstream rules(read(fs::path(TIDY_ROOT) / "docs/internals/raft-rules.md"));
  const std::regex function("`(?:[A-Za-z]+::)*([a-z_]+)`");
  std::size_t count = 0;
  for (std::string line; std::getline(rules, line);) {
    if (!line.starts_with("→ ")) continue;
    for (std::sregex_iterator found(line.begin(), line.end(), function), end; found != end;
         ++found) {
      EXPECT_NE(code.find((*found)[1].str() + "("), code.npos)
          << "docs/internals/raft-rules.md: " << line;
      ++count;
    }
  }
  EXPECT_GT(count, 60U);
}

}  // namespace
}  // namespace tidy
