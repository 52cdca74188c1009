#include <coracle/runtime/flags.h>

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include <coracle/raft/service/commands/settings_file.h>
#include <coracle/runtime/duration_text.h>
#include "tests/runtime/temporary_directory.h"

namespace coracle {
namespace {

using namespace std::chrono_literals;

// The result of a command line: the exit code, unless the program continues, and everything that
// was printed.
struct CommandLine {
  CommandLine(Flags flags, std::vector<const char*> arguments) {
    arguments.insert(arguments.begin(), "program");
    const std::ostringstream text;
    std::streambuf* const output = std::cout.rdbuf(text.rdbuf());
    std::streambuf* const errors = std::cerr.rdbuf(text.rdbuf());
    exit_code = flags.parse(static_cast<int>(arguments.size()), arguments.data());
    std::cout.rdbuf(output);
    std::cerr.rdbuf(errors);
    printed = text.str();
  }

  std::optional<int> exit_code;
  std::string printed;
};

// One option of each type, and for each rule.
struct AllKinds {
  AllKinds() {
    flags.add("address", address, "Where").required();
    flags.add("files", files, "Which");
    flags.add("--plain", plain, "Simple");
    flags.add("--count", count, "How often").at_least(1);
    flags.add("--size", size, "How large").between(1, 1'000'000);
    flags.add("--rate", rate, "How fast");
    flags.add("--timeout", timeout, "How long");
    flags.add("--between", range, "From when to when");
    flags.add("--name", name, "Who").excludes("--plain");
    flags.add("--seed", seed, "Which run").excludes("--plain").excludes("--name");
    flags.add("--log", log, "How much").one_of({"all", "some", "none"});
    flags.add("--servers", servers, "Whom to ask").environment("FLAGS_TEST_SERVERS").required();
    flags.add("--without", without, "For the program itself").hidden();
  }

