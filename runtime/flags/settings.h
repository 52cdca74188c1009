// Options that the command line does not set come from the environment, or else from a file
// (docs/operate/settings.md). Internal.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <coracle/runtime/flags.h>

namespace coracle::flags_detail {

// `--api-host` has the variable CORACLE_SETTING_API_HOST. Deployments have variables of their own
// such as CORACLE_MEMBERS, and Kubernetes sets CORACLE_PORT for a Service that is called `coracle`.
inline constexpr std::string_view kSettingPrefix = "CORACLE_SETTING_";

// One `key = value` of a file.
struct Setting {
  std::string place;  // `PATH:LINE`
  std::string key;
  std::string value;  // a list has commas, as on the command line
  bool is_quoted;     // each of its values
};
// Its library is linked only by programs that read settings.
//   Throws     FlagError.
using ReadSettings = std::vector<Setting> (*)(const std::string& path);

class Settings {
 public:
  // Gives each option of `command` a variable and a key, and adds the option that names the file.
  // parse() puts the names of variables that belong to no option into `unknown`.
  //   Borrows    `unknown` until parse() has returned.
  static void add_to(Flags& command, const std::string& name, const std::string& help,
                     ReadSettings read, std::vector<std::string>& unknown);

  // Returns    the names of all variables with the prefix. An empty variable counts as not set.
  [[nodiscard]] static std::vector<std::string> variables();
};

}  // namespace coracle::flags_detail
