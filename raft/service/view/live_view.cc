#include <coracle/raft/service/view/live_view.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <optional>
#include <set>
#include <utility>

#include <coracle/net/rpc_client.h>
#include <coracle/raft/advice/program_name.h>
#include <coracle/raft/service/ask/server_status.h>
#include <coracle/raft/service/page/page.h>
#include <coracle/runtime/duration_text.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft::service_detail {
namespace {

// How often a server is asked although nothing happens: with and without an audience.
constexpr Duration kShownEvery = std::chrono::milliseconds(100);
constexpr Duration kHiddenEvery = std::chrono::milliseconds(500);
// How long a server may take to answer before the page says that it is down.
constexpr Duration kAnswerMax = std::chrono::seconds(1);
constexpr Duration kRetryAfter = std::chrono::milliseconds(100);
// A timeout that comes later than this says that this process has not run.
constexpr Duration kLateMax = std::chrono::milliseconds(100);
// Until the leader, too, has told what it has to say about a server that was behind.
constexpr Duration kCatchUpMin = std::chrono::milliseconds(300);
constexpr Duration kTreeTimeout = std::chrono::seconds(2);
// How many microseconds the clocks of two machines may drift apart between two answers.
constexpr std::int64_t kDriftMax = 50;

}  // namespace

Json picture_after(const ObservedEvent& event, ServerId server, Term term) {
  Json fields{{"id", server}, {"role", event.role}, {"term", event.term}};
  if (event.term > term) {  // its vote and its leader are those of an earlier term
    const bool stands = event.role == "candidate" || event.role == "leader";
    fields.update({{"vote", stands ? server : kNobody}, {"leader", kNobody}});
  }
  return fields;
}

struct LiveView::Server {
  ServerId id = kNobody;
  net::HostPort address;
  std::vector<net::HostPort> known_addresses{address};
  std::string recorded_address{};  // by the leader
  TimePoint answer_due{};
  bool is_missed = false;  // the page has said that it no longer answers
  TimePoint behind_since = kNever;
  std::optional<LogIndex> catches_up_to{};
  ServerPicture picture{};
  PageTime pictured = 0;  // when the picture has changed
  bool is_watched = true;
  bool has_watcher = false;
  bool is_member = false;
  bool answers = false;
  std::int64_t clock = 0;  // how many microseconds that of this process is ahead
  std::uint64_t incarnation = 0;
  std::uint64_t seen = 0;  // the number of the last event
  std::map<ServerId, ObservedLink> links{};
};

LiveView::LiveView(const LiveViewOptions& options)
    : options_(options), begun_(microseconds_now()) {}

LiveView::~LiveView() = default;

PageTime LiveView::time_of(std::int64_t microseconds) const {
  return static_cast<double>(microseconds - begun_) / 1000;
}

PageTime LiveView::time_now() const { return time_of(microseconds_now()); }

// ---- Asking the servers ----

Task<> LiveView::run() {
  co_await task_group([&](TaskGroup& group) -> Task<> {
    for (;;) {
      for (const auto& [id, server] : servers_) {
        const bool is_new = !std::exchange(server->has_watcher, true);
        if (is_new) group.spawn("watch", &LiveView::watch, this, server);
      }
      co_await followed_.wait();
    }
  });
}

void LiveView::follow(ServerId id, const net::HostPort& address) {
  auto& server = servers_[id];
  if (server && server->is_watched && server->address == address) return;
  if (server) server->is_watched = false;
  server = std::make_shared<Server>(Server{.id = id, .address = address});
  server->picture.id = id;
  server->picture.name = std::to_string(id);
  server->picture.state = "down";
  server->pictured = time_now();
  open_gap_.add(id);
  open_gap_.fails(id, "other", server->pictured);  // until it answers
  followed_.notify_all();
  feed_.changes();
}

Task<> LiveView::watch(std::shared_ptr<Server> server) {
  while (server->is_watched) {
    try {
      co_await watch_once(*server);
    } catch (const Error&) {  // it is down, has been paused, or has just started
      const bool was_paused = now() > server->answer_due + kLateMax;
      if (!was_paused) misses(*server);
    }
    co_await sleep_for(kRetryAfter);
  }
}

