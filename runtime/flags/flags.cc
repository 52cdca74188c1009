#include <coracle/runtime/flags.h>

#include <spdlog/fmt/fmt.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <concepts>
#include <limits>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/runtime/basics/plain_text.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/standard_output.h>

namespace coracle {

struct flags_detail::Shared {
  std::map<std::string, std::string> renamed;
  // They wait for parse(), because a program may name an option that its framework adds later.
  std::vector<std::pair<CLI::Option*, std::string>> exclusions;
  // Of each program or command that has called add_rest(). CLI11 would split `[a,b]`.
  struct Rest {
    std::string name;
    std::string help;
    std::vector<std::string>* words;
  };
  std::map<const CLI::App*, Rest> rests;
};

namespace {

// ---- Values ----

// How to parse and print a type, and what to call it.
template <class T>
struct Form {
  const char* type;         // in the help
  const char* description;  // in error messages
  std::optional<T> (*parse)(std::string_view);
  std::string (*print)(const T&);
};

// As in TOML, it may have a plus, underscores between digits, or 0x.
template <class Number>
std::optional<Number> parse_number(std::string_view given) {
  const auto is_digit = [](char letter) {
    return std::isxdigit(static_cast<unsigned char>(letter));
  };
  std::string text(trimmed(given));
  if (text.starts_with('+') && is_digit(text[1])) text.erase(0, 1);
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (text[at] == '_' && is_digit(text[at - 1]) && is_digit(text[at + 1])) text.erase(at, 1);
  }
  const char* const end = text.c_str() + text.size();
  Number number{};
  std::from_chars_result read{};
  if (std::uint64_t hex = 0; text.starts_with("0x")) {
    read = std::from_chars(&text[2], end, hex, 16);
    number = static_cast<Number>(hex);
    if (static_cast<long double>(number) != static_cast<long double>(hex)) return std::nullopt;
  } else {
    read = std::from_chars(text.c_str(), end, number);
  }
  if (read.ec != std::errc() || read.ptr != end) return std::nullopt;
  return number;
}

bool is_between(const std::string& text, double least, double most) {
  const std::optional<double> number = parse_number<double>(text);
  return number && *number >= least && *number <= most;
}

// A shell would have expanded or removed these; a file, a variable or a unit of systemd does not.
//   Returns    what the path has; empty for an ordinary one.
std::string_view slip_in_path(std::string_view path) {
  const auto begins = [path](std::initializer_list<std::string_view> any) {
    return std::ranges::any_of(any, [path](auto each) { return path.starts_with(each); });
  };
  if (begins({"~"})) return "a `~`, which only a shell expands";
  const auto has = [path](std::initializer_list<std::string_view> any) {
    return std::ranges::any_of(any, [path](auto each) { return path.find(each) != path.npos; });
  };
  if (begins({"$"}) || has({"/$", "${"})) return "a variable, which only a shell expands";
  if (begins({"\"", "'", "“", "”", "„", "‘", "’"})) return "a quotation mark";
  if (has({"# ", " ;", "; "}) || path.find(" #", path.rfind('/') + 1) != path.npos)
    return "a comment";
  if (has({","})) return "a comma, as in a list";
  const bool has_control = std::ranges::any_of(path, [](unsigned char byte) { return byte < ' '; });
  const bool has_unseen = has(
      {"\u00a0", "\u200b", "\u200e", "\u200f", "\xe2\x80\xaa", "\xe2\x80\xac", "\u202f", "\ufeff"});
  if (has_control || has_unseen || trimmed(path) != path) return "an invisible character";
  return {};
}

template <class T>
constexpr Form<T> kForm{.type = "NUMBER",
                        .description = std::integral<T> ? "a whole number" : "a number",
                        .parse = parse_number<T>,
                        .print = [](const T& number) { return fmt::format("{}", number); }};

template <>
constexpr Form<std::string> kForm<std::string>{
    .type = "TEXT",
    .description = "a text",
    .parse = [](std::string_view text) { return std::optional(std::string(text)); },
    .print = [](const std::string& text) { return text; }};

template <>
constexpr Form<Duration> kForm<Duration>{
    .type = "DURATION",
    .description = "a duration such as 10s or 150ms",
    .parse = parse_duration,
    .print = [](const Duration& duration) { return print_duration(duration); }};

template <>
constexpr Form<DurationRange> kForm<DurationRange>{
    .type = "RANGE",
    .description = "a range of durations such as 150-300ms",
    .parse = parse_duration_range,
    .print = print_duration_range};

std::optional<SizeFlag> parse_size(std::string_view text) {
  text = trimmed(text);
  if (const auto plain = parse_number<std::uint64_t>(text);
      plain && *plain <= 1'000'000'000'000'000'000)
    return SizeFlag{*plain};
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789._+"));
  std::optional<double> bytes = parse_number<double>(digits);
  std::string unit;
  for (const char letter : text.substr(digits.size())) {
    if (letter != ' ') unit += static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  }
  if (bytes && !unit.empty() && unit != "b") {
    const std::size_t power = std::string_view("kmgt").find(unit.front()) + 1;
    unit.erase(0, 1);
    if (power == 0 || !(unit == "b" || std::string_view("ib").starts_with(unit)))
      return std::nullopt;
    *bytes *= std::pow(unit == "b" ? 1000 : 1024, power);
  }
  if (!bytes || *bytes > 1e18) return std::nullopt;
  return SizeFlag{static_cast<std::uint64_t>(std::ceil(*bytes))};
}

template <>
constexpr Form<SizeFlag> kForm<SizeFlag>{
    .type = "SIZE",
    .description = "a size such as 512MiB or 2GB",
    .parse = parse_size,
    .print = [](const SizeFlag& size) {
      const bool is_round = size.bytes > 0 && size.bytes % (1U << 20U) == 0;
      return is_round ? fmt::format("{}MiB", size.bytes >> 20U) : std::to_string(size.bytes);
    }};

template <class T>
T read(const std::string& name, const std::string& text) {
  const std::optional<T> value = kForm<T>.parse(text);
  if (!value) throw FlagError(name, revealed(text) + " is not " + kForm<T>.description);
  return *value;
}

CLI::Option* add_to(CLI::App& app, const std::string& name, bool& value, const std::string& help) {
  return app.add_flag(name, value, help);
}

template <class T>
CLI::Option* add_to(CLI::App& app, const std::string& name, std::optional<T>& value,
                    const std::string& help) {
  const auto set = [name, &value](const std::string& text) { value = read<T>(name, text); };
  return app.add_option_function<std::string>(name, set, help)->type_name(kForm<T>.type);
}

template <class T>
CLI::Option* add_to(CLI::App& app, const std::string& name, std::vector<T>& values,
                    const std::string& help) {
  const bool has_commas = name.starts_with('-');
  const auto set = [name, has_commas, &values](const std::vector<std::string>& texts) {
    values.clear();
    for (const std::string& text : texts) {
      const std::string value(has_commas ? trimmed(text) : text);
      if (!has_commas || !value.empty()) values.push_back(read<T>(name, value));
    }
    if (values.empty()) values.push_back(read<T>(name, ""));  // as for an unset shell variable
  };
  CLI::Option* option = app.add_option_function<std::vector<std::string>>(name, set, help);
  if (has_commas) option->delimiter(',');
  return option->type_name(kForm<T>.type);
}

template <class T>
CLI::Option* add_to(CLI::App& app, const std::string& name, T& value, const std::string& help) {
  const auto set = [name, &value](const std::string& text) { value = read<T>(name, text); };
  return app.add_option_function<std::string>(name, set, help)
      ->type_name(kForm<T>.type)
      ->default_str(kForm<T>.print(value));
}

// ---- Help: our own format, because each version of CLI11 words it differently ----

// Returns    one entry of the help: what the user types, and what it means.
std::string help_line(const std::string& written, const std::string& meaning) {
  constexpr std::size_t kColumn = 30;
  std::string line = "  " + written;
  if (line.size() + 2 > kColumn) {
    line += "\n" + std::string(kColumn, ' ');
  } else {
    line.resize(kColumn, ' ');
  }
  return line + meaning + "\n";
}

bool takes_several(const CLI::Option& option) { return option.get_items_expected_max() > 1; }

// Returns    an option as the user types it, with its default and its rules.
std::string written(const CLI::App& app, const CLI::Option& option) {
  std::string text = option.get_name(false, true);
  if (option.get_items_expected_max() > 0) text += " " + option.get_type_name();
  if (takes_several(option)) text += " ...";
  if (option.get_required()) {
    text += " REQUIRED";
  } else if (!option.get_default_str().empty()) {
    text += "=" + option.get_default_str();
  }
  if (!option.get_envname().empty()) text += " (Env:" + option.get_envname() + ")";
  const std::set<CLI::Option*> excluded = option.get_excludes();
  if (!excluded.empty()) text += " Excludes:";
  for (const CLI::Option* other : app.get_options()) {
    if (std::ranges::count(excluded, other) > 0) text += " " + other->get_name();
  }
  return text;
}

std::string usage(const CLI::App& app, const std::string& command, const std::string& rest) {
  std::string text = "Usage: " + command + " [OPTIONS]";
  for (const CLI::Option* option : app.get_options()) {
    if (!option->get_positional()) continue;
    const std::string name = option->get_name() + (takes_several(*option) ? "..." : "");
    text += option->get_required() ? " " + name : " [" + name + "]";
  }
  if (!rest.empty()) text += " -- " + rest + "...";
  return text + (app.get_subcommands({}).empty() ? "\n" : " COMMAND\n");
}

// Returns    the whole help of a program or a command.
std::string help_text(const CLI::App* app, const std::string& command,
                      const flags_detail::Shared& shared) {
  std::string arguments;
  std::string options;
  std::string commands;
  for (const CLI::Option* option : app->get_options()) {
    if (option->get_group().empty()) continue;  // hidden
    (option->get_positional() ? arguments : options) +=
        help_line(written(*app, *option), option->get_description());
  }
  for (const CLI::App* one : app->get_subcommands({})) {
    commands += help_line(one->get_name(), one->get_description());
  }
  std::string rest;
  if (const auto found = shared.rests.find(app); found != shared.rests.end()) {
    rest = found->second.name;
    arguments += help_line(rest + " TEXT ... REQUIRED", found->second.help);
  }
  std::string text = app->get_description() + "\n" + usage(*app, command, rest);
  if (!arguments.empty()) text += "\nArguments:\n" + arguments;
  text += "\nOptions:\n" + options;
  if (!commands.empty()) text += "\nCommands:\n" + commands;
  if (!app->get_footer().empty()) text += "\n" + app->get_footer() + "\n";
  return text;
}

// Returns    whether a word that is no option follows the first value of `list`.
bool has_second_word(const CLI::Option& list, std::span<const char* const> words) {
  for (std::size_t at = 1; at < words.size(); ++at) {
    const std::string word = words[at];
    const std::string name = word.substr(0, word.find('='));
    if (!name.starts_with('-') || !list.check_name(name)) continue;
    const std::size_t second = at + (name == word ? 2 : 1);
    if (second < words.size() && words[second][0] != '-') return true;
  }
  return false;
}

// An argument seems to be missing or wrong if a list has taken it, or if it looks like an option.
// Returns    `error`, with the explanation that fits.
std::string with_hint(const CLI::App& app, std::span<const char* const> words,
                      const std::string& error) {
  const std::vector<CLI::App*> chosen = app.get_subcommands();
  if (!chosen.empty()) return with_hint(*chosen.front(), words, error);
  const CLI::Option* list = nullptr;
  bool is_about_argument = false;
  for (const CLI::Option* option : app.get_options()) {
    if (option->get_positional()) {
      is_about_argument |= error.substr(0, error.find_first_of(" :")) == option->get_name();
    } else if (option->get_allow_extra_args() && option->count() > 1 &&
               has_second_word(*option, words)) {
      list = option;
    }
  }
  if (!is_about_argument) return error;
  if (list != nullptr) {
    return error + "\nWrite the arguments before " + list->get_name() +
           ", which takes the words that follow it.";
  }
  const bool has_dashes = std::ranges::count(words, std::string_view("--")) > 0;
  for (const std::string& word : app.remaining()) {
    if (!word.starts_with('-') || word == "--") continue;
    return error + "\n" + revealed(word) + " is no option. If it is an argument, write it after " +
           (has_dashes ? "a second `--`: the first one ends a list." : "`--`.");
  }
  return error;
}

// Returns    the command of this name; else `chosen` itself.
const CLI::App* after_word(const CLI::App* chosen, const std::string& word) {
  const auto named = chosen->get_subcommands(
      [&word](const CLI::App* command) { return command->check_name(word); });
  return named.empty() ? chosen : named.front();
}

struct Line {
  const CLI::App* command = nullptr;
  std::vector<std::string> words;     // for CLI11
  std::span<const char* const> tail;  // `--` and the words after it
  bool wants_help = false;
};

// Reads the words between the program's name and `--`, which can be the value of an option only if
// the command takes no rest. An unset shell variable leaves `--name=`; CLI11 would take the next
// word as its value, or turn a switch on.
//   Returns    the chosen command, and the words with `--name` and an empty word in that place.
//   Throws     FlagError for a switch.
Line read_line(const CLI::App& program, std::span<const char* const> words,
               const flags_detail::Shared& shared) {
  const auto is_dashes = [words](std::size_t at) { return words[at] == std::string_view("--"); };
  Line line;
  line.command = &program;
  std::size_t at = 1;
  for (; at < words.size() && !is_dashes(at); ++at) {
    const std::string word = words[at];
    const std::string name = word.substr(0, word.find('='));
    const CLI::Option* const option =
        name.starts_with('-') ? line.command->get_option_no_throw(name) : nullptr;
    const bool takes_value = option != nullptr && option->get_items_expected_max() > 0;
    if (option != nullptr && word == name + "=") {
      if (!takes_value) throw FlagError(name, "it is a switch: write it alone, or leave it out");
      line.words.insert(line.words.end(), {name, ""});
      continue;
    }
    line.words.push_back(word);
    line.wants_help |= word == "--help" || word == "-h";
    const bool has_next =
        at + 1 < words.size() && !(is_dashes(at + 1) && shared.rests.contains(line.command));
    if (takes_value && word == name && has_next) line.words.emplace_back(words[++at]);
    line.command = after_word(line.command, word);
  }
  line.tail = words.subspan(at);
  return line;
}

// Gives the tail to the command if it takes a rest, else to CLI11.
//   Throws     FlagError if the command gets none, and the user does not ask for help.
void hand_over(Line& line, const flags_detail::Shared& shared) {
  const auto& tail = line.tail;
  const auto found = shared.rests.find(line.command);
  if (found == shared.rests.end()) {
    line.words.insert(line.words.end(), tail.begin(), tail.end());
  } else if (tail.size() > 1) {
    found->second.words->assign(tail.begin() + 1, tail.end());
  } else if (!line.wants_help) {
    throw FlagError(found->second.name, "it is required, after `--`");
  }
}

}  // namespace

