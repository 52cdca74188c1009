// A job queue. A worker leases a job; unless it renews the lease or finishes, another one gets it.
// clang-format off
#include <coracle/raft/service.h>

namespace raft = coracle::raft;
using coracle::Random;
using namespace std::chrono_literals;

struct Job { std::string id, payload, state, worker, result; std::uint64_t token = 0; };
CORACLE_FIELDS(Job, id, payload, state, worker, result, token)
struct Submit { std::string id, payload; };                CORACLE_FIELDS(Submit, id, payload)
struct Take { std::string worker; };                       CORACLE_FIELDS(Take, worker)
struct Renew { std::string id; std::uint64_t token = 0; }; CORACLE_FIELDS(Renew, id, token)
struct Finish { std::string id, result; std::uint64_t token = 0; };
CORACLE_FIELDS(Finish, id, result, token)
struct Expire { std::string id; };                         CORACLE_FIELDS(Expire, id)
struct List {};                                            CORACLE_FIELDS(List)
struct Page { std::string after; };                        CORACLE_FIELDS(Page, after)

struct Queue {
  raft::StateTable<std::string, Job> jobs;
  std::deque<std::string> ready;

  Job apply(const Submit& submit, raft::Step& step) {
    if (submit.id.empty()) throw raft::Refused("no_id", "a job needs an id", 400);
    if (jobs.contains(submit.id)) return jobs[submit.id];
    ready.push_back(submit.id);
    return change(jobs[submit.id] = {submit.id, submit.payload, "", "", ""}, "ready", step);
  }
  std::optional<Job> apply(const Take& take, raft::Step& step) {
    if (ready.empty()) return std::nullopt;
    Job& job = jobs.at(ready.front());
    ready.pop_front();
    job.worker = take.worker;
    job.token = step.fencing_token;
    step.set_timer(job.id, 2s, Expire{job.id});
    return change(job, "leased", step);
  }
  void apply(const Renew& renew, raft::Step& step) {
    step.set_timer(held(renew.id, renew.token).id, 2s, Expire{renew.id});  // replaces the timer
  }
  Job apply(const Finish& finish, raft::Step& step) {
    Job& job = held(finish.id, finish.token);
    job.result = finish.result;
    step.set_timer(job.id, 1h, Expire{job.id});  // then it is forgotten
    return change(job, "done", step);
  }
  void apply(const Expire& expire, raft::Step& step) {
    Job& job = jobs.at(expire.id);
    change(job, job.state == "done" ? "forgotten" : "ready", step);
    if (job.state == "ready") ready.push_front(job.id);
    else jobs.erase(expire.id);
  }
  const raft::StateTable<std::string, Job>& query(List) const { return jobs; }
  std::vector<Job> query(const Page& page) const {
    std::vector<Job> found;
    for (auto next = jobs.upper_bound(page.after); next != jobs.end() && found.size() < 100; ++next)
      found.push_back(next->second);
    return found;
  }

  Job& held(const std::string& id, std::uint64_t token) {
    if (jobs.contains(id) && jobs[id].state == "leased" && jobs[id].token == token) return jobs[id];
    throw raft::Refused("lease_lost", "this token does not hold the job");
  }
  static Job change(Job& job, const char* state, raft::Step& step) {
    job.state = state;
    step.publish(job.id, job);
    return job;
  }
};
CORACLE_FIELDS(Queue, jobs, ready)

int main(int argc, char** argv) {
  raft::Service<Queue> jobs("jobs");
  jobs.command<Submit>("submit").refuses("no_id", "the id is empty", 400);
  jobs.command<Take>("take");
  jobs.command<Renew>("renew").refuses("lease_lost", "the token does not hold the job");
  jobs.command<Finish>("finish").refuses("lease_lost", "the token does not hold the job");
  jobs.timer<Expire>("expire");
  jobs.query<List>("list");
  jobs.query<Page>("page");
  jobs.events<Job>();

  jobs.random_request([](const Queue& queue, Random& random) -> raft::ServiceRequest {
    const std::string id = std::to_string(random.below(20));
    const std::uint64_t token = queue.jobs.contains(id) ? queue.jobs.at(id).token : 0;
    switch (random.below(6)) {
      case 0: return Submit{id, "payload"};
      case 1: return Take{"worker" + id};
      case 2: return Renew{id, token};
      case 3: return Finish{id, "result", token - random.below(2)};
      case 4: return Page{id};
      default: return List{};
    }
  });
  jobs.invariant("only a job that is ready is leased", [](const Queue& before, const Queue& after) {
    for (const auto& [id, job] : before.jobs) {
      const bool is_taken = after.jobs.contains(id) && after.jobs.at(id).token != job.token;
      if (is_taken && job.state != "ready") return false;
    }
    return true;
  });
  jobs.invariant("every lease has a timer", [](const Queue& now, const raft::TimersAndEvents& set) {
    for (const auto& [id, job] : now.jobs)
      if (job.state == "leased" && !set.has_timer(id)) return false;
    return true;
  });
  return jobs.main(argc, argv);
}
