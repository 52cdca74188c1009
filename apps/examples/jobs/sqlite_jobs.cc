// The job queue of jobs.cc, with its state in SQLite. It opens the data of `jobs`, and can replace
// it server by server.
#include <coracle/raft/database_state.h>
#include <coracle/raft/disk_options.h>
#include <coracle/raft/service.h>
#include "apps/examples/sqlite.h"

namespace raft = coracle::raft;
using coracle::Random;
using namespace std::chrono_literals;
using coracle::app::Sqlite;

// clang-format off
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
// clang-format on

class Queue final : public raft::DatabaseState {
 public:
  // An empty name gives a temporary database.
  explicit Queue(const std::string& directory)
      : db_(directory.empty() ? "" : directory + "/jobs.db") {
    db_.run("PRAGMA journal_mode = WAL");
    db_.run("PRAGMA synchronous = NORMAL");  // a power loss may undo commits: the log has them
    db_.run("PRAGMA journal_size_limit = 16000000");
    db_.run(
        "CREATE TABLE IF NOT EXISTS jobs (id PRIMARY KEY, payload, state, worker, result, token)");
    db_.run("CREATE TABLE IF NOT EXISTS ready (place INTEGER PRIMARY KEY, id)");
    db_.run("CREATE TABLE IF NOT EXISTS progress (number INTEGER PRIMARY KEY, record)");
  }

  // ---- Commands and queries ----

  Job apply(const Submit& submit, raft::Step& step) {
    if (submit.id.empty()) throw raft::Refused("no_id", "a job needs an id", 400);
    if (const std::optional<Job> known = find(submit.id)) return *known;
    enqueue(submit.id);
    return change({submit.id, submit.payload, "", "", ""}, "ready", step);
  }
  std::optional<Job> apply(const Take& take, raft::Step& step) {
    const std::int64_t first = db_.run("SELECT min(place) FROM ready");
    std::optional<Job> job =
        next_job(db_.query("SELECT jobs.* FROM ready JOIN jobs USING (id) WHERE place = ?", first));
    if (!job) return std::nullopt;
    db_.run("DELETE FROM ready WHERE place = ?", first);
    job->worker = take.worker;
    job->token = step.fencing_token;
    step.set_timer(job->id, 2s, Expire{job->id});
    return change(*job, "leased", step);
  }
  void apply(const Renew& renew, raft::Step& step) {
    step.set_timer(held(renew.id, renew.token).id, 2s, Expire{renew.id});
  }
  Job apply(const Finish& finish, raft::Step& step) {
    Job job = held(finish.id, finish.token);
    job.result = finish.result;
    step.set_timer(job.id, 1h, Expire{job.id});
    return change(job, "done", step);
  }
  void apply(const Expire& expire, raft::Step& step) {
    const Job job = find(expire.id).value();
    change(job, job.state == "done" ? "forgotten" : "ready", step);
    db_.run(job.state == "done" ? "DELETE FROM jobs WHERE id = ?"
                                : "INSERT INTO ready SELECT min(place) - 1, ? FROM ready",
            job.id);
  }
  raft::LongRead<std::map<std::string, Job>> query(List) const {
    return raft::long_read(all_jobs, db_.view());
  }
  std::vector<Job> query(const Page& page) const {
    std::vector<Job> found;
    auto rows = db_.query("SELECT * FROM jobs WHERE id > ? ORDER BY id LIMIT 100", page.after);
    while (const std::optional<Job> job = next_job(rows)) found.push_back(*job);
    return found;
  }
  std::optional<Job> find(const std::string& id) const {
    return next_job(db_.query("SELECT * FROM jobs WHERE id = ?", id));
  }

  // ---- Transactions ----