// ---- Flag ----

Flag& Flag::required() {
  option_.required();
  return *this;
}

Flag& Flag::environment(const std::string& variable) {
  option_.envname(variable);
  return *this;
}

Flag& Flag::at_least(std::int64_t least) {
  return limit(fmt::format("at least {}", least), [least](const std::string& text) {
    return is_between(text, static_cast<double>(least), std::numeric_limits<double>::infinity());
  });
}

Flag& Flag::between(std::int64_t least, std::int64_t most) {
  return limit(fmt::format("{} to {}", least, most), [least, most](const std::string& text) {
    return is_between(text, static_cast<double>(least), static_cast<double>(most));
  });
}

Flag& Flag::one_of(const std::vector<std::string>& words) {
  std::string list = words.front();
  for (std::size_t word = 1; word < words.size(); ++word) {
    list += (word + 1 == words.size() ? " or " : ", ") + words[word];
  }
  option_.transform([words](const std::string& text) {
    const auto is_meant = [&text](const std::string& word) {
      const auto lower = [](unsigned char letter) { return std::tolower(letter); };
      return std::ranges::equal(word, trimmed(text), {}, lower, lower);
    };
    const bool has_one_meaning = std::ranges::count_if(words, is_meant) == 1;
    return has_one_meaning ? *std::ranges::find_if(words, is_meant) : text;
  });
  return limit(list,
               [words](const std::string& text) { return std::ranges::count(words, text) > 0; });
}

