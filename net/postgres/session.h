// What a server would forget with the connection: a transaction, and settings. Mechanism of
// postgres.h.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/postgres/servers.h>
#include <coracle/net/postgres_result.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::net::postgres_detail {

// Returns    the first words of a statement, in lower case and without comments; always `count`.
inline std::vector<std::string> first_words(std::string_view sql, std::size_t count) {
  constexpr std::string_view kSeparators = " \t\r\n;='";
  std::vector<std::string> words;
  while (!sql.empty() && words.size() < count) {
    std::size_t end = std::min(sql.find_first_of(kSeparators), sql.size());
    if (sql.starts_with("--")) {
      end = std::min(sql.find('\n'), sql.size());
    } else if (sql.starts_with("/*")) {
      end = std::min(sql.find("*/"), sql.size() - 2) + 2;
    } else if (end > 0) {
      std::erase(words.emplace_back(in_lower_case(std::string(sql.substr(0, end)))), '"');
    }
    sql.remove_prefix(std::max<std::size_t>(end, 1));
  }
  words.resize(count);
  return words;
}

// Returns    the last argument of the call with which `sql` begins, without spaces and quotes.
inline std::string last_argument(std::string_view sql) {
  std::string argument;
  int depth = 0;
  bool is_quoted = false;
  for (const char letter : sql) {
    if (letter == '\'') is_quoted = !is_quoted;
    if (!is_quoted && letter == ')' && --depth == 0) return argument;
    if (letter > ' ' && letter != '\'') argument += letter;
    if (!is_quoted && letter == '(') ++depth;
    if (!is_quoted && letter == ',' && depth == 1) argument.clear();
  }
  return {};
}

// Whether a statement calls set_config() in a way that may outlast its transaction.
inline bool sets_config_of_session(const std::string& sql,
                                   const std::vector<PostgresValue>& values) {
  const std::string text = in_lower_case(sql);
  for (auto at = text.find("set_config"); at != text.npos; at = text.find("set_config", at + 1)) {
    std::string is_local = last_argument(std::string_view(text).substr(at));
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (is_local == "$" + std::to_string(i + 1)) is_local = values[i].value_or("");
    }
    if (is_local != "true" && is_local != "t") return true;
  }
  return false;
}

// Returns    the name of what `SET word ...` changes, as set_config() takes it.
inline std::string setting_named(const std::string& word) {
  if (word == "time") return "timezone";
  if (word == "schema") return "search_path";
  if (word == "names") return "client_encoding";
  return word == "authorization" ? "session_authorization" : word;
}

inline PostgresError lost_transaction() {
  return PostgresError("the connection was lost during the transaction");
}

class Session {
 public:
  // Whether a transaction was open when the server last answered.
  bool has_transaction = false;

  // The connection is lost, and `sql` is to run on a new one. Like the server after a failed
  // statement, this refuses all but a rollback, or the beginning of another transaction.
  //   Throws     PostgresError.
  void check_after_loss(std::string_view sql) {
    if (!has_transaction) return;
    const std::string verb = verb_of(sql);
    if (verb == "rollback" || verb == "abort" || verb == "begin" || verb == "start") {
      has_transaction = false;
      return;
    }
    lost_during(sql);
    throw lost_transaction();
  }
  // `sql` has failed because of that.
  void lost_during(std::string_view sql) {
    const std::string verb = verb_of(sql);
    if (verb == "commit" || verb == "end" || verb == "rollback" || verb == "abort") {
      has_transaction = false;
    }
  }

