#include <coracle/raft/service/sim/service_history.h>

#include <spdlog/fmt/fmt.h>
#include <xxhash.h>

#include <algorithm>
#include <utility>

#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft::service_detail {
namespace {

std::uint64_t digest_of(std::span<const std::byte> bytes, std::string_view method = {}) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(),
                              XXH3_64bits(method.data(), method.size()));
}

std::uint64_t digest_of(const Operation& operation) {
  return digest_of(operation.request, operation.method->name);
}

std::string without_simulated_owner(const std::string& key) {
  const std::string own = key.substr(key.rfind('\n') + 1);
  return own.starts_with(kSimulatedKey) ? own : key;
}

}  // namespace

// ---- Servers ----

void ServiceHistory::look_at(const Log& log) {
  for (LogIndex index = log.last().index;
       index >= log.first_cached() && index > log.beginning().index; --index) {
    if (!origins_.empty() && origins_.rbegin()->first == log.at(index))
      return;  // as after most passes
    const auto [place, is_new] = origins_.try_emplace(log.at(index));
    if (!is_new) return;
    const Entry& entry = log.entry(index);
    place->second.in_session = entry.kind == EntryKind::session_command;
    if (entry.kind != EntryKind::keyed_command) continue;
    if (const auto keyed = decode_keyed(entry.data))
      place->second = {.key = without_simulated_owner(keyed->key), .lifetime = keyed->lifetime};
  }
}

void ServiceHistory::encoded(const Method& method, const SharedBytes& request,
                             const SharedBytes& command) {
  Encoding& encoding = encodings_[digest_of(command)];
  if (encoding.method == nullptr) encoding = {.method = &method, .text = text_of(method, request)};
  encoding.requests.insert(digest_of(request, method.name));
}

std::string ServiceHistory::describe(std::span<const std::byte> command) const {
  const auto known = encodings_.find(digest_of(command));
  return known != encodings_.end() ? known->second.text : text_of_command(service_, command);
}

std::size_t ServiceHistory::position_at(LogIndex index) const {
  const auto is_included = [index](const Logged& each) { return each.at.index <= index; };
  return static_cast<std::size_t>(std::ranges::partition_point(run_.log, is_included) -
                                  run_.log.begin());
}

Logged ServiceHistory::logged(const raft::Command& command) const {
  Logged entry{.at = {.term = command.term, .index = command.index},
               .log_time = command.log_time,
               .steady_time = command.steady_time,
               .behaviour = command.behaviour,
               .fencing_token = command.fencing_token,
               .data = SharedBytes(command.data),
               .cluster_version = command.cluster_version};
  if (command.timer) {
    name_timer(service_, *command.timer, entry);
    return entry;
  }
  entry.text = describe(command.data);
  if (service_.records_callers)
    entry.text += " by " + quote(recorded_caller(command.data).to_string());
  net::Unpacker in(command.data);
  const Method* method = service_.state == nullptr ? nullptr : take_method(service_, in);
  if (const auto known = encodings_.find(digest_of(command.data)); known != encodings_.end())
    method = known->second.method;
  if (method != nullptr) entry.method = method->name;
  return entry;
}

std::string ServiceHistory::begins(const raft::Command& command) {
  if (!is_open_) return name_of(logged(command));
  if (has(command.index)) return name_of(run_.log[position_at(command.index - 1)]);
  unfinished_ = logged(command);
  keep_for_crash(service_, run_.log, *unfinished_, Progress::begun);
  return name_of(*unfinished_);
}

void ServiceHistory::applied(const raft::Command& command, const SharedBytes& result,
                             LogIndex previous) {
  if (!is_open_) return;
  const std::size_t place = position_at(command.index - 1);
  const auto by_some = [this](const Logged& entry) {
    note("not linearizable: only some servers have applied " + name_of(entry));
  };
  if (previous != 0 && run_.log[place - 1].at.index != previous)
    return by_some(run_.log[place - 1]);
  Done done{.result = result, .effects = *command.effects};
  if (place == run_.log.size()) {
    Logged entry = logged(command);
    entry.done = std::move(done);
    append(std::move(entry));
  } else if (run_.log[place].at.index != command.index) {
    by_some(logged(command));
  } else if (!run_.log[place].done.agrees_with(done)) {
    dissent(place, std::move(done));
  }
}

void ServiceHistory::append(Logged entry) {
  unfinished_.reset();
  const Logged& added = run_.log.emplace_back(std::move(entry));
  keep_for_crash(service_, run_.log, added, Progress::done);
  std::uint64_t offset = 0;
  for (const auto& [key, data] : added.done.effects.events)
    events_.push_back({key, data, {.index = added.at.index - 1, .offset = ++offset}});
  if (offset > 0) events_.back().position = {.index = added.at.index};
  const Origin& origin = origins_[added.at];
  if (origin.key) check_key(origin);
  const auto encoding = encodings_.find(digest_of(added.data));
  if (origin.in_session && encoding != encodings_.end())
    unclaimed_[run_.log.size()] = &encoding->second;
}