Flag& Flag::path() {
  option_.check([](const std::string& text) {
    if (text.empty()) return std::string("the path is empty");
    const std::string_view slip = slip_in_path(text);
    if (slip.empty() || access(text.c_str(), F_OK) == 0) return std::string();
    return fmt::format("{} has {}. Write the plain, full path; if this is its name, make it first",
                       revealed(text), slip);
  });
  return *this;
}

Flag& Flag::excludes(const std::string& other) {
  const bool has_given_way = gives_way_ && shared_->renamed.contains(other);
  shared_->exclusions.emplace_back(&option_, has_given_way ? shared_->renamed[other] : other);
  return *this;
}

Flag& Flag::instead_of(Flag other) {
  option_.excludes(&other.option_);
  option_.each([other](const std::string&) { other.option_.required(false); });
#if CLI11_VERSION_MAJOR * 100 + CLI11_VERSION_MINOR >= \
    206  // earlier versions always use this order
  option_.callback_priority(CLI::CallbackPriority::PreRequirementsCheck);
#endif
  return *this;
}

Flag& Flag::one_word() {
  option_.allow_extra_args(false);
  return *this;
}

Flag& Flag::hidden() {
  option_.group("");
  return *this;
}

Flag& Flag::limit(const std::string& limits, std::function<bool(const std::string&)> allows) {
  option_.description(fmt::format("{} ({})", option_.get_description(), limits));
  option_.check([limits, allows = std::move(allows)](const std::string& text) {
    return allows(text) ? "" : fmt::format("must be {}, not {}", limits, revealed(text));
  });
  return *this;
}