void LiveView::misses(Server& server) {
  const bool was_up = std::exchange(server.answers, false);
  if (options_.has_controls || !server.is_watched) return;  // the demo knows better
  look_elsewhere(server);
  if (!was_up) return;
  loses(server);
  server.is_missed = true;
  note("fault", server.id, "Server " + std::to_string(server.id) + " no longer answers.");
}

// A server may have moved. Its addresses take turns, the newest first.
void LiveView::look_elsewhere(Server& server) {
  std::vector<net::HostPort>& known = server.known_addresses;
  std::ranges::rotate(known, known.begin() + 1);
  const std::string hint = options_.address_of ? options_.address_of(server.id) : "";
  for (const std::string& text : {hint, server.recorded_address}) {
    const std::optional<net::HostPort> address = net::HostPort::parse(text);
    if (address && std::ranges::count(known, *address) == 0) known.insert(known.begin(), *address);
  }
  server.address = known.front();
}

// Follows one connection until it ends.
Task<> LiveView::watch_once(Server& server) {
  net::RpcClientOptions options;
  options.connect_timeout = kAnswerMax;
  options.encryption = options_.encryption;
  server.answer_due = deadline_after(now(), kAnswerMax);
  net::RpcClient client = co_await net::RpcClient::connect(server.address, options);
  while (server.is_watched) {
    const Duration wait = feed_.has_browsers() || options_.on_answer ? kShownEvery : kHiddenEvery;
    server.answer_due = deadline_after(now(), wait + kAnswerMax);
    const Observation seen = co_await with_timeout(wait + kAnswerMax, ask(client, server, wait));
    const ClusterId cluster = options_.cluster ? options_.cluster() : 0;
    if (seen.status.id != server.id || (cluster != 0 && seen.status.cluster != cluster))
      throw Error(EPROTO, "observe", "(another server answers)");
    if (server.is_watched) take(server, seen);
  }
}

Task<Observation> LiveView::ask(net::RpcClient& client, const Server& server, Duration wait) const {
  const char* const method = options_.has_controls ? "observe_data" : "observe";
  return client.call<Observation>(method, server.incarnation, server.seen, wait);
}

void LiveView::take(Server& server, const Observation& seen) {
  const PageTime at = time_now();
  const bool is_back = !std::exchange(server.answers, true);
  if (is_back) recovers(server.id);
  if (std::exchange(server.is_missed, false))
    note("other", server.id, "Server " + std::to_string(server.id) + " answers again.");
  // Of all answers, the fastest says best how the clocks differ.
  const std::int64_t clock = microseconds_now() - seen.now;
  server.clock = is_back ? clock : std::min(server.clock + kDriftMax, clock);
  if (options_.on_answer) options_.on_answer(server.id, seen, server.clock);
  if (server.incarnation != seen.incarnation) {
    server.incarnation = seen.incarnation;
    server.seen = 0;
    server.links.clear();
  }
  // Real servers may differ.
  const bool sets_timing =
      options_.has_controls || seen.status.role == "leader" || timing_.heartbeat == Duration();
  if (sets_timing && seen.timing != timing_ && seen.incarnation != 0) {
    timing_ = seen.timing;
    feed_.at(Worth::fact, at).add(at, timing_, seen.adaptive_timeouts);
  }
  for (const ObservedEvent& event : seen.events) take(server, event);
  for (const ObservedVote& vote : seen.votes) take(server, vote);
  take_messages(server, seen.links);
  const ServerStatus& status = seen.status;
  open_gap_.says(server.id, status.role, status.leader, status.term, at);
  if (open_gap_.leader() == server.id && !seen.members.empty()) take_members(seen.members);
  add_gap();

  server.pictured = at;
  ServerPicture& picture = server.picture;
  picture.take(status);
  picture.log = seen.log;
  picture.timeout = in_milliseconds(seen.timeout);
  const bool may_stand = status.role != "leader" && seen.timeout > Duration::zero();
  picture.deadline = may_stand ? at + in_milliseconds(seen.until_election) : 0;
  picture.voters = ids_with_role(seen.members, "voter");
  picture.read_replicas = ids_with_role(seen.members, "learner");
  picture.accepts = seen.accepts.number;
  picture.stalls = seen.stalls;
  picture.durable = seen.durable.value_or(picture.commit);
  picture.commands = seen.commands;
  picture.holds = seen.holds;
  picture.lengthened = in_milliseconds(seen.lengthened);
  texts_.complete(picture);
  follow_catching_up(server);
  feed_.changes();
}

