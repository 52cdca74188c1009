// The command line of a program: its options, its commands, and its help. Link Coracle::flags.
#pragma once

#include <coracle/runtime/duration_text.h>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

// NOLINTNEXTLINE(readability-identifier-naming)
namespace CLI {  // the library that does the parsing; only flags/ includes it
class App;
class Option;
}  // namespace CLI

namespace coracle {
namespace flags_detail {
class Settings;
struct Shared;
}  // namespace flags_detail

// The value of an option such as `--quota 2GiB`. Units are KB, MB, GB and TB, or KiB to TiB, in any
// letter case; K, M, G, T and Ki to Ti mean the binary units.
struct SizeFlag {
  std::uint64_t bytes = 0;
};

// One command-line option. Each function adds a rule to it and returns it, so that calls can be
// chained.
class Flag {
 public:
  // The user must set it.
  Flag& required();

  // If it is not set, its value comes from this environment variable.
  Flag& environment(const std::string& variable);

  // Only these values are allowed; help lists them.
  Flag& at_least(std::int64_t least);
  Flag& between(std::int64_t least, std::int64_t most);
  Flag& one_of(const std::vector<std::string>& words);  // in any letter case

  // It names a file or folder. Unless that exists, a name that looks like a slip is refused: one
  // that begins with `~` or a quotation mark, or has a variable, a comment, a comma or invisible
  // characters. So is an empty name.
  Flag& path();

  // It cannot be combined with `other`.
  //   Requires   `other` is added before parse().
  Flag& excludes(const std::string& other);

  // If it is set, `other` is no longer required, and must not be set.
  Flag& instead_of(Flag other);

  // It takes only the next word, with values between commas, so that arguments may follow it.
  Flag& one_word();
  // The help does not show it.
  Flag& hidden();

 private:
  friend class Flags;

  Flag(CLI::Option& option, std::shared_ptr<flags_detail::Shared> shared, bool gives_way)
      : option_(option), shared_(std::move(shared)), gives_way_(gives_way) {}

  Flag& limit(const std::string& limits, std::function<bool(const std::string&)> allows);

  CLI::Option& option_;
  std::shared_ptr<flags_detail::Shared> shared_;
  bool gives_way_;
};

// An option has an invalid value. parse() shows the message to the user.
class FlagError final : public std::runtime_error {
 public:
  FlagError(const std::string& name, const std::string& what)
      : std::runtime_error(name + ": " + what) {}
};

// None of several alternative options was set. parse() treats it like a missing required option.
class MissingFlag final : public std::runtime_error {
 public:
  explicit MissingFlag(const std::string& names) : std::runtime_error(names) {}
};

// The options of a program, or of one of its commands. A copy refers to the same options.
class Flags {
 public:
  // `about` is the first line of the help: what the program does.
  explicit Flags(const std::string& about);

  // Adds an option (`--queue`) or a positional argument (`address`). `value` holds the default,
  // which the help shows. A `bool` is an option without a value, which sets it to true. A
  // `std::vector` takes several values; for an option they may also be separated by commas,
  // with or without blanks. A number may be written as `+5`, `10_000` or `0x10`. `--queue=` gives
  // an empty value, and is refused for a `bool`.
  //   Borrows    `value` until parse() has returned.
  //   Requires   T is bool, int, std::uint64_t, double, std::string, Duration, DurationRange or
  //              SizeFlag; or a std::optional<std::string>, std::optional<std::uint64_t>,
  //              std::optional<Duration>, std::vector<std::string> or std::vector<std::uint64_t>.
  template <class T>
  Flag add(const std::string& name, T& value, const std::string& help);

  // Adds the words after `--`, such as a program to run and its arguments. At least one is
  // required, and none is interpreted or split. No other argument can then follow `--`.
  //   Borrows    `words` until parse() has returned.
  void add_rest(const std::string& name, std::vector<std::string>& words, const std::string& help);

  // Returns    whether an option or a command with this name has been added.
  [[nodiscard]] bool has(const std::string& name) const;

  // Adds a command (`coracle serve`). The user must choose one of the commands.
  //   Returns    the options of the command.
  Flags add_command(const std::string& name, const std::string& about);

  // Sets the function that runs when this command is chosen. `action` returns the program's exit
  // code, and may throw FlagError or MissingFlag.
  void on_chosen(std::function<int()> action);

  // Adds `--version`, which prints this line.
  void add_version(const std::string& line);

  // Sets the last paragraph of the help.
  void explain(const std::string& text);

  // Parses the command line and runs the chosen command. Prints the help if requested, and errors
  // in the command line.
  //   Returns    an exit code if the program should exit now; that of finish_output()
  //              (standard_output.h) if what it or the command has printed was lost.
  //   Throws     whatever the command's action throws, except FlagError and MissingFlag.
  [[nodiscard]] std::optional<int> parse(int argc, const char* const* argv);

  // ---- Mechanism: for a framework, which adds its options and commands after the program's ----

  // Returns    the same options, but what is added through the result gives way: if the program has
  //            taken `--NAME` or `NAME`, it is called `--coracle-NAME` or `coracle-NAME`.
  [[nodiscard]] Flags giving_way() const { return {app_, shared_, /*gives_way=*/true}; }
  // Returns    the names that have given way in any command, each with the name that it has now.
  [[nodiscard]] const std::map<std::string, std::string>& renamed() const;

 private:
  friend class flags_detail::Settings;

  Flags(std::shared_ptr<CLI::App> app, std::shared_ptr<flags_detail::Shared> shared, bool gives_way)
      : app_(std::move(app)), shared_(std::move(shared)), gives_way_(gives_way) {}

  // Returns    the name under which an option or command is to be added.
  [[nodiscard]] std::string name_for(const std::string& wanted);

  std::shared_ptr<CLI::App> app_;
  std::shared_ptr<flags_detail::Shared> shared_;  // by a program and its commands
  bool gives_way_ = false;
};

}  // namespace coracle