// ---- Flags ----

Flags::Flags(const std::string& about)
    : app_(std::make_shared<CLI::App>(about)), shared_(std::make_shared<flags_detail::Shared>()) {
  app_->set_help_flag("-h,--help", "Prints this help");
  app_->formatter_fn(
      [shared = shared_](const CLI::App* app, const std::string& command, CLI::AppFormatMode) {
        return help_text(app, command, *shared);
      });
  app_->failure_message(CLI::FailureMessage::help);
}

template <class T>
Flag Flags::add(const std::string& name, T& value, const std::string& help) {
  return Flag(*add_to(*app_, name_for(name), value, help), shared_, gives_way_);
}

template Flag Flags::add(const std::string&, bool&, const std::string&);
template Flag Flags::add(const std::string&, int&, const std::string&);
template Flag Flags::add(const std::string&, std::uint64_t&, const std::string&);
template Flag Flags::add(const std::string&, double&, const std::string&);
template Flag Flags::add(const std::string&, std::string&, const std::string&);
template Flag Flags::add(const std::string&, Duration&, const std::string&);
template Flag Flags::add(const std::string&, DurationRange&, const std::string&);
template Flag Flags::add(const std::string&, SizeFlag&, const std::string&);
template Flag Flags::add(const std::string&, std::optional<std::uint64_t>&, const std::string&);
template Flag Flags::add(const std::string&, std::optional<Duration>&, const std::string&);
template Flag Flags::add(const std::string&, std::optional<std::string>&, const std::string&);
template Flag Flags::add(const std::string&, std::vector<std::uint64_t>&, const std::string&);
template Flag Flags::add(const std::string&, std::vector<std::string>&, const std::string&);