  // Called for a statement that has succeeded. `done`: as in its result. What set_config() or a
  // transaction changes cannot be repeated, and neither can the SET that it may have overridden.
  void note(const std::string& sql, const std::vector<PostgresValue>& values, std::string_view done,
            bool is_in_transaction) {
    if (done == "DISCARD ALL") {
      settings_.clear();
      is_repeatable_ = true;
    }
    sent_ = Sent::nothing;
    if (!has_transaction || (done == "ROLLBACK" && !verb_of(sql).empty())) {
      for (Setting& each : settings_) each.is_overridden = false;
    }
    if (sets_config_of_session(sql, values)) {
      override_if([&](const Setting& each) {
        const std::string literal = "'" + each.name + "'";
        return mentions(sql, {literal.c_str()}) ||
               std::ranges::any_of(values, [&each](const PostgresValue& value) {
                 return value && in_lower_case(*value) == each.name;
               });
      });
      if (!is_in_transaction) note_commit();
    }
    if (done == "COMMIT" || done == "PREPARE TRANSACTION") note_commit();
    if (done != "SET" && done != "RESET") return;
    const std::vector<std::string> words = first_words(sql, 3);
    std::string name = setting_named(words[1] == "session" ? words[2] : words[1]);
    if (name == "characteristics") name = sql;  // there are several
    if (name == "local" || name == "transaction") return;
    const auto is_named = [&name](const Setting& each) {  // ALL leaves the role as it is
      return name == "all" ? each.name != "role" && each.name != "session_authorization"
                           : each.name == name;
    };
    if (is_in_transaction) {
      if (name != "constraints") override_if(is_named);
      return;
    }
    std::erase_if(settings_, is_named);
    if (name != "all") settings_.push_back({name, sql});
  }
  void note_sent(std::string_view sql) {
    const bool ends = has_transaction && (commits(sql) || prepares(sql));
    sent_ = ends ? Sent::commit : Sent::other;
  }
  // A commit that the server has not refused may have been done.
  void note_failure(bool is_refused) {
    if (std::exchange(sent_, Sent::nothing) == Sent::commit && !is_refused) note_commit();
  }
  // The statement may have been carried out, and the connection may go on.
  void note_canceled(const std::string& sql, const std::vector<PostgresValue>& values) {
    if (sent_ == Sent::nothing) return;
    note_failure(/*is_refused=*/false);
    const std::vector<std::string> words = first_words(sql, 2);
    note(sql, values, words[0] == "set" || words[0] == "reset" ? "SET" : "", true);
    if (words[0] == "discard" && words[1] == "all")
      override_if([](const Setting&) { return true; });
    if (!has_transaction) note_commit();
  }
  void note_commit() {
    sent_ = Sent::nothing;
    std::erase_if(settings_, [](const Setting& each) { return each.is_overridden; });
  }

  // Whether settings() has all that statements are known to have set.
  [[nodiscard]] bool is_repeatable() const { return is_repeatable_; }
  void note_new_connection() { is_repeatable_ = true; }

  // The server has refused one of them on a new connection, such as a role that is gone. Statements
  // must not run without it, unless the user starts over.
  bool has_refused_setting = false;
  void start_over() {
    if (std::exchange(has_refused_setting, false)) settings_.clear();
  }
  static bool commits(std::string_view sql) {
    const std::string verb = verb_of(sql);
    return verb == "commit" || verb == "end";
  }
  static bool resets(std::string_view sql) {
    const std::string verb = verb_of(sql);
    return verb == "reset" || verb == "discard";
  }

  struct Setting {
    std::string name;
    std::string sql;
    bool is_overridden = false;  // by the latest transaction, if that commits
  };
  // What a new connection has to repeat, in this order.
  [[nodiscard]] const std::vector<Setting>& settings() const { return settings_; }
  // Whether one of them makes transactions read-only.
  [[nodiscard]] bool is_read_only() const {
    bool is_on = false;
    for (const Setting& each : settings_) {
      const std::vector<std::string> words = first_words(each.sql, 16);
      const auto has = [&words](const char* word) { return std::ranges::count(words, word) > 0; };
      if (each.name == "default_transaction_read_only")
        is_on = has("on") || has("true") || has("yes") || has("1");
      if (has("characteristics"))
        is_on = (is_on || has("only") || has("only,")) && !has("write") && !has("write,");
    }
    return is_on;
  }

 private:
  template <class IsOverridden>
  void override_if(IsOverridden is_overridden) {
    for (Setting& each : settings_) each.is_overridden |= is_overridden(each);
    is_repeatable_ = false;
  }

  // Going back to a savepoint is no rollback.
  static std::string verb_of(std::string_view sql) {
    const std::vector<std::string> words = first_words(sql, 3);
    return words[1] == "to" || words[2] == "to" ? std::string() : words[0];
  }

  static bool prepares(std::string_view sql) {
    const std::vector<std::string> words = first_words(sql, 2);
    return words[0] == "prepare" && words[1] == "transaction";
  }

  enum class Sent : std::uint8_t { nothing, commit, other };  // and not answered yet

  std::vector<Setting> settings_;
  bool is_repeatable_ = true;
  Sent sent_ = Sent::nothing;
};

}  // namespace coracle::net::postgres_detail
