// CLI11 checks the values. Its set_config() is not used: that does nothing for a command, and lets
// the file win over the environment.
#include <coracle/runtime/flags/settings.h>

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <map>
#include <sstream>

#include <coracle/runtime/basics/plain_text.h>

namespace coracle::flags_detail {
namespace {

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
  return value == nullptr ? "" : std::string(trimmed(value));
}

CLI::Option* option_for(CLI::App& app, const Setting& setting) {
  const std::string& key = setting.key;
  std::string hint;
  for (CLI::Option* option : settable(app)) {
    const std::string& name = option->get_single_name();
    if (name == key || option->check_lname(key)) return option;
    if (variable_for(name) == variable_for(key) || key == "--" + name) hint = "; write " + name;
  }
  throw FlagError(setting.place, "there is no setting " + revealed(key) + hint);
}

using Values = std::map<const CLI::Option*, Setting>;

Values by_option(CLI::App& app, const std::vector<Setting>& settings) {
  Values values;
  for (const Setting& setting : settings) {
    const CLI::Option* const option = option_for(app, setting);
    const bool takes_text =
        option->get_items_expected_max() > 0 && option->get_type_name() == "TEXT";
    if (takes_text && !setting.is_quoted)  // or the password 1.10 would be 1.1
      throw FlagError(setting.place, setting.key + " is a text, and needs quotes");
    if (!values.emplace(option, setting).second)
      throw FlagError(setting.place, setting.key + " is set twice");
  }
  return values;
}

void set_option(CLI::Option& option, const std::string& value, const std::string& source) try {
  if (option.get_items_expected_max() > 1) {  // CLI11 would strip the outer brackets of `[a],[b]`
    std::istringstream parts(value);
    for (std::string part; std::getline(parts, part, ',');) option.add_result(part);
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

void set_missing_options(CLI::App& app, const CLI::Option& file, std::string path,
                         ReadSettings read) {
  if (path.empty()) path = in_environment(file);
  Values in_file = path.empty() ? Values() : by_option(app, read(path));
  if (in_file.contains(&file)) throw FlagError(path, "must not name another file of settings");
  for (CLI::Option* option : settable(app)) {
    if (option == &file || option->count() > 0) continue;
    if (const std::string value = in_environment(*option); !value.empty()) {
      set_option(*option, value, variable_of(*option));
    } else if (!in_file[option].value.empty()) {
      set_option(*option, in_file[option].value, in_file[option].place);
    }
  }
  for (CLI::Option* option : settable(app)) forget_if_switched_off(*option);
}

}  // namespace

// CLI11 calls the option's function after it has read the command line, and before it checks which
// options are required.
void Settings::add_to(Flags& command, const std::string& name, const std::string& help,
                      ReadSettings read, std::vector<std::string>& unknown) {
  CLI::App& app = *command.app_;
  const std::string file_option = command.name_for(name);
  const auto complete = [&app, file_option, read](const std::string& path) {
    const bool wants_help = app.count("--help") > 0;
    if (app.parsed() && !wants_help)
      set_missing_options(app, *app.get_option(file_option), path, read);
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
