#include <coracle/raft/service/commands/settings_file.h>

#include <spdlog/fmt/fmt.h>
#include <toml++/toml.h>

#include <algorithm>
#include <sstream>
#include <system_error>

#include <coracle/runtime/basics/plain_text.h>
#include <coracle/runtime/basics/printable_bytes.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/run.h>

namespace coracle::raft::service_detail {
namespace {

std::string saved_settings(const std::string& path) try {
  return run_to_end(read_file(path, std::size_t{1} << 20U));
} catch (const Error& error) {
  const bool is_large = error.code() == std::errc::file_too_large;
  throw FlagError(path, is_large ? "a file of settings must be smaller than 1 MiB"
                                 : "cannot read the settings: " + error.code().message());
}

// The value is not shown, because it may be a password.
std::string explained(const toml::parse_error& error, const std::string& text) {
  std::istringstream lines(text);
  std::string line;
  for (auto number = error.source().begin.line; number > 0; --number) std::getline(lines, line);
  const std::size_t equals = line.find('=');
  const std::string key =
      equals == line.npos ? "" : revealed(trimmed(line.substr(0, equals))) + ": ";
  std::string why = key + std::string(error.description()) +
                    "\nThe file is TOML. Only numbers, true and false need no quotes, as in "
                    "`heartbeat = \"50ms\"`, and a comment begins with #.";
  if (line.find('\\') != line.npos) why += " Write a text with a backslash in single quotes.";
  line.resize(std::min(line.find(" # "), line.size()));
  const std::string_view rest(
      std::ranges::find_if(line, [](unsigned char byte) { return byte > '~'; }), line.end());
  if (!rest.empty())
    why += " The line has the character " + revealed(rest.substr(0, character_bytes(rest))) + ".";
  return why;
}

void add_setting_value(flags_detail::Setting& setting, const toml::node& value) {
  std::string text;
  if (value.is_string()) {
    text = value.ref<std::string>();
  } else if (value.is_integer()) {
    text = std::to_string(value.ref<std::int64_t>());
  } else if (value.is_floating_point()) {
    text = fmt::format("{:#}", value.ref<double>());  // `1.000` is no whole number
  } else if (value.is_boolean()) {
    text = fmt::to_string(value.ref<bool>());
  } else if (value.is_table()) {
    throw FlagError(setting.place, "the file must not have sections or tables");
  } else {
    throw FlagError(
        setting.place,
        setting.key + " must be a text in quotes, a number, true or false, or a list of those");
  }
  if (text.find('\0') != text.npos)
    throw FlagError(setting.place, "a text must not have a zero byte");
  if (!setting.value.empty() && !text.empty()) setting.value += ',';
  setting.value += text;
  setting.is_quoted = setting.is_quoted && value.is_string();
}

}  // namespace

std::vector<flags_detail::Setting> read_settings(const std::string& path) {
  const auto place_of = [&path](std::size_t line) { return path + ":" + std::to_string(line); };
  std::string text;
  toml::table table;
  try {
    text = to_plain_text(saved_settings(path));
    table = toml::parse(text);
  } catch (const NotUtf8& error) {
    throw FlagError(place_of(error.line), error.what());
  } catch (const toml::parse_error& error) {
    throw FlagError(place_of(error.source().begin.line), explained(error, text));
  }
  std::vector<flags_detail::Setting> settings;
  for (const auto& [key, value] : table) {
    flags_detail::Setting setting{.place = place_of(key.source().begin.line),
                                  .key = std::string(key.str()),
                                  .value = {},
                                  .is_quoted = true};
    if (const toml::array* const list = value.as_array()) {
      for (const toml::node& each : *list) add_setting_value(setting, each);
    } else {
      add_setting_value(setting, value);
    }
    settings.push_back(std::move(setting));
  }
  return settings;
}

}  // namespace coracle::raft::service_detail