void Flags::add_rest(const std::string& name, std::vector<std::string>& words,
                     const std::string& help) {
  shared_->rests[app_.get()] = {.name = name, .help = help, .words = &words};
}

bool Flags::has(const std::string& name) const {
  const auto is_named = [&name](const CLI::App* command) { return command->check_name(name); };
  return app_->get_option_no_throw(name) != nullptr || !app_->get_subcommands(is_named).empty();
}

std::string Flags::name_for(const std::string& wanted) {
  if (!gives_way_ || !has(wanted)) return wanted;
  return shared_->renamed[wanted] =
             std::string(wanted).insert(wanted.find_first_not_of('-'), "coracle-");
}

const std::map<std::string, std::string>& Flags::renamed() const { return shared_->renamed; }

Flags Flags::add_command(const std::string& name, const std::string& about) {
  app_->require_subcommand(1);
  app_->failure_message(CLI::FailureMessage::simple);  // the help of commands is long
  return {app_->get_subcommand_ptr(app_->add_subcommand(name_for(name), about)), shared_,
          /*gives_way=*/false};
}

void Flags::on_chosen(std::function<int()> action) {
  app_->callback([action = std::move(action)] {
    const int exit_code = action();
    if (exit_code != 0) throw CLI::RuntimeError(exit_code);
  });
}

