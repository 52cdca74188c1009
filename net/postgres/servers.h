// The servers that a connection string names. Mechanism of postgres.h.
//
// libpq would look up their names itself, and block the loop meanwhile. And unless it may block, it
// never gives up on a silent one. So it gets one address at a time.
#pragma once

#include <libpq-fe.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coracle/net/host_port.h>
#include <coracle/net/postgres_result.h>
#include <coracle/net/resolve.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/time.h>

namespace coracle::net::postgres_detail {

using Options = std::map<std::string, std::string>;

inline std::vector<std::string> split_at_commas(const std::string& text) {
  std::vector<std::string> parts(1);
  for (const char each : text) {
    if (each == ',') {
      parts.emplace_back();
    } else {
      parts.back() += each;
    }
  }
  return parts;
}

inline std::string in_lower_case(std::string text) {
  for (char& letter : text)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  return text;
}

inline bool mentions(std::string text, std::initializer_list<const char*> any) {
  text = in_lower_case(std::move(text));
  return std::ranges::any_of(any, [&](const char* part) { return text.find(part) != text.npos; });
}

// libpq would quote the text, or the part that it does not understand.
[[noreturn]] inline void throw_malformed(const std::string& what) {
  throw PostgresError(what +
                      " is malformed, and not shown because it may contain a password. Write "
                      "`host=db user=me password='my words'`, or "
                      "`postgresql://me:PASSWORD@db/shop` with net::percent_encode(PASSWORD)");
}

// After a missing quote or escape, the password is part of a value that errors would show.
inline bool has_stray_password(const std::string& name, const std::string& value) {
  if (name.ends_with("password") || name == "options") return false;
  if (name == "port") return value.find_first_not_of("0123456789, +\t\r\n") != value.npos;
  const auto is_odd_host = [](const std::string& host) {  // an abstract socket begins with @
    return !host.starts_with('/') && host.find('@', 1) != host.npos;
  };
  if (name == "host" && std::ranges::any_of(split_at_commas(value), is_odd_host)) return true;
  const std::size_t mark = value.find('@');
  return mentions(value, {"password=", "pwd="}) || (mark != value.npos && value.find("://") < mark);
}

// A `/` in a password ends the host of a URL. But the name of a database may have an `@`, too.
inline bool may_split_password(const std::string& text, const Options& options) {
  return text.starts_with("postgres") && options.contains("dbname") &&
         options.at("dbname").find('@') != text.npos;
}

using OptionList = std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)>;

inline Options options_in(const OptionList& list) {
  Options options;
  for (const PQconninfoOption* option = list.get(); option->keyword != nullptr; ++option) {
    if (option->val != nullptr) options[option->keyword] = option->val;
  }
  return options;
}

// Only begins to connect.
inline PGconn* start_connection(const Options& options) {
  std::vector<const char*> names;
  std::vector<const char*> values;
  for (const auto& [name, value] : options) {
    names.push_back(name.c_str());
    values.push_back(value.c_str());
  }
  names.push_back(nullptr);
  values.push_back(nullptr);
  PGconn* const connection = PQconnectStartParams(names.data(), values.data(), /*expand_dbname=*/0);
  if (connection == nullptr) throw std::bad_alloc();
  return connection;
}

// Adds what the service file and the environment say of the options that we act on. libpq shows
// that only for a connection, so this makes one that an invalid option stops before any lookup.
inline void complete_by_libpq(Options& options) {
  Options invalid = options;
  invalid["sslmode"] = invalid["password"] = "-";
  const std::unique_ptr<PGconn, void (*)(PGconn*)> stopped(start_connection(invalid), PQfinish);
  const OptionList list(PQconninfo(stopped.get()), PQconninfoFree);
  if (list == nullptr) throw std::bad_alloc();
  Options all = options_in(list);
  for (const char* name :
       {"host", "hostaddr", "port", "connect_timeout", "target_session_attrs", "load_balance_hosts",
        "keepalives_idle", "keepalives_interval", "keepalives_count", "tcp_user_timeout"})
    options.insert(all.extract(name));
}

// What the text says, then the service file, then the environment, then our defaults.
inline Options parse_options(const std::string& text) {
  char* why = nullptr;
  const OptionList parsed(PQconninfoParse(text.c_str(), &why), PQconninfoFree);
  if (parsed == nullptr) {
    const std::unique_ptr<char, void (*)(void*)> reason(why, PQfreemem);
    if (mentions(text, {"pass", "pwd", "secret", "@"})) throw_malformed("the connection string");
    throw PostgresError(why == nullptr ? "out of memory" : why);
  }
  Options options = options_in(parsed);
  for (const auto& [name, value] : options) {
    if (has_stray_password(name, value)) throw_malformed("`" + name + "` in the connection string");
  }
  complete_by_libpq(options);
  // Notices within seconds that a server has vanished.
  options.insert({{"client_encoding", "UTF8"},
                  {"connect_timeout", "10"},
                  {"keepalives_idle", "10"},
                  {"keepalives_interval", "5"},
                  {"keepalives_count", "3"},
                  {"tcp_user_timeout", "10000"}});
  return options;
}

inline std::string option_of(const Options& options, const std::string& name) {
  const auto found = options.find(name);
  return found == options.end() ? std::string() : found->second;
}

// For each address.
inline Duration connect_timeout_of(const Options& options) {
  const std::string text = option_of(options, "connect_timeout");
  int seconds = 0;
  const std::size_t digits = std::min(text.find_first_not_of(" \t+"), text.size());
  if (std::from_chars(text.data() + digits, text.data() + text.size(), seconds).ec != std::errc()) {
    throw PostgresError("connect_timeout must be a number of seconds");
  }
  return seconds > 0 ? Duration(std::chrono::seconds(seconds)) : Duration::max();
}

inline void balance_load(std::vector<Options>& all) {
  if (option_of(all.front(), "load_balance_hosts") != "random") return;
  for (std::size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[rng().below(i)]);
}

// Returns    options for each server of "host=db1,db2 port=5432,5433", in the order to try them.
inline std::vector<Options> servers_of(const Options& options) {
  const std::size_t count = std::max(split_at_commas(option_of(options, "host")).size(),
                                     split_at_commas(option_of(options, "hostaddr")).size());
  std::vector<Options> servers(count, options);
  for (const std::string name : {"host", "hostaddr", "port"}) {
    const std::vector<std::string> values = split_at_commas(option_of(options, name));
    if (values.size() == 1) continue;  // a single port is that of all servers
    if (values.size() != count) throw PostgresError("the list `" + name + "` has the wrong length");
    for (std::size_t i = 0; i < count; ++i) servers[i][name] = values[i];
  }
  balance_load(servers);
  if (count > 1 && option_of(options, "target_session_attrs") == "prefer-standby") {
    for (std::size_t i = 0; i < count; ++i) {
      servers.push_back(servers[i]);
      servers[i]["target_session_attrs"] = "standby";
    }
  }
  return servers;
}

// Returns    options for each address of a server.
inline Task<std::vector<Options>> addresses_of(Options server) {
  const std::string host = option_of(server, "host");
  const bool is_folder = host.empty() || host.starts_with('/') || host.starts_with('@');
  std::vector<Options> each;
  if (is_folder || !option_of(server, "hostaddr").empty()) {
    each.push_back(server);
    co_return each;
  }
  const std::vector<Address> found = co_await resolve(host, 1);
  for (const Address& address : found) {
    each.emplace_back(server)["hostaddr"] = HostPort(address).host();
  }
  balance_load(each);
  co_return each;
}

}  // namespace coracle::net::postgres_detail
