#include <coracle/raft/service/sim/model.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace coracle::service_detail {
namespace {

// Changes each part of a date.
constexpr Duration kLater = std::chrono::hours(24 * 400) + std::chrono::milliseconds(3'661'001);

// Applies the log to one state machine. Each command also goes to a twin that has just been
// restored from the model's snapshot.
class Model {
 public:
  Model(const Definition& service, const Run& run)
      : service_(service), run_(run), effects_(service) {
    for (const Operation& each : run.operations) {
      if (each.method->kind == Method::Kind::query && each.reply)
        reads_.emplace(each.positions.empty() ? each.seen_before : each.positions.front(), &each);
    }
  }

  Task<> replay() {
    co_await sleep_for(kLater);  // than any server
    model_.emplace(co_await Replica::open(service_));
    twin_.emplace(co_await Replica::open(service_));
    initial_ = co_await model_->save(1);
    co_await check_reads();
    for (const Logged& command : run_.log) {
      co_await apply(command);
      co_await compare_twin(command);
      co_await compare_servers(command);
      co_await renew_twin(command);
      co_await check_reads();
    }
    check_has_images();
  }

 private:
  // Without images, no states have been compared.
  void check_has_images() const {
    if (done_.empty() || model_->image_failure().empty()) return;
    if (std::ranges::none_of(done_, [](const Done& done) { return done.state.has_value(); }))
      throw Mistake("image() always throws " + model_->image_failure());
  }

  Task<> apply(const Logged& command) {
    const bool has_image = !done_.empty() && done_.back().state;
    std::unique_ptr<raft::StateImage> before;
    if (has_image) before = co_await model_->image();
    Done done = co_await model_->apply_one(command);
    done_.push_back(std::move(done));
    effects_.applied(command.as_command(done_.back().effects));
    if (has_image) {
      const SavedState& expected = *done_[done_.size() - 2].state;
      const std::optional<SavedState> late =
          co_await Replica::write(std::move(before), expected.behaviour);
      if (late && late != expected)
        fail("an image has changed after it was taken, by " + name_of(command),
             "\n  image() must copy the state, or share it with copy on write.");
    }
    try {
      if (const Method* method = service_.find(command.method))
        static_cast<void>(reply_for(*method, done_.back().result));
    } catch (const raft::Refused& refused) {
      if (refused.code() == kThrew)
        fail(name_of(command) + " has thrown " + quote(refused.message()));
      if (service_.state != nullptr) check_refusal(command, refused);
    }
  }

  void check_refusal(const Logged& command, const raft::Refused& refused) const {
    if (command.timer)
      fail(name_of(command) + " was " + text_of(refused),
           "\n  Nobody hears that. If a timer has nothing to do, return.");
    const std::string changes = changes_by(command);
    if (changes.empty()) return;
    fail(name_of(command) + " was refused, but has changed something",
         changes +
             "\n  Check first. A command that must record its failure returns a reply that says "
             "so.");
  }

  // The twin is still in the state before the command, which invariants need. If it differs from
  // the model, that is the cause of whatever they say.
  Task<> compare_twin(const Logged& command) {
    const std::string broken = broken_invariant(command);
    const Done other = co_await twin_->apply_one(command);
    if (!done_.back().agrees_with(other)) {
      co_await blame_snapshot(
          name_of(command) + " does something else after a restore",
          contrast(service_, command, done_.back(), other, "without a restore, and with one"));
    }
    if (!broken.empty())
      fail("the invariant " + broken + " is broken by " + name_of(command), changes_by(command));
  }

  [[nodiscard]] const std::optional<SavedState>& state_before() const {
    return done_.size() > 1 ? done_[done_.size() - 2].state : initial_;
  }

  [[nodiscard]] std::string changes_by(const Logged& command) const {
    return contrast(service_, command, {.result = done_.back().result, .state = state_before()},
                    done_.back(), "before, and after");
  }