void Flags::add_version(const std::string& line) {
  app_->set_version_flag("--version", line, "Prints the version");
}

void Flags::explain(const std::string& text) { app_->footer(text); }

std::optional<int> Flags::parse(int argc, const char* const* argv) {
  for (const auto& [option, other] : std::exchange(shared_->exclusions, {}))
    option->excludes(other);
  app_->name(argv[0]);  // for the errors that come before CLI11 has seen it
  Line given{};
  std::vector<const char*> words{argv[0]};
  try {
    given = read_line(*app_, {argv, static_cast<std::size_t>(argc)}, *shared_);
    hand_over(given, *shared_);
    for (const std::string& word : given.words) words.push_back(word.c_str());
    app_->parse(static_cast<int>(words.size()), words.data());
    return std::nullopt;
  } catch (const CLI::RequiredError& error) {
    const bool lacks_command = app_->get_require_subcommand_min() > app_->get_subcommands().size();
    if (!lacks_command || argc < 2) {
      return finish_output(app_->exit(CLI::RequiredError(with_hint(*app_, words, error.what()),
                                                         CLI::ExitCodes::RequiredError)));
    }
    std::string text = "There is no command " + quote(argv[1]) + ". The commands are:";
    for (const CLI::App* command : app_->get_subcommands({})) {
      if (!command->get_group().empty()) text += " " + command->get_name();
    }
    return finish_output(app_->exit(CLI::RequiredError(text, CLI::ExitCodes::RequiredError)));
  } catch (const CLI::ParseError& error) {
    return finish_output(app_->exit(error));
  } catch (const MissingFlag& missing) {
    return finish_output(app_->exit(CLI::RequiredError(missing.what())));
  } catch (const FlagError& error) {
    return finish_output(app_->exit(CLI::ValidationError(with_hint(*app_, words, error.what()))));
  }
}

}  // namespace coracle
