// The functions of Client for operators, which only the leader can carry out. (M16)
#include <algorithm>
#include <optional>
#include <set>
#include <tuple>

#include <coracle/raft/client.h>
#include <coracle/raft/client/attempt_watch.h>
#include <coracle/raft/client_service.h>
#include <coracle/runtime/core/scope_guard.h>

namespace coracle::raft {

using runtime_detail::ScopeGuard;

namespace {

// A client first goes where a follower sends it. If it is sent to the same address again, it could
// not reach the leader there, and asks the follower to forward the call.
class LeaderCall : public client_detail::Call {
 public:
  [[nodiscard]] bool is_forwarded() const final { return is_forwarded_; }

 protected:
  template <class Result, class... Args>
  Task<Result> ask(net::RpcClient& server, std::string_view method, Args... args) {
    try {
      co_return co_await server.call_reserved<Result>(method, args...);
    } catch (const net::RpcError& refusal) {
      const net::RpcFault& fault = refusal.fault();
      if (fault.code != kNotLeader || fault.text.empty()) throw;
      if (sent_to_.insert(fault.text).second) throw;
    }
    const ScopeGuard at_end([this] { is_forwarded_ = false; });
    is_forwarded_ = true;
    reaches_leader();
    co_return co_await server.call_reserved<Result>(method, args..., true);
  }

  // The call is about to be sent to the leader, or to be forwarded there.
  virtual void reaches_leader() {}

 private:
  std::set<std::string> sent_to_;
  bool is_forwarded_ = false;
};

template <class... Args>
class MemberChangeCall final : public LeaderCall {
 public:
  explicit MemberChangeCall(std::string_view method, Args... args)
      : method_(method), args_(std::move(args)...) {}

  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    return std::apply([&](const Args&... args) { return ask<void>(server, method_, args...); },
                      args_);
  }

 private:
  const std::string_view method_;
  const std::tuple<Args...> args_;
};

// If a transfer to any other server takes long, the call is repeated, and the next leader must not
// hand over, too.
class TransferCall final : public LeaderCall {
 public:
  explicit TransferCall(ServerId to) : to_(to) {}

  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    if (to_ == kNobody) seen_ = co_await ask_who_leads(server, std::nullopt);
    if (seen_ && asked_ && seen_->term > asked_->term && seen_->leader != asked_->leader) {
      if (seen_->leader == kNobody) throw net::RpcError(kNotLeader, "");
      leader = seen_->leader;
      co_return;
    }
    if (seen_ && seen_->leader == seen_->server) reaches_leader();
    leader = co_await ask<ServerId>(server, "transfer_leadership", to_);
  }

  ServerId leader = kNobody;

 private:
  void reaches_leader() override { asked_ = seen_; }

  const ServerId to_;
  std::optional<LeaderInfo> seen_;
  std::optional<LeaderInfo> asked_;  // names the leader that is to be replaced
};

// The leader answers before the client's deadline, with what it has by then. A leader that falls
// silent may be held up by its image, so that call is not repeated.
class VerifyCall final : public LeaderCall {
 public:
  explicit VerifyCall(Duration timeout)
      : deadline_(deadline_after(now(), std::min<Duration>(timeout, std::chrono::hours(24)))) {}

  Task<> send(net::RpcClient& server, const SessionCommand& /*once*/) override {
    if (has_begun_) throw net::RpcError(kBadCommand, "the leader has stopped answering meanwhile");
    try {
      const LeaderInfo info = co_await ask_who_leads(server, std::nullopt);
      if (info.leader == info.server) reaches_leader();
      found = co_await ask<StateVerification>(server, "verify", (deadline_ - now()) / 10 * 9);
    } catch (const net::RpcError& refusal) {
      has_begun_ = refusal.fault().code == kOutcomeUnknown;
      throw;
    }
  }

  StateVerification found;

 private:
  void reaches_leader() override { has_begun_ = true; }

  const TimePoint deadline_;
  bool has_begun_ = false;
};

}  // namespace

Task<ServerId> Client::transfer_leadership(ServerId to) {
  TransferCall call(to);
  co_await carry_out(call, "transfer leadership", /*writes=*/false);
  co_return call.leader;
}

Task<StateVerification> Client::verify() {
  VerifyCall call(operation_timeout());
  co_await carry_out(call, "verify", /*writes=*/false);
  co_return std::move(call.found);
}

template <class... Args>
Task<> Client::change_members(std::string_view verb, std::string_view method, ServerId id,
                              Args... args) {
  MemberChangeCall<ServerId, Args...> call(method, id, std::move(args)...);
  co_await carry_out(call, std::string(verb) + " server " + std::to_string(id), /*writes=*/false);
}

Task<> Client::add_server(ServerId id, std::string address) {
  return change_members("add", "add_server", id, std::move(address));
}

Task<> Client::add_learner(ServerId id, std::string address) {
  return change_members("add", "add_learner", id, std::move(address));
}

Task<> Client::promote_learner(ServerId id) {
  return change_members("promote", "promote_learner", id);
}

Task<> Client::replace_server(ServerId id, std::string address) {
  return change_members("replace", "replace_server", id, std::move(address));
}

Task<> Client::remove_server(ServerId id, std::uint64_t directory) {
  if (directory == 0) return change_members("remove", "remove_server", id);
  return change_members("remove", "remove_directory", id, directory);
}

}  // namespace coracle::raft