  [[nodiscard]] std::string broken_invariant(const Logged& command) const {
    for (const Invariant& each : service_.invariants) {
      const CrashReport::Activity activity("the invariant " + quote(each.rule), command.at.index);
      try {
        if (!each.holds(twin_->machine(), model_->machine(), effects_)) return quote(each.rule);
      } catch (const std::exception& thrown) {
        return quote(each.rule) + ", which has thrown " + quote(thrown.what()) + ",";
      }
    }
    return {};
  }

  Task<> compare_servers(const Logged& command) {
    const auto dissent = run_.dissent.find(done_.size() - 1);
    const bool first_agrees = done_.back().agrees_with(command.done);
    if (first_agrees && dissent == run_.dissent.end()) co_return;
    co_await check_determinism();
    std::string details =
        contrast(service_, command, done_.back(), first_agrees ? dissent->second : command.done);
    details += kAdviceOnDeterminism;
    if (!service_.has_struct())
      details +=
          "\n  Nor on how commands are batched, or on what the state was before restore(). Equal "
          "states must have equal snapshots.";
    if (service_.simulates_on_start)
      details += "\n  Routes and tasks must change the state only by commands.";
    fail("apply() is not deterministic: replicas differ after " + name_of(command), details);
  }

  Task<> renew_twin(const Logged& command) {
    if (!done_.back().state) co_return;
    twin_.emplace(co_await Replica::open(service_));
    co_await check_restore(*twin_, command, "a snapshot does not restore the same state");
    if (service_.has_struct()) co_return;
    if (!used_) used_.emplace(co_await Replica::open(service_));
    co_await check_restore(*used_, command, "restore() does not replace the whole state");
  }

  Task<> check_restore(Replica& replica, const Logged& command, std::string mistake) {
    co_await replica.restore(*done_.back().state);
    Done restored = done_.back();
    restored.state = co_await replica.save(command.behaviour);
    if (!restored.state || restored.state == done_.back().state) co_return;
    fail(mistake + " after " + name_of(command),
         contrast(service_, command, done_.back(), restored, "saved, and restored"));
  }

  // A query without a position may have read any state while its client waited.
  Task<> check_reads() {
    while (!reads_.empty() && reads_.begin()->first == done_.size()) {
      const Operation& read = *reads_.begin()->second;
      reads_.erase(reads_.begin());
      const std::string own = co_await model_->answer(*read.method, read.request, read.caller);
      const std::string restored = co_await twin_->answer(*read.method, read.request, read.caller);
      const bool is_right = is_same_reply(own, *read.reply);
      if (own == restored && is_right) continue;
      if (own == restored && read.positions.empty() && done_.size() < read.seen_after) {
        reads_.emplace(done_.size() + 1, &read);
        continue;
      }
      const std::string query =
          "the query " + name_of(*read.method, read.request) +
          (done_.empty() ? "" : " after " + name_of(run_.log[done_.size() - 1]));
      const std::string again = co_await model_->answer(*read.method, read.request, read.caller);
      if (own != restored && own == again)
        co_await blame_snapshot(
            query + " has another reply after a restore",
            contrast("the reply (without a restore, and with one)", own, restored) +
                "\n  Or it iterates over an unordered container.");
      fail(query + " is not deterministic",
           contrast("the reply", own, is_right ? again : *read.reply).append(kAdviceOnDeterminism));
    }
  }

  Task<> blame_snapshot(std::string what, std::string details) {
    co_await check_determinism();
    fail("snapshots lack a part of the state: " + what, details);
  }

  // Replays the commands so far, at other times. A random order may be the same a few times.
  Task<> check_determinism() {
    constexpr int kReplays = 16;
    std::optional<Done> other;
    for (int replay = 0; replay < kReplays; ++replay) {
      co_await sleep_for(kLater);
      Replica replica = co_await Replica::open(service_);
      for (std::size_t at = 0; at < done_.size(); ++at) {
        Done done = co_await replica.apply_one(run_.log[at]);
        if (done.agrees_with(done_[at])) continue;
        other = std::move(done);
        done_.resize(at + 1);
      }
    }
    if (!other) co_return;
    const Logged& command = run_.log[done_.size() - 1];
    fail("apply() is not deterministic: replicas differ after " + name_of(command),
         contrast(service_, command, done_.back(), *other).append(kAdviceOnDeterminism));
  }

