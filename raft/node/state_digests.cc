#include <coracle/raft/node/state_digests.h>

#include <xxhash.h>

#include <algorithm>

#include <coracle/raft/disk/snapshot_file.h>
#include <coracle/raft/machine/free_image.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft {
namespace {

// Sums the hashes of records. Like the file of a snapshot, it takes a quarter of the time.
class DigestSink final : public SnapshotSink {
 public:
  Task<> write_block(std::span<const std::byte> block, bool is_last) override {
    constexpr Duration kPauseMax = std::chrono::milliseconds(100);
    while (!block.empty()) {
      const std::span<const std::byte> record = take_record(block);
      sum += XXH3_64bits(record.data(), record.size());
    }
    if (!is_last) co_await sleep_for(std::min(3 * (now() - resumed_), kPauseMax));
    resumed_ = now();
  }

  std::uint64_t sum = 0;

 private:
  TimePoint resumed_ = now();
};

Task<std::uint64_t> digest_of(StateImage& image, std::uint64_t behaviour) {
  DigestSink sink;
  SnapshotWriter out(sink, behaviour);
  co_await image.write(out);
  co_await out.finish();
  co_return sink.sum;
}

Task<> free_images(std::optional<ComparedImages>& images) {
  std::optional<ComparedImages> own = std::exchange(images, std::nullopt);
  if (own) co_await free_image(own->state);
}

}  // namespace

StateDigests::Report StateDigests::follow(const Announcement& announced) {
  constexpr Duration kWantedFor = std::chrono::seconds(30);
  if (job_ != nullptr && job_->announced.id != announced.id) {
    job_.reset();
    changed_.notify_all();
  }
  if (announced.id == 0) return {};
  if (!node_.state.options().compares_state) return {.failure = "it has turned off compares_state"};
  if (job_ == nullptr) job_ = std::make_shared<Job>();
  job_->announced = announced;
  job_->wanted_until = deadline_after(now(), kWantedFor);
  const bool is_past = announced.index != 0 && node_.state.applied_index() >= announced.index;
  if (is_past && !job_->has_reached_entry && !job_->report.is_final())
    job_->report.failure = "it has passed the entry by a snapshot or a restart";
  changed_.notify_all();
  return job_->report;
}

Task<> StateDigests::take_images(SharedBytes entry_data) {
  const std::shared_ptr<Job> job = job_;
  const State& state = node_.state;
  if (job == nullptr || !job->report.is_ready || job->report.is_final()) co_return;
  if (entry_data != job->announced.entry_data()) co_return;
  if (state.applied_index() < state.log().beginning().index) co_return;
  job->has_reached_entry = true;
  job->behaviour = state.configurations().at(state.applied_index()).release.behaviour;
  try {
    const Watchdog::Call call(node_.watchdog, "image");
    ComparedImages images = co_await node_.applier.images_to_compare();
    if (images.state == nullptr) job->report.failure = "its state machine has no image()";
    if (!job->report.is_final()) job->images = std::exchange(images, {});
    co_await free_image(images.state);
  } catch (const std::exception& thrown) {
    job->report.failure = "image() has thrown " + quote(thrown.what());
  }
  changed_.notify_all();
}

Task<> StateDigests::run() {
  for (;;) {
    while (job_ == nullptr || job_->report.is_final()) co_await changed_.wait();
    const std::shared_ptr<Job> job = job_;
    const std::function<Task<>()> work = [&] {
      return with_cleanup(propose_forwarded(*job), free_images(job->images), Duration::max());
    };
    try {
      co_await when_any(snapshots_.hold_back(work), await_end_of(*job));
    } catch (const std::exception& thrown) {
      job->report.failure = "its image has thrown " + quote(thrown.what());
    }
    if (!job->report.is_final()) job->report.failure = "it has not heard the leader for long";
    co_await free_images(job->images);  // taken while it was being canceled
  }
}

Task<> StateDigests::propose_forwarded(Job& job) {
  job.report.is_ready = true;
  while (!job.images) co_await changed_.wait();
  const ComparedImages& images = *job.images;
  StateDigest digest;
  digest.sessions = co_await digest_of(*images.sessions, job.behaviour);
  digest.timers = co_await digest_of(*images.timers, job.behaviour);
  digest.keys = co_await digest_of(*images.keys, job.behaviour);
  digest.state = co_await digest_of(*images.state, job.behaviour);
  job.report.digest = digest;
}

Task<> StateDigests::await_end_of(const Job& job) {
  while (job_.get() == &job && now() < job.wanted_until && !job.report.is_final())
    co_await changed_.wait_until(job.wanted_until);
}

}  // namespace coracle::raft
