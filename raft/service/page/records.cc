#include <coracle/raft/service/page/records.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

#include <coracle/raft/service/page/leader_gaps.h>

namespace coracle::raft::service_detail {
namespace {

// Returns    the fields that differ, and the id. All of them if there is no earlier picture.
std::vector<Json::Field> changes(const ServerPicture* before, const ServerPicture& now) {
  std::vector<Json::Field> fields{{"id", now.id}};
  const auto compare = [&](std::string_view name, auto ServerPicture::* member) {
    if (before == nullptr || before->*member != now.*member) fields.push_back({name, now.*member});
  };
  compare("name", &ServerPicture::name);
  compare("state", &ServerPicture::state);
  compare("role", &ServerPicture::role);
  compare("term", &ServerPicture::term);
  compare("vote", &ServerPicture::vote);
  compare("leader", &ServerPicture::leader);
  compare("commit", &ServerPicture::commit);
  compare("applied", &ServerPicture::applied);
  compare("first", &ServerPicture::first);
  compare("last", &ServerPicture::last);
  compare("snapshot", &ServerPicture::snapshot);
  compare("log", &ServerPicture::log);
  compare("timeout", &ServerPicture::timeout);
  compare("deadline", &ServerPicture::deadline);
  compare("voters", &ServerPicture::voters);
  compare("read_replicas", &ServerPicture::read_replicas);
  compare("lengthened", &ServerPicture::lengthened);
  compare("stood_in", &ServerPicture::stood_in);
  compare("release", &ServerPicture::release);
  compare("knows", &ServerPicture::knows);
  compare("accepts", &ServerPicture::accepts);
  compare("waits_for", &ServerPicture::waits_for);
  compare("stalls", &ServerPicture::stalls);
  compare("durable", &ServerPicture::durable);
  compare("commands", &ServerPicture::commands);
  compare("holds", &ServerPicture::holds);
  return fields;
}

// Inside of a script element, `</script` and `<!--` have a meaning.
std::string printed(const Json& record) {
  std::string text = record.print();
  for (std::size_t at = text.find('<'); at != std::string::npos; at = text.find('<', at)) {
    text.replace(at, 1, "\\u003c");
  }
  return text;
}

// To a microsecond.
double rounded(double milliseconds) { return std::round(milliseconds * 1000) / 1000; }

}  // namespace

double in_milliseconds(Duration span) {
  return static_cast<double>(span / std::chrono::microseconds(1)) / 1000;
}

std::vector<std::pair<LogIndex, Term>> last_terms(const Log& log) {
  std::vector<std::pair<LogIndex, Term>> terms;
  const LogIndex last = log.last().index;
  const LogIndex before = last - std::min(last, kEntriesShown);
  for (LogIndex index = std::max(log.beginning().index, before) + 1; index <= last; ++index) {
    const Term term = log.at(index).term;
    if (terms.empty() || terms.back().second != term) terms.emplace_back(index, term);
  }
  return terms;
}

std::string timeouts_of(const Timing& timing) {
  const auto whole = [](Duration span) {
    return std::to_string(std::chrono::round<std::chrono::milliseconds>(span).count());
  };
  return whole(timing.timeout_min) + "-" + whole(timing.timeout_max);
}

Json fields_of(const LeaderGap& gap, const Timing& timing) {
  return {{"elapsed", rounded(gap.elapsed)},
          {"noticed", rounded(gap.noticed)},
          {"asked", rounded(gap.asked)},
          {"stood", rounded(gap.stood)},
          {"won", rounded(gap.won)},
          {"cause", gap.cause},
          {"lost", gap.lost},
          {"leader", gap.leader},
          {"term", gap.term},
          {"failed_rounds", gap.failed_rounds},
          {"timeouts", timeouts_of(timing)}};
}

void Records::add(std::string_view kind, PageTime at, const Json& fields) {
  Json record{{"is", kind}, {"t", at}};
  record.update(fields);
  write_(printed(record));
}

void Records::add(PageTime at, const Timing& timing, bool is_adaptive) {
  add("timing", at,
      {{"heartbeat", in_milliseconds(timing.heartbeat)},
       {"shortest", in_milliseconds(timing.timeout_min)},
       {"longest", in_milliseconds(timing.timeout_max)},
       {"adaptive", is_adaptive}});
}

void Records::add(PageTime at, const ClientPicture& client) {
  Json fields{{"text", client.text}, {"server", client.server}, {"writes", client.writes}};
  if (client.answer)
    fields.update({{"answer", *client.answer},
                   {"elapsed", in_milliseconds(client.elapsed)},
                   {"failed", client.has_failed}});
  add("client", at, fields);
}

void Records::add(const LeaderGap& gap, const Timing& timing) {
  add("gap", gap.began + gap.elapsed, fields_of(gap, timing));
}

void Records::add(PageTime at, const ServerPicture& server) {
  const auto [last, is_new] = last_.try_emplace(server.id, server);
  if (!is_new && last->second == server) return;
  add("server", at, changes(is_new ? nullptr : &last->second, server));
  last->second = server;
}

}  // namespace coracle::raft::service_detail