  void begin() override { db_.begin(); }
  void commit(const raft::ApplyProgress& progress) override {
    if (progress.replaces) db_.run("DELETE FROM progress");
    for (const raft::SharedBytes& record : progress.records)
      db_.run("INSERT INTO progress (record) VALUES (?)", record.text());
    db_.run("COMMIT");
  }
  std::vector<raft::SharedBytes> load_progress() override {
    std::vector<raft::SharedBytes> records;
    for (auto rows = db_.query("SELECT record FROM progress ORDER BY number"); rows.next();)
      records.emplace_back(rows.bytes(0));
    return records;
  }

  // ---- Snapshots: the two fields of the struct in jobs.cc ----

  void save(raft::SavedFields& fields) override {
    const std::shared_ptr<Sqlite> view = db_.view();
    const auto jobs = std::make_shared<Sqlite::Rows>(view->query("SELECT * FROM jobs ORDER BY id"));
    fields.table<std::string, Job>([view] { return view->run("SELECT count(*) FROM jobs"); },
                                   [jobs] {
                                     const Job job = next_job(*jobs).value();
                                     return std::pair(job.id, job);
                                   });
    const auto ready =
        std::make_shared<Sqlite::Rows>(view->query("SELECT id FROM ready ORDER BY place"));
    fields.list<std::string>([view] { return view->run("SELECT count(*) FROM ready"); },
                             [ready] {
                               ready->next();
                               return std::string(ready->bytes(0));
                             });
  }
  void restore(raft::RestoredFields& fields) override {
    db_.run("DELETE FROM jobs");
    db_.run("DELETE FROM ready");
    fields.table<std::string, Job>([this](const std::string&, const Job& job) { store(job); });
    fields.list<std::string>([this](const std::string& id) { enqueue(id); });
  }

 private:
  static std::optional<Job> next_job(auto&& rows) {
    if (!rows.next()) return std::nullopt;
    const auto text = [&rows](int column) { return std::string(rows.bytes(column)); };
    const auto token = static_cast<std::uint64_t>(rows.number(5));
    return Job{text(0), text(1), text(2), text(3), text(4), token};
  }
  static std::map<std::string, Job> all_jobs(const std::shared_ptr<Sqlite>& view) {
    std::map<std::string, Job> jobs;
    auto rows = view->query("SELECT * FROM jobs");
    while (const std::optional<Job> job = next_job(rows)) jobs[job->id] = *job;
    return jobs;
  }
  Job held(const std::string& id, std::uint64_t token) const {
    const std::optional<Job> job = find(id);
    if (job && job->state == "leased" && job->token == token) return *job;
    throw raft::Refused("lease_lost", "this token does not hold the job");
  }
  Job change(Job job, const char* state, raft::Step& step) {
    job.state = state;
    store(job);
    step.publish(job.id, job);
    return job;
  }
  void store(const Job& job) {
    db_.run("REPLACE INTO jobs VALUES (?, ?, ?, ?, ?, ?)", job.id, job.payload, job.state,
            job.worker, job.result, static_cast<std::int64_t>(job.token));
  }
  void enqueue(const std::string& id) { db_.run("INSERT INTO ready (id) VALUES (?)", id); }

  mutable Sqlite db_;
};

int main(int argc, char** argv) {
  raft::Service<Queue> jobs("jobs");
  jobs.command<Submit>("submit");
  jobs.command<Take>("take");
  jobs.command<Renew>("renew");
  jobs.command<Finish>("finish");
  jobs.timer<Expire>("expire");
  jobs.query<List>("list");
  jobs.query<Page>("page");
  jobs.events<Job>();
  jobs.configure_log([](raft::DiskLogOptions& log) { log.quick_start = true; });

  jobs.random_request([](const Queue& queue, Random& random) -> raft::ServiceRequest {
    const std::string id = std::to_string(random.below(20));
    const std::uint64_t token = queue.find(id).value_or(Job()).token;
    switch (random.below(6)) {
      case 0: return Submit{id, "payload"};
      case 1: return Take{"worker" + id};
      case 2: return Renew{id, token};
      case 3: return Finish{id, "result", token - random.below(2)};
      case 4: return Page{id};
      default: return List{};
    }
  });
  return jobs.main(argc, argv);
}
