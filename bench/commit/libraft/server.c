// The same as ../server.cc with libraft and its libuv back end, which syncs each write of its log.
// It is in C, because the header of Debian 13's libraft is not valid C++.
//
//   libraft_server ID HOST:PORT,... DIRECTORY MILLISECONDS IN_FLIGHT...
//
// The server that is elected proposes to itself, with one number of proposals in flight after the
// other. For each it prints a line with the latencies of all proposals, in microseconds.
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <raft.h>
#include <raft/uv.h>
#include <uv.h>

enum { kEntryBytes = 64 };

struct Proposer {
  struct raft_apply request;
  uint64_t began;
};

static struct raft server;

static struct {
  uint64_t nanoseconds;  // of each step
  char** steps;          // those that have not begun
  uint64_t end;
  struct Proposer* proposers;
  size_t in_flight;
  uint64_t* latencies;
  size_t count;
  size_t capacity;
} load;

static void check(int status, const char* operation) {
  if (status == 0) return;
  fprintf(stderr, "libraft_server: %s: %s\n", operation, raft_strerror(status));
  _Exit(1);
}

static void* allocated(void* memory) {
  check(memory == NULL ? RAFT_NOMEM : 0, "allocate");
  return memory;
}

static void applied(struct raft_apply* request, int status, void* result);

// The log frees the entry.
static void propose(struct Proposer* proposer) {
  const struct raft_buffer entry = {allocated(raft_malloc(kEntryBytes)), kEntryBytes};
  memset(entry.base, 'x', kEntryBytes);
  proposer->request.data = proposer;
  proposer->began = uv_hrtime();
  check(raft_apply(&server, &proposer->request, &entry, 1, applied), "propose");
}

static void applied(struct raft_apply* request, int status, void* result) {
  (void)result;
  check(status, "commit");
  struct Proposer* const proposer = request->data;
  const uint64_t time = uv_hrtime();
  if (load.count == load.capacity) {
    load.capacity = 2 * load.capacity + 1024;
    load.latencies = allocated(realloc(load.latencies, load.capacity * sizeof *load.latencies));
  }
  load.latencies[load.count++] = time - proposer->began;
  if (time < load.end) {
    propose(proposer);
  } else {
    --load.in_flight;
  }
}

// Reports a step that has ended, and begins the next.
static void go_on(uv_timer_t* timer) {
  (void)timer;
  if (load.in_flight > 0) return;
  for (size_t i = 0; i < load.count; ++i) printf("%.1f ", (double)load.latencies[i] / 1e3);
  if (load.count > 0) puts("");
  fflush(stdout);
  load.count = 0;
  if (*load.steps == NULL || raft_state(&server) != RAFT_LEADER) return;
  load.in_flight = strtoull(*load.steps++, NULL, 10);
  load.end = uv_hrtime() + load.nanoseconds;
  free(load.proposers);
  load.proposers = allocated(calloc(load.in_flight, sizeof *load.proposers));
  for (size_t i = 0; i < load.in_flight; ++i) propose(&load.proposers[i]);
}

static int apply_nothing(struct raft_fsm* machine, const struct raft_buffer* command,
                         void** result) {
  (void)machine;
  (void)command;
  *result = NULL;
  return 0;
}

static int usage(void) {
  fputs("usage: libraft_server ID HOST:PORT,... DIRECTORY MILLISECONDS IN_FLIGHT...\n", stderr);
  return 2;
}

int main(int argc, char** argv) {
  if (argc < 6) return usage();
  struct raft_configuration voters;
  raft_configuration_init(&voters);
  for (char* member = strtok(argv[2], ","); member != NULL; member = strtok(NULL, ",")) {
    check(raft_configuration_add(&voters, voters.n + 1, member, RAFT_VOTER), "add a member");
  }
  const raft_id id = strtoull(argv[1], NULL, 10);
  if (id < 1 || id > voters.n) return usage();
  load.nanoseconds = strtoull(argv[4], NULL, 10) * 1000000;
  load.steps = argv + 5;

  uv_loop_t* const loop = uv_default_loop();
  static struct raft_uv_transport transport;
#ifdef TRANSPORT_HAS_VERSION
  transport.version = 1;
#endif
  check(raft_uv_tcp_init(&transport, loop), "make the transport");
  static struct raft_io io;
  check(raft_uv_init(&io, loop, argv[3], &transport), "open the directory");
  static struct raft_fsm machine = {.version = 1, .apply = apply_nothing};
  check(raft_init(&server, &io, &machine, id, voters.servers[id - 1].address), "make the server");
  // As in ../server.cc, which takes no snapshots either.
  raft_set_heartbeat_timeout(&server, 200);
  raft_set_election_timeout(&server, 1000);
  raft_set_snapshot_threshold(&server, UINT_MAX);
  check(raft_bootstrap(&server, &voters), "bootstrap");
  check(raft_start(&server), "start");

  uv_timer_t timer;
  uv_timer_init(loop, &timer);
  uv_timer_start(&timer, go_on, 50, 50);
  return uv_run(loop, UV_RUN_DEFAULT);
}
