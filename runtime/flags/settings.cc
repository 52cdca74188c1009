// CLI11 opens the file and checks the values. Its set_config() is not used: that does nothing for
// a command, and lets the file win over the environment.
#include <coracle/runtime/flags/settings.h>

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <map>
#include <sstream>
#include <system_error>

#include <coracle/runtime/basics/plain_text.h>
#include <coracle/runtime/quote.h>

namespace coracle::flags_detail {
namespace {

std::string trimmed(const std::string& text) {
  constexpr const char* kBlanks = " \t\r\n";
  const std::size_t first = text.find_first_not_of(kBlanks);
  return first == text.npos ? "" : text.substr(first, text.find_last_not_of(kBlanks) + 1 - first);
}

// ---- The file ----

// Replaces CLI11's format. Version 2.1 would cut a value at a `#` in quotes, and take `[::]:7101`
// for the start of a list. Later versions split that address in a list at its bracket.
class SettingsFile final : public CLI::ConfigBase {
 public:
  explicit SettingsFile(std::string path) : path_(std::move(path)) {}

  [[nodiscard]] std::vector<CLI::ConfigItem> items() {
    try {
      return from_file(path_);
    } catch (const CLI::FileError&) {
      fail_to_read();
    }
  }

 private:
  std::vector<CLI::ConfigItem> from_config(std::istream& input) const override {
    std::istringstream lines(text_of(input));
    std::vector<CLI::ConfigItem> items;
    std::string setting;
    std::string place;
    int open_lists = 0;
    int number = 1;
    for (std::string line; std::getline(lines, line); ++number) {
      if (setting.empty()) place = path_ + ":" + std::to_string(number);
      const std::string part = without_comment(place, trimmed(line), open_lists);
      if (lacks_comma(setting, part)) setting += ',';
      setting += part;
      if (open_lists > 0 || setting.empty()) continue;
      items.push_back(parse(place, std::exchange(setting, "")));
    }
    if (!setting.empty()) throw FlagError(place, "a `[` is not closed");
    return items;
  }

  static bool is_quote(char letter) { return letter == '"' || letter == '\''; }

  // In a list, a line end separates values, too.
  static bool lacks_comma(const std::string& before, const std::string& line) {
    return !before.empty() && !before.ends_with('[') && !before.ends_with(',') && !line.empty() &&
           !line.starts_with(']') && !line.starts_with(',');
  }

  [[noreturn]] void fail_to_read() const {
    const std::string reason = std::generic_category().message(errno);
    throw FlagError(path_, "cannot read the settings: " + reason);
  }

  std::string text_of(std::istream& input) const {
    std::string saved(std::size_t{1} << 20U, ' ');
    input.read(saved.data(), static_cast<std::streamsize>(saved.size()));
    if (input.bad()) fail_to_read();
    if (!input.eof()) throw FlagError(path_, "a file of settings must be smaller than 1 MiB");
    saved.resize(static_cast<std::size_t>(input.gcount()));
    std::string text = to_plain_text(saved);
    if (text.find('\0') != text.npos) throw FlagError(path_, "is not a text file");
    return text;
  }

  static std::string without_comment(const std::string& place, const std::string& line,
                                     int& open_lists) {
    if (line.starts_with(';')) return "";
    const auto follows = [&line](std::size_t at, std::string_view letters) {
      return at == 0 || letters.find(line[at - 1]) != letters.npos;
    };
    for (std::size_t at = 0; at < line.size(); ++at) {
      const char letter = line[at];
      if (letter == '#' && follows(at, " \t\"'[],")) return trimmed(line.substr(0, at));
      if (letter == '[') ++open_lists;
      if (letter == ']' && open_lists > 0) --open_lists;
      if (!is_quote(letter) || !follows(at, " \t=[,")) continue;
      const std::size_t end = line.find(letter, at + 1);
      if (end == line.npos) throw FlagError(place, "a quotation mark is not closed");
      // In TOML, which the file resembles, it would begin an escape.
      if (letter == '"' && line.find('\\', at) < end)
        throw FlagError(place, "write a value with a backslash in single quotes");
      at = end;
    }
    return line;
  }

  static std::string unquoted(const std::string& place, const std::string& text) {
    if (text.empty() || !is_quote(text[0])) return text;
    if (text.find(text[0], 1) != text.size() - 1)
      throw FlagError(place, "only a comma may follow a closing quotation mark");
    return text.substr(1, text.size() - 2);
  }

  static std::vector<std::string> parts_of(const std::string& place, std::string rest) {
    if (rest.starts_with('[') && rest.ends_with(']')) {
      rest = trimmed(rest.substr(1, rest.size() - 2));
    } else if (rest.empty() || !is_quote(rest[0])) {
      return {rest};  // a text keeps the blanks after its commas
    }
    std::vector<std::string> parts;
    while (!rest.empty()) {
      const std::size_t comma = rest.find(',', is_quote(rest[0]) ? rest.find(rest[0], 1) : 0);
      parts.push_back(unquoted(place, trimmed(rest.substr(0, comma))));
      rest = comma == rest.npos ? "" : trimmed(rest.substr(comma + 1));
    }
    return parts;
  }