void ServiceHistory::check_key(const Origin& origin) {
  std::vector<std::size_t>& positions = keyed_[*origin.key];
  if (!positions.empty()) {
    const Logged& first = run_.log[positions.back() - 1];
    if (run_.log.back().steady_time - first.steady_time < origins_.at(first.at).lifetime) {
      note(fmt::format(
          "not linearizable: {} was applied again as entry {}, despite its idempotency key",
          name_of(first), run_.log.back().at.index));
    }
  }
  positions.push_back(run_.log.size());
}

void ServiceHistory::saved(LogIndex index, SavedState state) {
  if (!is_open_) return;
  const std::size_t place = position_at(index - 1);
  Done& first = run_.log[place].done;
  if (!first.state) {
    first.state = std::move(state);
  } else if (first.state != state) {
    dissent(place, {first.result, first.effects, std::move(state)});
  }
}

void ServiceHistory::dissent(std::size_t place, Done done) {
  run_.dissent.try_emplace(place, std::move(done));
  note("replicas differ after " + name_of(run_.log[place]));
}

// ---- Clients ----

std::size_t ServiceHistory::begin(Operation operation) {
  // With a key, it may be the repetition of an earlier operation.
  if (!keyed_.contains(operation.key)) operation.seen_before = run_.log.size();
  run_.operations.push_back(std::move(operation));
  return run_.operations.size() - 1;
}

std::vector<std::size_t> ServiceHistory::candidates_for(const Operation& operation) const {
  if (!operation.key.empty())
    return keyed_.contains(operation.key) ? keyed_.at(operation.key) : std::vector<std::size_t>();
  std::vector<std::size_t> positions;
  const std::uint64_t request = digest_of(operation);
  for (auto each = unclaimed_.upper_bound(operation.seen_before); each != unclaimed_.end();
       ++each) {
    if (each->second->requests.contains(request)) positions.push_back(each->first);
  }
  return positions;
}

void ServiceHistory::answered(std::size_t number, std::string reply, std::optional<LogIndex> read) {
  if (!is_open_) return;
  Operation& ended = run_.operations[number];
  ended.seen_after = run_.log.size();
  if (read) ended.positions = {position_at(*read)};
  if (ended.method->kind == Method::Kind::command) {
    const std::vector<std::size_t> positions = candidates_for(ended);
    auto found = std::ranges::find_if(positions, [&](std::size_t position) {
      return is_same_reply(reply, reply_at(service_, run_, position, *ended.method));
    });
    const bool has_one_reply =
        !ended.key.empty() && !positions.empty() && !has_own_code_ && !ended.method->encode;
    if (found == positions.end() && is_refusal(reply) && !has_one_reply)
      return;  // before it has reached the log
    if (found == positions.end()) found = positions.begin();
    if (found != positions.end()) unclaimed_.erase(ended.positions.emplace_back(*found));
  }
  ended.reply = std::move(reply);
}

// Each command of a session that nobody has claimed needs an operation whose outcome is unknown. If
// there is none, the operation that gets it shows the mistake.
void ServiceHistory::assign_unanswered() {
  std::multimap<std::uint64_t, Operation*> by_request;
  for (Operation& each : run_.operations) {
    if (each.key.empty()) by_request.emplace(digest_of(each), &each);
  }
  const auto suspicion = [](const Operation* each) {
    return !each->positions.empty() ? 2 : each->has_failed ? 1 : 0;
  };
  for (const auto& [position, encoding] : unclaimed_) {
    Operation* best = nullptr;
    for (const std::uint64_t request : encoding->requests) {
      for (auto [each, end] = by_request.equal_range(request); each != end; ++each) {
        if (best == nullptr || suspicion(each->second) < suspicion(best)) best = each->second;
      }
    }
    if (best == nullptr) continue;
    best->seen_before = 0;  // it may have swapped its place with an equal operation
    best->positions.push_back(position);
  }
}

// ---- Judging ----

void ServiceHistory::let_model_follow() {
  if (!is_open_) return;
  const std::string& mistake = judge_.follow();
  if (mistake.empty()) return;
  mistake_ = mistake;
  close();
}

void ServiceHistory::note(const std::string& mistake) {
  if (mistake_.empty()) mistake_ = mistake + (is_open_ ? latest_of(service_, run_.log) : "");
  close();
}

// The model comes first: what has ended the run may follow from an earlier mistake.
std::string ServiceHistory::verdict() {
  close();
  if (!std::exchange(is_judged_, true)) {
    if (!has_own_code_) assign_unanswered();
    if (mistake_.empty())
      mistake_ = mistake_found_by([this] { return play_on(service_, run_.log, unfinished_); });
  }
  return judge_.verdict().empty() ? mistake_ : judge_.verdict();
}

std::string ServiceHistory::lines() const {
  std::string lines;
  const std::optional<Judge::Culprit>& culprit = judge_.culprit();
  for (const Logged& each : run_.log) {
    const std::string line = history_line(service_, run_.log, each, Progress::done);
    const bool is_culprit = culprit && &each == &run_.log[culprit->position - 1];
    lines += is_culprit ? with_states(service_, line, culprit->before, culprit->after) : line;
  }
  if (unfinished_) lines += history_line(service_, run_.log, *unfinished_, Progress::begun);
  return lines;
}

}  // namespace coracle::raft::service_detail