// No event says that, and so the last sentence would be that the server rejects entries.
void LiveView::follow_catching_up(Server& server) {
  const auto leader = servers_.find(server.picture.leader);
  if (server.behind_since == kNever || leader == servers_.end()) return;
  if (leader->first == server.id) server.behind_since = kNever;
  if (now() < deadline_after(server.behind_since, kCatchUpMin)) return;
  if (!server.catches_up_to) server.catches_up_to = leader->second->picture.commit;
  if (server.picture.applied < server.catches_up_to) return;
  server.behind_since = kNever;
  note("log", server.id, "Server " + std::to_string(server.id) + " has caught up.");
}

// Only the leader's word counts: others may not have heard of the latest change.
void LiveView::take_members(const std::vector<MemberInfo>& members) {
  open_gap_.set_voters(ids_with_role(members, "voter"));
  for (const auto& [id, server] : servers_) {
    const auto member = std::ranges::find(members, id, &MemberInfo::id);
    const bool was_member = std::exchange(server->is_member, member != members.end());
    if (server->is_member) server->recorded_address = member->address;
    // Whoever has started the view may not know that the server was removed.
    const bool may_join = !was_member && (server->answers || options_.has_controls);
    if (!server->is_member && !may_join) drop(*server);
  }
  std::vector<MemberInfo> wanted = members;
  std::erase_if(wanted, [this](const MemberInfo& member) {
    return !options_.follows_members && !servers_.contains(member.id);
  });
  follow_members(wanted);
}

void LiveView::drop(Server& server) {
  set_state(server, "removed");
  server.is_watched = false;
}

bool LiveView::drop_unless_member(ServerId id) {
  Server& server = *servers_.at(id);
  if (!server.is_member) drop(server);
  return !server.is_member;
}

void LiveView::take(Server& server, const ObservedEvent& event) {
  server.seen = std::max(server.seen, event.number);
  const PageTime at = time_of(event.at + server.clock);
  if (!event.text.empty()) {
    feed_.tell(Worth::story, "note", at,
               {{"about", event.about}, {"server", server.id}, {"text", event.text}});
  }
  if (event.is(EventKind::became_candidate)) server.picture.stood_in = event.term;
  if (at < 0) return;  // from before: that is history, and not measured
  feed_.tell(Worth::passing, "server", at, picture_after(event, server.id, server.picture.term));
  if (event.kind == kFirstCommit && options_.has_controls)
    feed_.tell(Worth::fact, event.kind, at, {{"term", event.term}});
  const bool lacks_entries =
      event.is(EventKind::refused_append) && event.refusal == Refusal::log_mismatch;
  if (lacks_entries || (event.is(EventKind::started) && event.term > 0)) {
    server.behind_since = now();
    server.catches_up_to.reset();
  }
  open_gap_.happened(server.id, event.kind, event.term, at);
  add_gap();
}

// When the request arrived is not known: about halfway.
void LiveView::take(Server& server, const ObservedVote& vote) {
  server.seen = std::max(server.seen, vote.number);
  const PageTime sent = time_of(vote.sent + server.clock);
  if (sent < 0) return;  // before anybody was looking
  const PageTime answered = time_of(vote.answered + server.clock);
  const PageTime arrived = vote.answered == 0 ? time_now() : (sent + answered) / 2;
  Json request{{"kind", vote.kind}, {"from", server.id}, {"to", vote.to}, {"sent", sent}};
  if (vote.answered == 0) request.update({{"lost", true}});
  feed_.tell(Worth::passing, "message", arrived, request);
  if (vote.answered == 0) return;
  feed_.tell(Worth::passing, "message", answered,
             {{"kind", vote.kind + "_reply"},
              {"from", vote.to},
              {"to", server.id},
              {"sent", arrived},
              {"granted", vote.granted}});
}

