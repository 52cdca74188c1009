// Watches a cluster, and tells browsers what happens (docs/internals/web-ui.md).
//
//   LiveView view;
//   view.follow(1, address);                     // and the others
//   group.spawn("view", &LiveView::run, &view);
//   view.add_to(http_server);
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/encryption.h>
#include <coracle/net/host_port.h>
#include <coracle/net/http_server.h>
#include <coracle/net/rpc_client.h>
#include <coracle/raft/service/observer/server_observer.h>
#include <coracle/raft/service/page/entry_texts.h>
#include <coracle/raft/service/page/leader_gaps.h>
#include <coracle/raft/service/page/records.h>
#include <coracle/raft/service/text/data_texts.h>
#include <coracle/raft/service/view/browser_feed.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/task_group.h>

namespace coracle::raft::service_detail {

// Another page of the same server.
struct PageLink {
  std::string path;
  std::string content;
};

struct LiveViewOptions {
  // Whether this is the demo: its page may send commands, shows data, and gets the failovers that
  // the view measures from the faults that it is told.
  bool has_controls = false;
  bool follows_members = false;  // whether to watch the members that the servers name, too
  std::vector<PageLink> links{};
  // Of the connections to the servers; must outlive the view. nullptr: none.
  const net::Encryption* encryption = nullptr;
  // Gets each answer of a server, and how many microseconds the clock of this process is ahead.
  std::function<void(ServerId server, const Observation& seen, std::int64_t clock)> on_answer{};
  // Returns    a further address at which to look for a server that does not answer.
  std::function<std::string(ServerId server)> address_of{};
  // Returns    the cluster that the servers must belong to; 0 while that is not known.
  std::function<ClusterId()> cluster{};
};

// Returns    the fields of the record `server` after an event of a server that was in `term`.
[[nodiscard]] Json picture_after(const ObservedEvent& event, ServerId server, Term term);

// Returns    the page itself.
[[nodiscard]] net::HttpResponse page_response();

// Belongs to one loop.
class LiveView {
 public:
  explicit LiveView(const LiveViewOptions& options = {});
  LiveView(const LiveView&) = delete;
  LiveView& operator=(const LiveView&) = delete;
  ~LiveView();

  // Watches the servers.
  //   Returns    never.
  //   Canceled   throws.
  //   Borrows    this view.
  //   Requires   to be called once.
  [[nodiscard]] Task<> run();

  // Sends everything to one browser, from the beginning.
  //   Returns    never.
  //   Throws     Error when the browser has gone.
  //   Canceled   throws.
  //   Borrows    this view and `browser`.
  [[nodiscard]] Task<> show(net::HttpResponseStream& browser);

  // Throws net::HttpError to refuse a request.
  using Check = std::function<void(const net::HttpRequest& request)>;

  // Serves the page and what it needs: `/`, `/events` and `/tasks/{id}`.
  //   Borrows    this view as long as `server` serves.
  void add_to(net::HttpServer& server, Check check = {});

  // Answers `GET /tasks/{id}`: the tree of tasks of a server, or a sentence that says why there is
  // none.
  //   Canceled   throws.
  //   Borrows    this view and `request`.
  [[nodiscard]] Task<net::HttpResponse> answer_tasks(net::HttpRequest& request);

  // Watches those members that it does not watch yet.
  void follow_members(const std::vector<MemberInfo>& members);

  // Shows a failover that ended at this microseconds_now(); or replaces that of the same term.
  void tell_gap(std::int64_t at, const Json& fields) {
    feed_.tell(Worth::fact, "gap", time_of(at), fields);
  }

  // The same for a time without a leader that has not ended; without fields, there is none.
  void tell_outage(std::int64_t at, const Json& fields) {
    feed_.tell(Worth::fact, "outage", time_of(at), fields);
  }

  // ---- What only the demo knows ----
  // Begins to watch a server, or watches it at another address.
  void follow(ServerId server, const net::HostPort& address);
  // Stops showing a server, unless it is a member or becomes one.
  //   Returns    false if it is a member.
  bool drop_unless_member(ServerId server);
  // Its process was started.
  void started(ServerId server);
  // All servers are about to start again, which is not a time without a leader.
  void starts_over() { open_gap_.start_over(); }
  // The demo is about to do something to a server; see the record `gap` for causes.
  void fails(ServerId server, std::string_view cause);
  void recovers(ServerId server);
  // Its process has ended, for whatever reason.
  void ended(ServerId server);
  // The link between two servers was cut, or delays messages, or neither.
  void breaks_link(ServerId one, ServerId other, bool cut, Duration delay);
  // A client has sent a request, or has its answer; a steady load begins or ends.
  void tell(const ClientPicture& client) {
    feed_.at(Worth::passing, time_now()).add(time_now(), client);
  }
  void tell_load(bool is_on) { feed_.tell(Worth::fact, "load", time_now(), {{"on", is_on}}); }
  // Sets the fields of the record `trials`.
  void tell_trials(const Json& fields);
  // Adds a sentence to the timeline.
  void note(std::string_view about, ServerId server, std::string_view text);

  // The time at which a server fell silent, by its own clock (ServerObserver).
  void fell_silent(ServerId server, std::int64_t at);

  // Waits until there is a leader that all others follow if they can.
  //   Returns    that leader.
  //   Canceled   throws.
  //   Borrows    this view.
  [[nodiscard]] Task<ServerId> settled();

  // Returns    whether the others are a connected majority with working disks, so that they can
  //            elect a successor of `leader`, which may be kNobody.
  [[nodiscard]] bool can_replace(ServerId leader) const;

  // Waits for the next change of anything that the page shows.
  //   Canceled   throws.
  //   Borrows    this view.
  [[nodiscard]] Condition::Wait changed() { return feed_.changed(); }

  // Returns    all times without a leader so far.
  [[nodiscard]] const std::vector<LeaderGap>& gaps() const { return gaps_; }

 private:
  struct Server;

  [[nodiscard]] Task<std::string> tasks(ServerId server);
  [[nodiscard]] PageTime time_now() const;
  [[nodiscard]] PageTime time_of(std::int64_t microseconds) const;
  Task<> watch(std::shared_ptr<Server> server);
  Task<> watch_once(Server& server);
  [[nodiscard]] Task<Observation> ask(net::RpcClient& client, const Server& server,
                                      Duration wait) const;
  void take(Server& server, const Observation& seen);
  void take(Server& server, const ObservedEvent& event);
  void take(Server& server, const ObservedVote& vote);
  void take_messages(Server& server, const std::vector<ObservedLink>& links);
  void take_members(const std::vector<MemberInfo>& members);
  void follow_catching_up(Server& server);
  void misses(Server& server);
  void look_elsewhere(Server& server);
  void drop(Server& server);
  void loses(Server& server);
  void set_state(Server& server, std::string_view state);
  void add_gap();

  const LiveViewOptions options_;
  const std::int64_t begun_;  // as microseconds_now()
  std::map<ServerId, std::shared_ptr<Server>> servers_;
  Condition followed_;         // there is a server without a watcher
  Timing timing_{{}, {}, {}};  // none yet
  LeaderGaps open_gap_;
  std::vector<LeaderGap> gaps_;
  std::shared_ptr<const std::string> trials_;  // that record
  EntryTexts texts_{nullptr};                  // a server that has started again does not know them
  BrowserFeed feed_;
};

}  // namespace coracle::raft::service_detail
