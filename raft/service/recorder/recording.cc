#include <coracle/raft/service/recorder/recording.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

#include <coracle/raft/explain.h>
#include <coracle/raft/sim/script/notes.h>
#include <nlohmann/json.hpp>

#include <coracle/raft/service/page/page.h>
#include <coracle/raft/service/page/records.h>

namespace coracle::raft::service_detail {
namespace {

double time_of(std::string_view record) {
  const auto parsed = nlohmann::json::parse(record, nullptr, /*allow_exceptions=*/false);
  return parsed.is_object() ? parsed.value("t", 0.0) : 0;
}

// What one server did at the time of the last record.
struct LastMoment {
  double time = 0;
  std::string name{};  // "B", or "server 2"; empty if there is no such server
  std::string changes{};
  std::string conflict{};  // an entry that another server has committed differently
};

using ServerRecords = std::map<ServerId, nlohmann::json>;

// Returns    the term of an entry; 0 if the log in the records does not reach back so far.
std::uint64_t term_at(const nlohmann::json& server, std::uint64_t index) {
  std::uint64_t found = 0;
  if (!server.contains("log")) return found;
  for (const auto& [first, term] : server["log"].get<std::vector<std::array<std::uint64_t, 2>>>()) {
    if (first <= index) found = term;
  }
  return found;
}

// Returns    a sentence about the first entry of `self` that it has committed although another
//            server has committed a different one; empty if there is none.
std::string find_conflict(const ServerRecords& servers, const nlohmann::json& self) {
  const std::uint64_t end = self.value("commit", std::uint64_t{0});
  for (std::uint64_t index = end > kEntriesShown ? end - kEntriesShown : 1; index <= end; ++index) {
    const std::uint64_t own = term_at(self, index);
    for (const auto& [id, other] : servers) {
      const std::uint64_t term = term_at(other, index);
      const bool is_committed = index <= other.value("commit", std::uint64_t{0});
      if (own == 0 || term == 0 || own == term || !is_committed) continue;
      return "Its entry " + std::to_string(index) + " is from term " + std::to_string(own) +
             ", but " + sim::name_in_sentence(other.value("name", std::to_string(id))) +
             " has committed one from term " + std::to_string(term) + " there.";
    }
  }
  return {};
}

std::string print(const nlohmann::json& value, const std::map<ServerId, std::string>& names,
                  std::string_view field) {
  if (value.is_string()) return value.get<std::string>();
  if (field != "vote") return value.dump();
  const auto voted_for = names.find(value.get<ServerId>());
  return voted_for == names.end() ? "nobody" : sim::name_in_sentence(voted_for->second);
}

// The fields that rules are about, as a reader knows them.
constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kFields = {{
    {"role", "its role"},
    {"term", "its term"},
    {"vote", "its vote"},
    {"commit", "its commit index"},
    {"applied", "the last entry that it has applied"},
    {"last", "the end of its log"},
}};

LastMoment last_moment(std::string_view records, std::string_view server) {
  LastMoment moment;
  nlohmann::json before;  // the server before this moment, and now
  nlohmann::json now;
  std::map<ServerId, std::string> names;
  ServerRecords servers;
  while (!records.empty()) {
    const std::string_view line = records.substr(0, records.find('\n'));
    records.remove_prefix(std::min(line.size() + 1, records.size()));
    const auto record = nlohmann::json::parse(line, nullptr, /*allow_exceptions=*/false);
    if (!record.is_object()) continue;
    if (record.value("t", 0.0) > moment.time) before = now;
    moment.time = record.value("t", 0.0);
    if (record["is"] != "server") continue;
    if (record.contains("name")) names[record["id"]] = record["name"];
    servers[record["id"]].update(record);
    if (names[record["id"]] == server) now.update(record);
  }
  if (now.is_null()) return moment;
  moment.name = sim::name_in_sentence(server);
  moment.conflict = find_conflict(servers, now);
  std::vector<std::string> changes;
  for (const auto& [field, meaning] : kFields) {
    if (before.is_null() || before[field] == now[field]) continue;
    changes.push_back(std::string(meaning) + " from " + print(before[field], names, field) +
                      " to " + print(now[field], names, field));
  }
  for (std::size_t i = 0; i < changes.size(); ++i) {
    if (i > 0) moment.changes += i + 1 == changes.size() ? " and " : ", ";
    moment.changes += changes[i];
  }
  return moment;
}

}  // namespace

Recording::Recording(std::string_view title, std::string_view script, std::size_t bytes_max)
    : title_(title), script_(script), bytes_max_(bytes_max) {}

void Recording::lead_to(std::string_view file, std::string_view title) {
  next_file_ = file;
  next_title_ = title;
}

void Recording::add(std::string_view record) {
  if (record.starts_with(R"({"is":"anew")")) {
    parts_.emplace_back();
    last_ = time_of(record);
    while (bytes_ > bytes_max_ && parts_.size() > 2) {
      bytes_ -= parts_.front().size();
      parts_.pop_front();
      forgotten_ = time_of(std::string_view(parts_.front()).substr(0, parts_.front().find('\n')));
    }
  }
  ended_ = ended_ || record.starts_with(R"({"is":"end")");
  parts_.back().append(record).append("\n");
  bytes_ += record.size() + 1;
}

void Recording::died(std::string_view rule, std::string_view server, std::string_view details) {
  const LastMoment last = last_moment(parts_.back(), server);
  std::string text(rule);
  if (!last.name.empty()) {
    text = as_sentence(last.name) + " breaks a rule: " + text + ".";
    if (!last.changes.empty()) text += " It has just changed " + last.changes + ".";
    if (!last.conflict.empty()) text += " " + last.conflict;
  }
  Records records([this](std::string_view record) { add(record); });
  const double now = std::max(last.time, last_);
  records.add("violation", now, {{"text", text}});
  records.add("end", now, {{"passed", false}, {"text", details}});
}

std::string Recording::page() const {
  std::string text;
  Records records([&text](std::string_view record) { text.append(record).append("\n"); });
  Json start{{"title", title_}, {"live", false}, {"controls", false}, {"script", script_}};
  if (!next_file_.empty()) {
    start.update({{"next", {{"path", next_file_}, {"title", next_title_}}}});
  }
  if (has_index_) start.update({{"index", true}});
  records.add("start", forgotten_, start);
  if (forgotten_ > 0) {
    records.add("note", forgotten_,
                {{"about", "other"},
                 {"text", "This page begins here, because the whole run is too long for it."}});
  }
  for (const std::string& part : parts_) text += part;
  return replay_page(title_, text);
}

}  // namespace coracle::raft::service_detail