  static CLI::ConfigItem parse(const std::string& place, const std::string& setting) {
    const std::size_t equals = setting.find('=');
    if (equals == setting.npos) {
      throw FlagError(place, setting.starts_with('[') ? "the file must not have sections"
                                                      : "is not of the form `name = value`");
    }
    CLI::ConfigItem item;
    item.name = trimmed(setting.substr(0, equals));
    item.inputs = parts_of(place, trimmed(setting.substr(equals + 1)));
    return item;
  }

  std::string path_;
};

// ---- Options ----

std::vector<CLI::Option*> settable(CLI::App& app) {
  return app.get_options([&app](CLI::Option* option) { return option != app.get_help_ptr(); });
}

std::string variable_for(std::string name) {
  for (char& letter : name) {
    const auto byte = static_cast<unsigned char>(letter);
    letter = std::isalnum(byte) != 0 ? static_cast<char>(std::toupper(byte)) : '_';
  }
  return std::string(kSettingPrefix) + name;
}

std::string variable_of(const CLI::Option& option) {
  return variable_for(option.get_single_name());
}

// A file of variables with CRLF leaves a CR at the end of each.
std::string in_environment(const CLI::Option& option) {
  const char* const value = std::getenv(variable_of(option).c_str());
  return value == nullptr ? "" : trimmed(value);
}

CLI::Option* option_for_key(CLI::App& app, const std::string& path, const std::string& key) {
  std::string hint;
  for (CLI::Option* option : settable(app)) {
    const std::string& name = option->get_single_name();
    if (name == key || option->check_lname(key)) return option;
    if (variable_for(name) == variable_for(key) || key == "--" + name) hint = "; write " + name;
  }
  throw FlagError(path, "there is no setting " + quote(key) + hint);
}

using Values = std::map<const CLI::Option*, std::string>;

// A list becomes values between commas, as on the command line.
Values values_in_file(CLI::App& app, const std::string& path) {
  Values values;
  for (const CLI::ConfigItem& item : SettingsFile(path).items()) {
    std::string value;
    for (const std::string& part : item.inputs) {
      if (!part.empty()) value.append(value.empty() ? "" : ",").append(part);
    }
    if (!values.emplace(option_for_key(app, path, item.name), value).second)
      throw FlagError(path, item.name + " is set twice");
  }
  return values;
}

void set_option(CLI::Option& option, const std::string& value, const std::string& source) try {
  if (option.get_items_expected_max() > 1) {
    std::istringstream parts(value);
    for (std::string part; std::getline(parts, part, ',');) option.add_result(trimmed(part));
  } else {
    option.add_result(value);
  }
  option.run_callback();
} catch (const std::runtime_error& error) {
  throw FlagError(source, error.what());
}

// Then it excludes no other option.
void forget_if_switched_off(CLI::Option& option) {
  if (option.count() == 0 || option.get_items_expected_max() != 0) return;
  if (!option.get_callback_run()) option.run_callback();
  if (!option.as<bool>()) option.clear();
}

void set_missing_options(CLI::App& app, const CLI::Option& file, std::string path) {
  if (path.empty()) path = in_environment(file);
  Values in_file = path.empty() ? Values() : values_in_file(app, path);
  if (in_file.contains(&file)) throw FlagError(path, "must not name another file of settings");
  for (CLI::Option* option : settable(app)) {
    if (option == &file || option->count() > 0) continue;
    if (const std::string value = in_environment(*option); !value.empty()) {
      set_option(*option, value, variable_of(*option));
    } else if (!in_file[option].empty()) {
      set_option(*option, in_file[option], path);
    }
  }
  for (CLI::Option* option : settable(app)) forget_if_switched_off(*option);
}

}  // namespace

// CLI11 calls the option's function after it has read the command line, and before it checks which
// options are required.
void Settings::add_to(Flags& command, const std::string& name, const std::string& help,
                      std::vector<std::string>& unknown) {
  CLI::App& app = *command.app_;
  const std::string file_option = command.name_for(name);
  const auto complete = [&app, file_option](const std::string& path) {
    const bool wants_help = app.count("--help") > 0;
    if (app.parsed() && !wants_help) set_missing_options(app, *app.get_option(file_option), path);
  };
  CLI::Option* const file = app.add_option_function<std::string>(file_option, complete, help);
  file->type_name("TEXT")->force_callback();
#if CLI11_VERSION_MAJOR * 100 + CLI11_VERSION_MINOR >= 206
  file->callback_priority(CLI::CallbackPriority::PreRequirementsCheck);
#endif
  app.preparse_callback([&app, &unknown](std::size_t) {
    unknown = variables();
    for (CLI::Option* option : settable(app)) {
      std::erase(unknown, variable_of(*option));
      // It wins over a variable of Flag::environment(), which other commands may share.
      if (!in_environment(*option).empty()) option->envname("");
    }
  });
}

std::vector<std::string> Settings::variables() {
  std::vector<std::string> names;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view entry = *each;
    const std::string_view name = entry.substr(0, entry.find('='));
    if (name.starts_with(kSettingPrefix) && entry.size() > name.size() + 1)
      names.emplace_back(name);
  }
  return names;
}

}  // namespace coracle::flags_detail
