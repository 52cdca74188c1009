#include <coracle/raft/service/sim/model.h>

#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include <coracle/raft/service/sim/crash_report.h>
#include <coracle/raft/service/sim/report.h>
#include <coracle/raft/service/typed/loss_watch.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

// Changes each part of a date.
constexpr Duration kLater = std::chrono::hours(24 * 400) + std::chrono::milliseconds(3'661'001);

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
                                 const TimersAndEvents& effects, Duration end) {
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

// Applies the log to one state machine. Each command also goes to a twin that has just been
// restored from the model's snapshot.
class Judge::Model {
 public:
  static Task<> judge(Judge& judge) {
    Model model(judge);
    co_await sleep_for(kLater);  // than any server
    try {
      co_await model.follow_log();
    } catch (const Mistake& mistake) {
      judge.early_mistake_ = mistake.what();
    }
    while (!judge.run_has_ended_) co_await model.wait_for_run();
    co_await model.review();
    if (!judge.early_mistake_.empty()) throw Mistake(judge.early_mistake_);
    for (const Operation& operation : judge.run_.operations) {
      const std::string wrong = misplacement(judge.service_, judge.run_, operation);
      if (!wrong.empty())
        throw Mistake("not linearizable: " + name_of(*operation.method, operation.request) + " " +
                      wrong);
    }
  }

 private:
  explicit Model(Judge& judge)
      : judge_(judge), service_(judge.service_), run_(judge.run_), effects_(service_) {}

  // The host of the model stands still while the run goes on.
  Task<> wait_for_run() {
    judge_.model_waits_ = true;
    co_await sleep_for(std::chrono::milliseconds(1));
  }

  Task<> follow_log() {
    model_.emplace(co_await Replica::open(service_));
    twin_.emplace(co_await Replica::open(service_));
    initial_ = co_await model_->save(1);
    for (sound_ = 0;; ++*sound_) {
      while (sound_ == run_.log.size() && !judge_.run_has_ended_) co_await wait_for_run();
      if (sound_ == run_.log.size()) break;
      const Logged& command = run_.log[*sound_];
      co_await apply(command);
      co_await compare_twin(command);
      co_await renew_twin(command);
    }
    check_has_images();
  }

  // Goes through the commands without a mistake once more, for what servers and clients have seen.
  Task<> review() {
    if (!sound_) co_return;
    for (const Operation& each : run_.operations) {
      if (each.method->kind == Method::Kind::query && each.reply)
        reads_.emplace(each.positions.empty() ? each.seen_before : each.positions.front(), &each);
    }
    std::vector<Done> all = std::exchange(done_, {});
    all.resize(std::min(all.size(), *sound_));
    model_.emplace(co_await Replica::open(service_));
    co_await check_reads();
    for (Done& done : all) {
      const Logged& command = run_.log[done_.size()];
      done_.push_back(std::move(done));
      co_await compare_servers(command);
      if (reads_.empty()) continue;
      co_await model_->replay(std::span(&command, 1));
      co_await check_reads();
    }
  }

  // Without images, no states have been compared.
  void check_has_images() const {
    if (done_.empty() || model_->image_failure().empty()) return;
    if (std::ranges::none_of(done_, [](const Done& done) { return done.state.has_value(); }))
      throw Mistake("image() always throws " + model_->image_failure());
  }

  Task<> apply(const Logged& command) {
    const bool has_image = !done_.empty() && done_.back().state;
    std::unique_ptr<StateImage> before;
    if (has_image) before = co_await model_->image();
    Done done;
    std::string lost;
    {
      const LossWatch watch;
      done = co_await model_->apply_one(command);
      if (service_.has_struct())
        watch_for_loss(Value(*service_.state, struct_in(model_->machine())));
      lost = watch.mistake(name_of(command));
    }
    done_.push_back(std::move(done));
    if (!lost.empty()) fail(lost);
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
    } catch (const Refused& refused) {
      if (refused.code() == kThrew)
        fail(name_of(command) + " has thrown " + quote(refused.message()));
      if (service_.state != nullptr) check_refusal(command, refused);
    }
  }

  void check_refusal(const Logged& command, const Refused& refused) const {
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
    const std::optional<Caller> caller = unrecorded_caller(command);
    Logged sent = command;
    if (caller) sent.data = with_caller(command.data, *caller);
    const Done other = co_await twin_->apply_one(sent);
    if (!done_.back().agrees_with(other)) {
      if (caller) co_await blame_caller(command, *caller, other);
      co_await blame_snapshot(
          name_of(command) + " does something else after a restore",
          contrast(service_, command, done_.back(), other, "without a restore, and with one"));
    }
    if (broken.empty()) co_return;
    fail("the invariant " + broken + " is broken by " + name_of(command),
         changes_by(command) +
             "\n  `simulate --history FILE` writes the whole state before and after this entry.");
  }

  // If the log has no callers, they must make no difference. So the twin is told of one.
  [[nodiscard]] std::optional<Caller> unrecorded_caller(const Logged& command) const {
    const Method* const method = service_.find(command.method);
    if (service_.records_callers || service_.state == nullptr || command.timer ||
        method == nullptr || method->kind != Method::Kind::command)
      return std::nullopt;
    if (method->is_internal) return Caller::service();
    if (run_.operations.empty()) return Caller::anonymous();
    return run_.operations[Random(command.at.index).below(run_.operations.size())].caller;
  }

  // Returns if the twin differs from the model also without a caller.
  Task<> blame_caller(const Logged& command, Caller caller, const Done& other) {
    Replica restored = co_await Replica::open(service_);
    if (state_before() && done_.size() > 1) co_await restored.restore(*state_before());
    const Done without = co_await restored.apply_one(command);
    if (!without.agrees_with(done_.back())) co_return;
    co_await check_determinism();
    fail(name_of(command) + " depends on step.caller, but the log does not record callers",
         contrast(service_, command, done_.back(), other,
                  "as it is, and for the caller " + quote(caller.to_string())) +
             "\n  Remove record_callers(false), with which all callers are equal.");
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
    if (twin_->migrations() != model_->migrations())
      fail("snapshots lack the member `migrations` after " + name_of(command),
           "\n  List it as a field; with a database, in save() and in restore().");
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
    if (reads_.empty() || reads_.begin()->first != done_.size()) co_return;
    const bool can_restore = !done_.empty() && done_.back().state;
    if (can_restore) {
      twin_.emplace(co_await Replica::open(service_));
      co_await twin_->restore(*done_.back().state);
    }
    Replica& twin = can_restore ? *twin_ : *model_;
    while (!reads_.empty() && reads_.begin()->first == done_.size()) {
      const Operation& read = *reads_.begin()->second;
      reads_.erase(reads_.begin());
      const std::string own = co_await answer_of_model(read);
      const std::string restored = co_await twin.answer(*read.method, read.request, read.caller);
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

  Task<std::string> answer_of_model(const Operation& read) {
    const LossWatch watch;
    std::string reply = co_await model_->answer(*read.method, read.request, read.caller);
    const std::string lost = watch.mistake("the reply to the query " + read.method->name);
    if (!lost.empty()) fail(lost);
    co_return reply;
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
    if (!done_.empty()) judge_.culprit_ = {done_.size(), state_before(), done_.back().state};
    throw Mistake(what + details + latest_of(service_, std::span(run_.log).first(done_.size())));
  }

  Judge& judge_;
  const Definition& service_;
  const Run& run_;
  TimersAndEvents effects_;
  std::multimap<std::size_t, const Operation*> reads_;  // by position
  std::optional<Replica> model_;
  std::optional<Replica> twin_;
  std::optional<Replica> used_;  // is restored again and again
  std::optional<SavedState> initial_;
  std::vector<Done> done_;            // by the model
  std::optional<std::size_t> sound_;  // how many commands have shown no mistake
};

Judge::Judge(const Definition& service, const Run& run)
    : service_(service), run_(run), host_([this] { return Model::judge(*this); }) {}

const std::string& Judge::follow() {
  if (early_mistake_.empty() && std::exchange(followed_, run_.log.size()) < run_.log.size())
    let_model_run();
  return verdict_ ? *verdict_ : early_mistake_;
}

const std::string& Judge::verdict() {
  run_has_ended_ = true;
  let_model_run();
  return verdict_.value();
}

void Judge::let_model_run() {
  if (verdict_) return;
  model_waits_ = false;
  std::string mistake = host_.run(model_waits_);
  if (!model_waits_) verdict_ = std::move(mistake);
}

std::string reply_at(const Definition& service, const Run& run, std::size_t position,
                     const Method& method) {
  return text_of_result(service, {.method = method.name}, run.log[position - 1].done.result);
}

Task<> play_on(const Definition& service, std::vector<Logged>& log,
               std::optional<Logged>& unfinished) {
  constexpr int kFiredMax = 50;  // some are periodic
  TimersAndEvents effects(service);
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

}  // namespace coracle::raft::service_detail