  Flags flags{"Does all kinds of things."};
  std::string address;
  std::vector<std::string> files;
  bool plain = false;
  int count = -2;
  std::uint64_t size = 256;
  double rate = 20;
  Duration timeout = 10s;
  DurationRange range{.shortest = 150ms, .longest = 300ms};
  std::optional<std::string> name;
  std::optional<std::uint64_t> seed;
  std::string log = "some";
  std::vector<std::string> servers;
  std::vector<std::uint64_t> without;
};

TEST(Flags, ReadSizes) {
  const auto size_of = [](const char* text) {
    SizeFlag size;
    Flags flags("");
    EXPECT_FALSE(flags.has("--size"));
    flags.add("--size", size, "");
    EXPECT_TRUE(flags.has("--size"));
    return CommandLine(flags, {"--size", text}).exit_code ? 0 : size.bytes;
  };
  for (const char* text : {"1572864", "1.5MiB", "1.5 mib", "1536Ki", "1536k", "1572864B"})
    EXPECT_EQ(size_of(text), 1'572'864U) << text;
  EXPECT_EQ(size_of("2GB"), 2'000'000'000U);
  for (const char* text : {"-1", "MiB", "1x", "1.2.3", "1MiBs", "9999999TB"})
    EXPECT_EQ(size_of(text), 0U) << text;
}

// A program has `--log` and a command `verify`, and so has its framework.
struct Clash {
  Clash() {
    program.add_command("verify", "Its own").on_chosen([] { return 7; });
    Flags framework = program.giving_way();
    framework.add_command("verify", "The framework's").on_chosen([] { return 8; });
    Flags own = framework.add_command("serve", "Runs");
    own.add("-l,--log", own_log, "Its own");
    own.add("--fast", fast, "Its own").excludes("--safe");
    Flags serve = own.giving_way();
    serve.add("--log", log, "The framework's");
    serve.add("--safe", safe, "The framework's").excludes("--log");
  }

  Flags program{""};
  std::string own_log;
  std::string log;
  bool fast = false;
  bool safe = false;
};

TEST(Flags, OfAProgramWinOverThoseOfItsFramework) {
  Clash both;
  EXPECT_EQ(CommandLine(both.program, {"serve", "--log", "a", "--coracle-log", "b"}).exit_code,
            std::nullopt);
  EXPECT_EQ(both.own_log, "a");
  EXPECT_EQ(both.log, "b");
  EXPECT_EQ(CommandLine(Clash().program, {"verify"}).exit_code, 7);
  EXPECT_EQ(CommandLine(Clash().program, {"coracle-verify"}).exit_code, 8);
  const std::map<std::string, std::string> renamed{{"--log", "--coracle-log"},
                                                   {"verify", "coracle-verify"}};
  EXPECT_EQ(both.program.renamed(), renamed);
}

TEST(Flags, ExcludeTheOptionThatTheirAuthorMeans) {
  EXPECT_EQ(CommandLine(Clash().program, {"serve", "--safe", "--log", "a"}).exit_code,
            std::nullopt);
  EXPECT_NE(CommandLine(Clash().program, {"serve", "--safe", "--coracle-log", "a"}).exit_code,
            std::nullopt);
  EXPECT_NE(CommandLine(Clash().program, {"serve", "--safe", "--fast"}).exit_code, std::nullopt);
}

TEST(Flags, HelpIsTheSameWithEveryVersionOfCli11) {
  const CommandLine help(AllKinds().flags, {"--help"});
  EXPECT_EQ(help.exit_code, 0);
  EXPECT_EQ(help.printed, R"(Does all kinds of things.
Usage: program [OPTIONS] address [files...]

Arguments:
  address TEXT REQUIRED       Where
  files TEXT ...              Which

Options:
  -h,--help                   Prints this help
  --plain Excludes: --name --seed
                              Simple
  --count NUMBER=-2           How often (at least 1)
  --size NUMBER=256           How large (1 to 1000000)
  --rate NUMBER=20            How fast
  --timeout DURATION=10s      How long
  --between RANGE=150ms-300ms
                              From when to when
  --name TEXT Excludes: --plain --seed
                              Who
  --seed NUMBER Excludes: --plain --name
                              Which run
  --log TEXT=some             How much (all, some or none)
  --servers TEXT ... REQUIRED (Env:FLAGS_TEST_SERVERS)
                              Whom to ask
)");
}

TEST(Flags, SetWhatTheyAreBoundTo) {
  AllKinds all;
  const CommandLine line(
      all.flags, {"here",      "a,b",    "c",         "--plain", "--count",   "3",         "--size",
                  "1000000",   "--rate", "0.5",       "--log",   "none",      "--timeout", "1ms",
                  "--between", "1-2s",   "--servers", "x:1,y:2", "--without", "4,5"});
  EXPECT_EQ(line.exit_code, std::nullopt) << line.printed;
  EXPECT_EQ(line.printed, "");
  EXPECT_EQ(all.address, "here");
  EXPECT_EQ(all.files, (std::vector<std::string>{"a,b", "c"}));
  EXPECT_TRUE(all.plain);
  EXPECT_EQ(all.count, 3);
  EXPECT_EQ(all.size, 1'000'000U);
  EXPECT_EQ(all.rate, 0.5);
  EXPECT_EQ(all.timeout, 1ms);
  EXPECT_EQ(all.range, (DurationRange{.shortest = 1s, .longest = 2s}));
  EXPECT_EQ(all.log, "none");
  EXPECT_EQ(all.servers, (std::vector<std::string>{"x:1", "y:2"}));
  EXPECT_EQ(all.without, (std::vector<std::uint64_t>{4, 5}));
}

TEST(Flags, LeaveTheDefaultsAndReadTheEnvironment) {
  setenv("FLAGS_TEST_SERVERS", "x:1,y:2", 1);
  AllKinds all;
  const CommandLine line(all.flags, {"here", "--seed=7"});
  EXPECT_EQ(line.exit_code, std::nullopt) << line.printed;
  unsetenv("FLAGS_TEST_SERVERS");
  EXPECT_EQ(all.servers, (std::vector<std::string>{"x:1", "y:2"}));
  EXPECT_EQ(all.seed, 7U);
  EXPECT_EQ(all.name, std::nullopt);
  EXPECT_EQ(all.timeout, 10s);
  EXPECT_EQ(all.count, -2);
}

TEST(Flags, SayWhatIsWrong) {
  const std::vector<std::pair<std::vector<const char*>, std::string>> refused{
      {{"--count", "0"}, "--count: must be at least 1, not `0`"},
      {{"--count", "1.5"}, "--count: `1.5` is not a whole number"},
      {{"--size", "1000001"}, "--size: must be 1 to 1000000, not `1000001`"},
      {{"--size", "many"}, "--size: must be 1 to 1000000, not `many`"},
      {{"--seed", "1,000"}, "`1,000` is not a whole number"},
      {{"--seed", "1__0"}, "`1__0` is not a whole number"},
      {{"--count", "0x100000001"}, "is not a whole number"},
      {{"--rate", "2x"}, "--rate: `2x` is not a number"},
      {{"--timeout", "soon"}, "--timeout: `soon` is not a duration such as 10s or 150ms"},
      {{"--between", "2-1s"}, "--between: `2-1s` is not a range of durations such as 150-300ms"},
      {{"--seed", "-1"}, "--seed: `-1` is not a whole number"},
      {{"--log", "loud"}, "--log: must be all, some or none, not `loud`"},
      {{"--without", "1,x"}, "--without: `x` is not a whole number"},
      {{"--unknown"}, "--unknown"},
      {{"--timeout=", "5s"}, "--timeout: `` is not a duration"},
      {{"--plain="}, "--plain: it is a switch"},
      {{"--name", "x", "--seed", "7"}, "excludes"},
  };
  for (const auto& [arguments, message] : refused) {
    std::vector<const char*> all{"here", "--servers=x:1"};
    all.insert(all.end(), arguments.begin(), arguments.end());
    const CommandLine line(AllKinds().flags, all);
    EXPECT_GT(line.exit_code, 2) << message;
    EXPECT_NE(line.printed.find(message), std::string::npos) << line.printed;
    EXPECT_NE(line.printed.find("Usage: program"), std::string::npos) << line.printed;
  }
}

TEST(Flags, TakeNothingAfterAnEqualsSignAsAnEmptyValue) {
  std::string holder;
  std::string note;
  bool waits = false;
  std::vector<std::string> others;
  const auto parse = [&](std::vector<const char*> words) {
    holder = "default";
    Flags flags("A program");
    Flags command = flags.add_command("lock", "Locks");
    command.add("others", others, "");
    command.add("--holder", holder, "");
    command.add("--note", note, "");
    command.add("--wait", waits, "");
    const CommandLine line(flags, std::move(words));
    EXPECT_EQ(line.printed, "");
    return holder;
  };
  EXPECT_EQ(parse({"lock", "--holder=", "--wait"}), "");
  EXPECT_TRUE(waits);
  EXPECT_EQ(parse({"lock", "--holder="}), "");
  EXPECT_EQ(parse({"lock", "--holder=a="}), "a=");
  EXPECT_EQ(parse({"lock", "--holder", "--wait="}), "--wait=");
  EXPECT_EQ(parse({"lock", "--note", "--", "--holder=", "a"}), "");
  EXPECT_EQ(parse({"lock", "--holder=", "a", "others="}), "");
  EXPECT_EQ(others, (std::vector<std::string>{"a", "others="}));
  EXPECT_EQ(parse({"lock", "--", "--holder="}), "default");
  EXPECT_EQ(others, std::vector<std::string>{"--holder="});
}

TEST(Flags, SayHowToWriteAnArgumentThatBeginsWithADash) {
  const auto said_of = [](std::vector<const char*> words) {
    return CommandLine(AllKinds().flags, std::move(words)).printed;
  };
  EXPECT_PRED_FORMAT2(testing::IsSubstring,
                      "`-x` is no option. If it is an argument, write it after `--`.",
                      said_of({"--servers=a:1", "-x"}));
  EXPECT_EQ(said_of({"--servers=a:1", "--plain", "--", "-x"}), "");
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "after a second `--`",
                      said_of({"--servers=a:1", "--", "-x"}));
  EXPECT_EQ(said_of({"--servers=a:1", "--", "--", "-x"}), "");
}

TEST(Flags, RunTheChosenCommand) {
  Flags program("Does one of two things.");
  int exit_code = 0;
  Flags good = program.add_command("good", "What is good");
  good.add("--exit-code", exit_code, "How it ends");
  good.on_chosen([&] { return exit_code; });
  good.explain("That is all.");
  program.add_command("bad", "What is bad").on_chosen([]() -> int {
    throw FlagError("--id", "4 is not there");
  });

  EXPECT_EQ(CommandLine(program, {"--help"}).printed, R"(Does one of two things.
Usage: program [OPTIONS] COMMAND

Options:
  -h,--help                   Prints this help

Commands:
  good                        What is good
  bad                         What is bad
)");
  EXPECT_EQ(CommandLine(program, {"good", "--help"}).printed, R"(What is good
Usage: program good [OPTIONS]

Options:
  -h,--help                   Prints this help
  --exit-code NUMBER=0        How it ends

That is all.
)");
  EXPECT_EQ(CommandLine(program, {"good"}).exit_code.value_or(0), 0);
  EXPECT_EQ(CommandLine(program, {"good", "--exit-code", "2"}).exit_code, 2);
  EXPECT_GT(CommandLine(program, {}).exit_code, 2);
  const CommandLine unknown(program, {"put", "key"});
  EXPECT_EQ(unknown.exit_code, CommandLine(program, {}).exit_code);
  EXPECT_TRUE(
      unknown.printed.starts_with("There is no command \"put\". The commands are: good bad\n"))
      << unknown.printed;
  const CommandLine bad(program, {"bad"});
  EXPECT_GT(bad.exit_code, 2);
  EXPECT_EQ(bad.printed, "--id: 4 is not there\nRun with --help for more information.\n");
}

struct WithSettings : AllKinds {
  using Variables = std::vector<std::pair<const char*, const char*>>;