// The servers count their messages; the page shows how many there were since the last time.
void LiveView::take_messages(Server& server, const std::vector<ObservedLink>& links) {
  for (const ObservedLink& link : links) {
    ObservedLink& before = server.links[link.peer];
    const bool is_new = before.messages.size() != link.messages.size();
    for (std::size_t kind = 0; kind < link.messages.size() && !is_new; ++kind) {
      const std::uint64_t times = link.messages[kind] - before.messages[kind];
      const std::string_view name = to_string(static_cast<MessageKind>(kind));
      if (times == 0 || name.empty() || name.find("vote") != std::string_view::npos) continue;
      const bool is_reply = name.ends_with("_reply");
      Json fields{{"kind", name},
                  {"from", is_reply ? link.peer : server.id},
                  {"to", is_reply ? server.id : link.peer},
                  {"times", times}};
      if (name == "append_entries") fields.update({{"entries", link.entries - before.entries}});
      feed_.tell(Worth::passing, "message", time_now(), fields);
    }
    before = link;
  }
}

void LiveView::follow_members(const std::vector<MemberInfo>& members) {
  for (const MemberInfo& member : members) {
    const std::optional<net::HostPort> address = net::HostPort::parse(member.address);
    const auto known = servers_.find(member.id);
    const bool is_watched = known != servers_.end() && known->second->is_watched;
    if (address && !is_watched) follow(member.id, *address);
  }
}

void LiveView::add_gap() {
  const std::optional<LeaderGap> gap = open_gap_.take();
  if (!gap || !options_.has_controls) return;
  gaps_.push_back(*gap);
  feed_.at(Worth::fact, gap->began + gap->elapsed).add(*gap, timing_);
}

Task<ServerId> LiveView::settled() {
  while (!open_gap_.is_settled()) co_await feed_.changed();
  co_return open_gap_.leader();
}

bool LiveView::can_replace(ServerId leader) const {
  std::set<ServerId> unable{leader};
  for (const auto& [id, server] : servers_) {
    if (std::ranges::count(server->picture.stalls, "disk") > 0) unable.insert(id);
  }
  return open_gap_.can_elect_without(unable);
}

// ---- What the demo does ----

// Browsers get this with its own time, before the next picture.
void LiveView::set_state(Server& server, std::string_view state) {
  if (!server.is_watched) return;  // it was removed from the cluster
  server.pictured = time_now();
  server.picture.state = state;
  feed_.tell(Worth::passing, "server", server.pictured, {{"id", server.id}, {"state", state}});
}

void LiveView::started(ServerId server) {
  recovers(server);
  note("fault", server, "Server " + std::to_string(server) + " is started.");
}

void LiveView::fails(ServerId server, std::string_view cause) {
  open_gap_.fails(server, cause, time_now());
  const std::string name = "Server " + std::to_string(server);
  if (cause == "stop") return note("fault", server, name + " is told to stop.");
  const bool is_paused = cause == "pause";
  set_state(*servers_.at(server), is_paused ? "paused" : "down");
  note("fault", server, name + (is_paused ? " is paused." : " is killed."));
}

void LiveView::loses(Server& server) {
  open_gap_.fails(server.id, "other", time_now());
  set_state(server, "down");
}

void LiveView::ended(ServerId server) {
  const bool was_killed = servers_.at(server)->picture.state == "down";
  loses(*servers_.at(server));
  if (was_killed) return;
  note("fault", server, "The process of server " + std::to_string(server) + " has ended.");
}

void LiveView::recovers(ServerId server) {
  open_gap_.recovers(server);
  set_state(*servers_.at(server), "up");
}

void LiveView::fell_silent(ServerId server, std::int64_t at) {
  open_gap_.fails(server, "silence", time_of(at + servers_.at(server)->clock));
  note("fault", server, "Server " + std::to_string(server) + " falls silent.");
}

