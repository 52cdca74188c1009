// The same as ../server.cc with libraft and its libuv back end, which syncs each write of its log.
//
//   libraft_server ID HOST:PORT,... DIRECTORY MILLISECONDS IN_FLIGHT...
//
// The server that is elected proposes to itself, with one number of proposals in flight after the
// other. For each it prints a line with the latencies of all proposals, in microseconds.
#include <uv.h>

extern "C" {
#include <raft.h>
#include <raft/uv.h>
}

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <limits>
#include <sstream>
#include <string>
#include <vector>

namespace {

constexpr std::size_t kEntryBytes = 64;

void check(int status, const char* operation) {
  if (status == 0) return;
  std::fprintf(stderr, "libraft_server: %s: %s\n", operation, raft_strerror(status));
  std::_Exit(1);
}

class Load {
 public:
  Load(raft& server, std::uint64_t milliseconds, std::deque<std::size_t> steps)
      : server_(server), nanoseconds_(milliseconds * 1'000'000), steps_(std::move(steps)) {}

  // Called now and then: reports a step that has ended, and begins the next.
  void go_on() {
    if (in_flight_ > 0) return;
    for (const std::uint64_t took : latencies_)
      std::printf("%.1f ", static_cast<double>(took) / 1e3);
    if (!latencies_.empty()) std::puts("");
    std::fflush(stdout);
    latencies_.clear();
    if (steps_.empty() || raft_state(&server_) != RAFT_LEADER) return;
    in_flight_ = steps_.front();
    steps_.pop_front();
    end_ = uv_hrtime() + nanoseconds_;
    proposers_.assign(in_flight_, Proposer{.load = this});
    for (Proposer& proposer : proposers_) propose(proposer);
  }

 private:
  struct Proposer {
    Load* load = nullptr;
    struct raft_apply request{};
    std::uint64_t began = 0;
  };

  void propose(Proposer& proposer) {
    const raft_buffer entry{.base = raft_malloc(kEntryBytes), .len = kEntryBytes};  // the log's
    std::memset(entry.base, 'x', kEntryBytes);
    proposer.request.data = &proposer;
    proposer.began = uv_hrtime();
    check(raft_apply(&server_, &proposer.request, &entry, 1, applied), "propose");
  }

  static void applied(struct raft_apply* request, int status, void* /*result*/) {
    check(status, "commit");
    Proposer& proposer = *static_cast<Proposer*>(request->data);
    Load& load = *proposer.load;
    const std::uint64_t time = uv_hrtime();
    load.latencies_.push_back(time - proposer.began);
    if (time < load.end_) {
      load.propose(proposer);
    } else {
      --load.in_flight_;
    }
  }

  raft& server_;
  const std::uint64_t nanoseconds_;
  std::deque<std::size_t> steps_;
  std::vector<Proposer> proposers_;
  std::vector<std::uint64_t> latencies_;
  std::size_t in_flight_ = 0;
  std::uint64_t end_ = 0;
};

// Later versions of libraft demand this field, and that of Debian 12 does not have it.
void set_version(auto& transport) {
  if constexpr (requires { transport.version; }) transport.version = 1;
}

int apply_nothing(raft_fsm* /*machine*/, const raft_buffer* /*command*/, void** result) {
  *result = nullptr;
  return 0;
}

void bootstrap(raft& server, const std::vector<std::string>& members) {
  raft_configuration voters{};
  raft_configuration_init(&voters);
  for (std::size_t i = 0; i < members.size(); ++i) {
    check(raft_configuration_add(&voters, i + 1, members[i].c_str(), RAFT_VOTER), "add a member");
  }
  check(raft_bootstrap(&server, &voters), "bootstrap");
  raft_configuration_close(&voters);
}

}  // namespace

int main(int argc, char** argv) {
  std::vector<std::string> members;
  std::istringstream listed(argc > 5 ? argv[2] : "");
  for (std::string one; std::getline(listed, one, ',');) members.push_back(one);
  const raft_id id = argc > 5 ? std::strtoull(argv[1], nullptr, 10) : 0;
  if (id < 1 || id > members.size()) {
    std::fputs("usage: libraft_server ID HOST:PORT,... DIRECTORY MILLISECONDS IN_FLIGHT...\n",
               stderr);
    return 2;
  }
  std::deque<std::size_t> steps;
  for (int i = 5; i < argc; ++i) steps.push_back(std::strtoull(argv[i], nullptr, 10));

  uv_loop_t* const loop = uv_default_loop();
  raft_uv_transport transport{};
  set_version(transport);
  check(raft_uv_tcp_init(&transport, loop), "make the transport");
  raft_io io{};
  check(raft_uv_init(&io, loop, argv[3], &transport), "open the directory");
  raft_fsm machine{};
  machine.version = 1;
  machine.apply = apply_nothing;
  raft server{};
  check(raft_init(&server, &io, &machine, id, members[id - 1].c_str()), "make the server");
  // As in ../server.cc, which takes no snapshots either.
  raft_set_heartbeat_timeout(&server, 200);
  raft_set_election_timeout(&server, 1000);
  raft_set_snapshot_threshold(&server, std::numeric_limits<unsigned>::max());
  bootstrap(server, members);
  check(raft_start(&server), "start");

  Load load(server, std::strtoull(argv[4], nullptr, 10), std::move(steps));
  uv_timer_t timer{};
  uv_timer_init(loop, &timer);
  timer.data = &load;
  uv_timer_start(&timer, [](uv_timer_t* each) { static_cast<Load*>(each->data)->go_on(); }, 50, 50);
  return uv_run(loop, UV_RUN_DEFAULT);
}