  explicit WithSettings(const std::string& text, const Variables& variables = {},
                        std::vector<const char*> arguments = {}) {
    const TemporaryDirectory directory;
    const std::string path = directory / "file";
    std::ofstream(path) << text;
    flags_detail::Settings::add_to(flags, "--file", "Settings", raft::service_detail::read_settings,
                                   unknown);
    for (const auto& [variable, value] : variables) setenv(variable, value, 1);
    arguments.insert(arguments.begin(), {"here", "--file", path.c_str()});
    printed = CommandLine(flags, arguments).printed;
    for (const auto& [variable, value] : variables) unsetenv(variable);
  }

  std::vector<std::string> unknown;
  std::string printed;
};

TEST(Settings, FlagsWinOverVariablesAndVariablesOverTheFile) {
  const WithSettings all("count = 1\nsize = 1\nrate = 1\nservers = 'file'",
                         {{"CORACLE_SETTING_COUNT", "2"},
                          {"CORACLE_SETTING_SIZE", "2\r"},
                          {"CORACLE_SETTING_RATE", ""},
                          {"CORACLE_SETTING_SERVERS", "a,b"},
                          {"FLAGS_TEST_SERVERS", "shared"},
                          {"CORACLE_SETTING_TYPO", "1"}},
                         {"--count", "3"});
  EXPECT_EQ(all.printed, "");
  EXPECT_EQ(all.count, 3);
  EXPECT_EQ(all.size, 2U);
  EXPECT_EQ(all.rate, 1);
  EXPECT_EQ(all.servers, (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(all.unknown, std::vector<std::string>{"CORACLE_SETTING_TYPO"});
}

TEST(Settings, ListsHaveSeveralForms) {
  for (const std::string list : {"\"[::]:1,b\"", "' [::]:1 ,, b,'", "['[::]:1', \"b\"] # two",
                                 "[\r\n \"[::]:1\", # it's [one\r\n\r\n '', \"b\",\r\n]"}) {
    const WithSettings all("\xef\xbb\xbfservers = " + list + "\ncount = 5");
    EXPECT_EQ(all.servers, (std::vector<std::string>{"[::]:1", "b"})) << list << all.printed;
    EXPECT_EQ(all.count, 5);
  }
}

TEST(Settings, AreToml) {
  EXPECT_EQ(WithSettings("name = \"a #b, c\" # comment").name, "a #b, c");
  EXPECT_EQ(WithSettings("name = '[blue]'").name, "[blue]");
  EXPECT_EQ(WithSettings("name = 'a\\n'").name, "a\\n");
  EXPECT_EQ(WithSettings(R"("name" = "\u00e4\"")").name, "ä\"");
  EXPECT_EQ(WithSettings("size = 0o20# eight times two").size, 16U);
  EXPECT_EQ(WithSettings("rate = 2.5e-1").rate, 0.25);
  EXPECT_EQ(WithSettings("without = [4, 5]").without, (std::vector<std::uint64_t>{4, 5}));
}

TEST(Settings, HaveTheSameRulesInFlagsVariablesAndTheFile) {
  const std::vector<std::array<const char*, 4>> values{
      {"size", "--size", "CORACLE_SETTING_SIZE", "10_000"},
      {"count", "--count", "CORACLE_SETTING_COUNT", "+5 "},
      {"seed", "--seed", "CORACLE_SETTING_SEED", "0x10"},
      {"timeout", "--timeout", "CORACLE_SETTING_TIMEOUT", "1.5 s"},
      {"log", "--log", "CORACLE_SETTING_LOG", "NONE"},
      {"servers", "--servers", "CORACLE_SETTING_SERVERS", "a, b,, "}};
  std::string file;
  std::vector<const char*> flags;
  WithSettings::Variables variables;
  for (const auto& [key, flag, variable, value] : values) {
    file += std::string(key) + " = '" + value + "'\n";
    flags.insert(flags.end(), {flag, value});
    variables.emplace_back(variable, value);
  }
  const auto check = [](const WithSettings& all) {
    EXPECT_EQ(all.printed, "");
    EXPECT_EQ(std::tie(all.size, all.count, all.seed, all.timeout, all.log),
              std::tuple(10'000U, 5, 16U, 1500ms, "none"));
    EXPECT_EQ(all.servers, (std::vector<std::string>{"a", "b"}));
  };
  check(WithSettings(file));
  check(WithSettings("", variables));
  check(WithSettings("", {}, flags));
}

TEST(Flags, RefuseAPathWithASlipUnlessItExists) {
  const TemporaryDirectory directory;
  const std::filesystem::path before = std::filesystem::current_path();
  std::filesystem::current_path(directory / "");
  const auto said_of = [](const char* path) {
    Flags flags("");
    std::string data;
    flags.add("--data", data, "").path();
    return CommandLine(flags, {"--data", path}).printed;
  };
  for (const char* plain : {"db", "größe #1/a~b", "./~/db", "/a b/c$"})
    EXPECT_EQ(said_of(plain), "");
  for (const char* slip : {"~/db", "$HOME/db", "“/db”", "\"/db\"", "\u00a0/db", "/db ",
                           "/db ; fast", "db\u00a0", "db #prod", "db# c", "db/${HOST}", "a,b"})
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "Write the plain, full path", said_of(slip));
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "`db<U+000D>` has an invisible", said_of("db\r"));
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "--data: the path is empty", said_of(""));
  std::filesystem::create_directories("~/db");
  EXPECT_EQ(said_of("~/db"), "");
  EXPECT_NE(said_of("~/other"), "");
  std::filesystem::current_path(before);
}

TEST(Settings, ASwitchThatIsOffExcludesNothing) {
  EXPECT_TRUE(WithSettings("plain = true").plain);
  EXPECT_FALSE(WithSettings("plain = true", {}, {"--plain=false"}).plain);
  EXPECT_FALSE(WithSettings("plain = true", {{"CORACLE_SETTING_PLAIN", "0"}}).plain);
  EXPECT_EQ(WithSettings("plain = false\nname = 'a'\nservers = 'a'").printed, "");
  EXPECT_EQ(
      WithSettings("plain = true\nservers = 'a'", {}, {"--plain=false", "--name", "a"}).printed,
      "");
}

TEST(Settings, MistakesNameTheirPlace) {
  const std::vector<std::pair<std::string, std::string>> mistakes{
      {"cuont = 1", "file:1: there is no setting `cuont`"},
      {"--count = 1", "; write count"},
      {"count = 1\ncount = 2", "cannot redefine"},
      {"\ncount = 0", "file:2: --count: must be at least 1"},
      {"timeout = 'soon'", "file:1: --timeout: `soon` is not"},
      {"timeout = '5\u00a0s'", "`5<U+00A0>s` is not"},
      {"plain = 'perhaps'", "perhaps"},
      {"plain = true\nname = 'a'", "--plain excludes --name"},
      {"\nname = ~/db", "file:2: `name`: "},
      {"timeout = 50ms", "Only numbers, true and false need no quotes"},
      {"name = [blue]", "need no quotes"},
      {"name = 'a' ; comment", "a comment begins with #"},
      {"name = “a”", "the character `<U+201C>`"},
      {"name =\u00a0'a'", "the character `<U+00A0>`"},
      {"count = 1.000", "file:1: --count: `1."},  // `1.0` or `1.`, by the version of fmt
      {"count = 1.000", "` is not a whole number"},
      {R"(name = "C:\Users")", "in single quotes"},
      {"name = 1.10", "file:1: name is a text, and needs quotes"},
      {"name = 2027-01-31", "file:1: name must be a text in quotes"},
      {R"(name = "a\u0000b")", "zero byte"},
      {"\nname = 'k\xe4se'", "file:2: byte 10 of the line is 0xE4"},
      {"[serve]", "file:1: the file must not have sections"},
      {"file = 'other'", "must not name another file"},
      {"", "--servers is required"}};
  for (const auto& [text, message] : mistakes)
    EXPECT_PRED_FORMAT2(testing::IsSubstring, message, WithSettings(text).printed);
  EXPECT_TRUE(
      WithSettings("", {{"CORACLE_SETTING_RATE", "x"}}).printed.find("CORACLE_SETTING_RATE: ") !=
      std::string::npos);
}

TEST(Flags, PassTheWordsAfterTwoDashesOnAsTheyAre) {
  std::vector<std::string> rest;
  std::string name;
  std::string tag;
  const auto parse = [&](std::vector<const char*> words) {
    Flags flags("A program");
    flags.add("--tag", tag, "For all commands");
    static_cast<void>(flags.add_command("list", "Lists"));
    Flags command = flags.add_command("run", "Runs");
    command.add("name", name, "Which").required();
    command.add("--holder", tag, "Who");
    command.add_rest("command", rest, "What");
    return CommandLine(flags, std::move(words));
  };
  EXPECT_EQ(parse({"run", "run", "--", "echo", "[a,b]", "", "--help", "--", "++"}).exit_code,
            std::nullopt);
  EXPECT_EQ(rest, (std::vector<std::string>{"echo", "[a,b]", "", "--help", "--", "++"}));
  EXPECT_EQ(name, "run");
  EXPECT_EQ(parse({"--tag", "list", "run", "x", "--", "true"}).exit_code, std::nullopt);
  EXPECT_EQ(rest, std::vector<std::string>{"true"});
  EXPECT_EQ(parse({"run", "x", "--holder=", "--", "date"}).exit_code, std::nullopt);
  EXPECT_EQ(rest, std::vector<std::string>{"date"});
  EXPECT_NE(parse({"run", "x", "--holder", "--", "date"}).printed.find("--holder"),
            std::string::npos);
  EXPECT_NE(parse({"run", "x", "--holder", "--help"}).exit_code, std::nullopt);
  EXPECT_NE(parse({"run", "x", "echo"}).printed.find("after `--`"), std::string::npos);
  EXPECT_NE(parse({"run", "x", "--"}).exit_code.value_or(0), 0);
  EXPECT_NE(parse({"run", "--help"}).printed.find("name -- command..."), std::string::npos);
}

}  // namespace
}  // namespace coracle