void LiveView::breaks_link(ServerId one, ServerId other, bool cut, Duration delay) {
  const PageTime at = time_now();
  cut ? open_gap_.cut(one, other, at) : open_gap_.mend(one, other);
  const bool slow = delay > Duration::zero();
  for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)}) {
    feed_.tell(Worth::fact, "link", at,
               {{"from", from},
                {"to", to},
                {"state", cut    ? "cut"
                          : slow ? "slow"
                                 : "open"},
                {"delay", in_milliseconds(delay)}});
  }
  const std::string link =
      "The link between servers " + std::to_string(one) + " and " + std::to_string(other);
  note("fault", kNobody,
       link + (cut    ? " is cut."
               : slow ? " delays messages by " + print_duration(delay) + "."
                      : " is mended."));
}

void LiveView::tell_trials(const Json& fields) {
  const auto keep = [this](std::string_view record) {
    trials_ = std::make_shared<const std::string>(record);
  };
  Records(keep).add("trials", time_now(), fields);
  feed_.changes();
}

void LiveView::note(std::string_view about, ServerId server, std::string_view text) {
  Json fields{{"about", about}, {"text", text}};
  if (server != kNobody) fields.update({{"server", server}});
  feed_.tell(Worth::story, "note", time_now(), fields);
}

Task<std::string> LiveView::tasks(ServerId server) {
  const auto found = servers_.find(server);
  if (found == servers_.end()) co_return "There is no such server.\n";
  try {
    const std::string tree =
        co_await ask_tasks(found->second->address, kTreeTimeout, options_.encryption);
    co_return without_addresses(tree);
  } catch (const Error& error) {
    co_return std::string("It does not answer: ") + error.what() + "\n";
  }
}

// ---- Browsers ----

Task<> LiveView::show(net::HttpResponseStream& browser) {
  std::string start;
  std::string title = program_name();
  title[0] = static_cast<char>(std::toupper(title[0]));
  Json fields{{"title", title},
              {"live", true},
              {"controls", options_.has_controls},
              {"accounts", !options_.has_controls}};
  std::vector<Json> links;
  links.reserve(options_.links.size());
  for (const PageLink& link : options_.links) {
    links.push_back({{"path", link.path}, {"content", link.content}});
  }
  if (!links.empty()) fields.update({{"links", links}});
  Records([&](std::string_view record) { start = record; }).add("start", 0, fields);
  std::map<ServerId, PageTime> shown;
  std::shared_ptr<const std::string> trials_shown;
  const auto add_pictures = [&](BrowserFeed::Batch& batch) {
    if (std::exchange(trials_shown, trials_) != trials_) batch.emplace(time_now(), *trials_);
    for (const auto& [id, server] : servers_) {
      const PageTime at = server->pictured;
      if (std::exchange(shown.try_emplace(id, -1).first->second, at) == at) continue;
      Records([&](std::string_view record) { batch.emplace(at, record); }).add(at, server->picture);
    }
  };
  co_await feed_.show(browser, start, add_pictures);
}

net::HttpResponse page_response() {
  net::HttpResponse response(live_page());
  response.set_header("Content-Type", "text/html; charset=utf-8");
  response.set_header("Content-Security-Policy", kPagePolicy);
  response.set_header("Cache-Control", "no-store");
  return response;
}

Task<net::HttpResponse> LiveView::answer_tasks(net::HttpRequest& request) {
  const std::string id = request.parameter("id");
  ServerId server = kNobody;
  std::from_chars(id.data(), id.data() + id.size(), server);
  std::string text = co_await tasks(server);
  co_return text;
}

void LiveView::add_to(net::HttpServer& server, Check check) {
  const auto allow = [check = std::move(check)](const net::HttpRequest& request) {
    if (check) check(request);
  };
  server.get("/", [allow](net::HttpRequest& request) {
    allow(request);
    return page_response();
  });
  server.get("/events", [this, allow](net::HttpRequest& request, net::HttpResponseStream& browser) {
    allow(request);
    return show(browser);
  });
  server.get("/tasks/{id}", [this, allow](net::HttpRequest& request) {
    allow(request);
    return answer_tasks(request);
  });
}

}  // namespace coracle::raft::service_detail