  [[noreturn]] void fail(const std::string& what, const std::string& details = {}) const {
    throw Mistake(what + details + latest_of(service_, std::span(run_.log).first(done_.size())));
  }

  const Definition& service_;
  const Run& run_;
  raft::TimersAndEvents effects_;
  std::multimap<std::size_t, const Operation*> reads_;  // by position
  std::optional<Replica> model_;
  std::optional<Replica> twin_;
  std::optional<Replica> used_;  // is restored again and again
  std::optional<SavedState> initial_;
  std::vector<Done> done_;  // by the model
};

// Returns    what is wrong with the place of an operation in the log; empty if nothing is.
std::string misplacement(const Definition& service, const Run& run, const Operation& operation) {
  const std::size_t times = operation.positions.size();
  if (times > 1) return fmt::format("was applied {} times", times);
  if (times == 0 && (!operation.reply || operation.method->kind == Method::Kind::query)) return "";
  if (times == 0)
    return operation.key.empty()
               ? "was acknowledged, and is lost"
               : "was acknowledged, but no command in the log has its idempotency key";
  if (operation.has_failed) return "has failed, and was applied nevertheless";
  const std::size_t position = operation.positions.front();
  if (operation.method->kind == Method::Kind::query)
    return position < operation.seen_before ? "has read a stale state" : "";
  if (position <= operation.seen_before) return "was applied before it was sent";
  const std::string reply = reply_at(service, run, position, *operation.method);
  return is_same_reply(operation.reply.value_or(reply), reply)
             ? ""
             : "got another reply than it has in the log" +
                   contrast("the reply", reply, *operation.reply);
}

// Returns    the command of the first timer that is due before `end`.
std::optional<Logged> next_timer(const Definition& service, Logged next,
                                 const raft::TimersAndEvents& effects, Duration end) {
  const auto first = std::ranges::min_element(effects.timers(), {},
                                              [](const auto& each) { return each.second.due; });
  if (first == effects.timers().end() || first->second.due >= end) return std::nullopt;
  const Duration wait = std::max(first->second.due - next.steady_time, Duration());
  ++next.at.index;
  ++next.fencing_token;
  next.log_time += wait.count();
  next.steady_time += wait;
  next.data = first->second.command;
  name_timer(service, first->first, next);
  return next;
}

}  // namespace

std::string reply_at(const Definition& service, const Run& run, std::size_t position,
                     const Method& method) {
  return text_of_result(service, {.method = method.name}, run.log[position - 1].done.result);
}

Task<> judge(const Definition& service, const Run& run) {
  Model model(service, run);
  co_await model.replay();
  for (const Operation& operation : run.operations) {
    const std::string wrong = misplacement(service, run, operation);
    if (!wrong.empty())
      throw Mistake("not linearizable: " + name_of(*operation.method, operation.request) + " " +
                    wrong);
  }
}

Task<> play_on(const Definition& service, std::vector<Logged>& log,
               std::optional<Logged>& unfinished) {
  constexpr int kFiredMax = 50;  // some are periodic
  raft::TimersAndEvents effects(service);
  for (Logged& command : log) effects.applied(command.as_command(command.done.effects));
  if (effects.timers().empty() && !unfinished) co_return;
  Replica replica = co_await Replica::open(service);
  co_await replica.replay(log);
  const Duration end = effects.steady_time() + std::chrono::years(20);
  for (int fired = 0; fired < kFiredMax; ++fired) {
    if (!unfinished) unfinished = next_timer(service, log.back(), effects, end);
    if (!unfinished) break;
    keep_for_crash(service, log, *unfinished, Progress::begun);
    try {
      unfinished->done = co_await replica.apply_one(*unfinished);
    } catch (const Mistake& mistake) {
      throw Mistake(mistake.what() + latest_of(service, log));
    }
    Logged& done = log.emplace_back(*std::exchange(unfinished, std::nullopt));
    effects.applied(done.as_command(done.done.effects));
    keep_for_crash(service, log, done, Progress::done);
  }
}

}  // namespace coracle::service_detail
