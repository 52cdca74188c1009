// Adding and removing servers, and how the transport learns where they are. (Dissertation §4)
#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <string>
#include <utility>

#include <coracle/raft/node/members.h>
#include <coracle/raft/proposal_errors.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/timeout.h>

namespace coracle::raft {
namespace {

// How long a new server may take to answer. It may be far away, so this doubles with each attempt
// that runs out of time.
constexpr Duration kMeetTimeout = std::chrono::milliseconds(800);
constexpr int kDoublingsMax = 3;
// A new server that is silent for so long is given up, and any member may be replaced.
constexpr Duration kAbandonedAfter = std::chrono::seconds(5);

constexpr std::string_view kAdd = "add a server";
constexpr std::string_view kRemove = "remove a server";
constexpr std::string_view kPromote = "promote a learner";
constexpr std::string_view kReplace = "replace a server";

bool is_hopeless(const std::optional<Unreachable>& trouble) {
  return trouble && trouble->has_no_address;
}

Error still_answers(ServerId id, const std::string& address) {
  return {
      EAGAIN, kReplace,
      fmt::format("(the old server {} must be silent for {} s before the one at {} replaces it)",
                  id, kAbandonedAfter / std::chrono::seconds(1), address)};
}

Error would_bootstrap_alone(ServerId self) {
  return {EINVAL, kAdd,
          fmt::format("(the --members of server {0} names only itself, so with an empty directory "
                      "it would bootstrap a second cluster: first restart server {0} with all "
                      "future members in --members)",
                      self)};
}

// A member that still joins gives up its id once it has been silent for long enough.
Error id_is_taken(const Member& member, const std::string& address) {
  return {member.joins ? EAGAIN : EINVAL, kAdd,
          fmt::format("(server {} is a member, at {}, but the one at {} is new: choose another id, "
                      "or replace the member)",
                      member.id, member.address, address)};
}

}  // namespace

// ---- Changes ----

Task<> MemberChanges::add(ServerId id, std::string address) {
  return admit(id, std::move(address), As::voter);
}

Task<> MemberChanges::admit(ServerId id, std::string address, As role) {
  if (id == kNobody || address.empty() || address.size() > kAddressBytesMax) {
    throw Error(EINVAL, kAdd,
                "(it needs an id above 0, and an address of at most " +
                    std::to_string(kAddressBytesMax) + " bytes)");
  }
  if (state_.members().find(id) != nullptr) {
    co_await confirm_members(kAdd);
  } else if (state_.handshake().bootstraps_alone(state_.options())) {
    node_.demand_leadership(kAdd);
    throw would_bootstrap_alone(state_.identity().self);
  }
  try {
    co_await begin_to_add(id, address, role);
  } catch (const Error&) {
    if (!adding_.locked()) look_for({});  // else another call is meeting its own new server
    throw;
  }
  co_await await_caught_up(id, std::move(address), role == As::voter ? 0 : state_.commit_index());
}

Task<> MemberChanges::replace(ServerId id, std::string address) {
  co_await confirm_members(kReplace);
  node_.demand_leadership(kReplace);  // only a leader can tell that a member is silent
  if (address.empty()) address = member_for(kReplace, id).address;
  // A caller repeats at once, and each attempt costs a connection.
  const TimePoint deadline = deadline_after(now(), kMeetTimeout);
  while (!is_silent(id) && now() < deadline) co_await node_.changed.wait_until(deadline);
  co_await admit(id, std::move(address), As::replacement);
}

// The learner then joins like a new server, so a later leader completes the promotion. (M4)
Task<> MemberChanges::promote(ServerId id) {
  co_await confirm_members(kPromote);
  for (;;) {
    node_.demand_leadership(kPromote);
    Member member = member_for(kPromote, id);
    if (!member.is_read_replica()) co_return co_await await_caught_up(id, member.address, 0);
    if (!state_.liveness().seems_alive(id, state_.liveness().quorum_timeout(), now()))
      throw Error(EAGAIN, kPromote, "(server " + std::to_string(id) + " does not answer)");
    if (state_.may_change_members()) {
      member.joins = true;
      change_members(state_.members().with(std::move(member)));
    } else {
      co_await node_.changed.wait();
    }
  }
}

Task<> MemberChanges::await_caught_up(ServerId id, std::string address, LogIndex goal) {
  const Watchdog::Wait wait(node_.watchdog, "a new server to catch up", std::chrono::minutes(5));
  for (;;) {
    node_.demand_leadership(kAdd);
    const Member* const member = state_.members().find(id);
    const std::string server = "(server " + std::to_string(id) + " at " + address;
    if (member == nullptr || member->address != address) {
      throw Error(EINVAL, kAdd, server + " was removed again, or got another address)");
    }
    const bool lags = member->joins || (!member->votes && state_.progress(id).matched() < goal);
    if (!lags && state_.members_are_committed()) co_return;
    if (lags && is_silent(id)) {
      throw Error(EAGAIN, kAdd,
                  server + " no longer answers: start it again, or a new one in its place)");
    }
    co_await node_.changed.wait_until(deadline_after(now(), kAbandonedAfter));
  }
}

// To say that there is nothing to change is a read: a leader that was deposed without noticing
// would answer from old members. (M5, R1)
Task<> MemberChanges::confirm_members(std::string_view operation) {
  node_.demand_leadership(operation);
  co_await reads_.read_barrier();
}

bool MemberChanges::is_abandoned(const Member& member) const {
  return member.joins && is_silent(member.id);
}

bool MemberChanges::is_silent(ServerId member) const {
  const Duration timeout = std::max(kAbandonedAfter, state_.liveness().quorum_timeout());
  return state_.role() == Role::leader && state_.is_peer(member) &&
         !state_.liveness().seems_alive(member, timeout, now());
}

const Member& MemberChanges::member_for(std::string_view operation, ServerId id) const {
  const Member* const member = state_.members().find(id);
  if (member != nullptr) return *member;
  throw Error(EINVAL, operation, "(server " + std::to_string(id) + " is not a member)");
}

// Returns whether the id is free for a new server. If not, only the member's address may change.
bool MemberChanges::needs_newcomer(ServerId id, As role) const {
  if (role == As::replacement) return is_silent(member_for(kReplace, id).id);
  const Member* const member = state_.members().find(id);
  if (member == nullptr || is_abandoned(*member)) return true;
  if (role == As::learner && !member->is_read_replica()) {
    throw Error(EINVAL, kAdd,
                "(server " + std::to_string(id) +
                    " is a voter, or becomes one: remove it, and add it with a new directory)");
  }
  return false;
}

// Returns once the configuration names the server. It is a learner then, and holds up nothing: so
// others can be added meanwhile, or a new one in its place if it dies.
Task<> MemberChanges::begin_to_add(ServerId id, const std::string& address, As role) {
  const TimePoint deadline = deadline_after(now(), kMeetTimeout * (1 << meetings_in_vain_));
  const Mutex::Guard turn = co_await with_deadline(deadline, adding_.lock());
  look_for({});  // an earlier call was canceled
  std::optional<Unreachable> trouble;
  bool was_tried = id == state_.identity().self;
  for (;;) {
    const std::vector<ServerId> connected = co_await connected_peers();
    node_.demand_leadership(kAdd);
    const Member* const member = state_.members().find(id);
    const bool is_new = needs_newcomer(id, role);
    if (!is_new && has_met_another(id))
      throw role == As::replacement ? still_answers(id, address) : id_is_taken(*member, address);
    // A request to replace is done if the member itself answers there: it has been repeated.
    const bool is_there = role != As::replacement || (was_tried && !trouble);
    if (!is_new && member->address == address && is_there) {
      meetings_in_vain_ = 0;
      co_return look_for({});
    }
    if (!state_.may_change_members()) {
      co_await node_.changed.wait();
    } else if (!was_tried) {
      was_tried = true;
      is_new ? look_for({{id, address}}) : state_.handshake().look_for(id);
      trouble = co_await node_.transport.try_address(id, address, deadline);
      const bool is_late = now() >= deadline;
      meetings_in_vain_ = is_late ? std::min(meetings_in_vain_ + 1, kDoublingsMax) : 0;
    } else if (!is_new) {
      if (role == As::replacement) throw still_answers(id, address);
      move(*member, address, trouble);
    } else if (has_met_another(id)) {
      if (member == nullptr || !member->votes || can_do_without(id, connected)) {
        add_newcomer(id, address, role);
        trouble.reset();
      } else {
        co_await node_.changed.wait();
      }
    } else {
      const bool has_time = now() < deadline && !is_hopeless(trouble);
      if (!has_time) throw no_answer(id, address, trouble);
      co_await node_.changed.wait_until(deadline);
    }
  }
}

void MemberChanges::look_for(Addresses newcomer) {
  state_.handshake().look_for(newcomer.empty() ? kNobody : newcomer.begin()->first);
  newcomer_ = std::move(newcomer);
  update_peers();
}

bool MemberChanges::has_met_another(ServerId newcomer) const {
  const std::uint64_t directory = state_.handshake().directory_of(newcomer);
  const Member* const abandoned = state_.members().find(newcomer);
  return directory != 0 && (abandoned == nullptr || abandoned->directory != directory);
}

Error MemberChanges::no_answer(ServerId id, const std::string& address,
                               const std::optional<Unreachable>& trouble) const {
  const std::string server = std::to_string(id);
  std::string why = "(no new server " + server + " answers at " + address +
                    ": start it there with --join and a new data directory";
  if (trouble) why += "; server " + std::to_string(state_.identity().self) + ": " + trouble->why;
  return {is_hopeless(trouble) ? EINVAL : EAGAIN, kAdd, why + ")"};
}

// A member that works must stay within reach. If it is silent, it may be moving right now.
void MemberChanges::move(Member member, const std::string& address,
                         const std::optional<Unreachable>& trouble) {
  const bool works =
      state_.liveness().seems_alive(member.id, state_.liveness().quorum_timeout(), now());
  if (trouble && works) {
    throw Error(EINVAL, kAdd,
                "(server " + std::to_string(state_.identity().self) + " cannot reach server " +
                    std::to_string(member.id) + " at " + address + ", so its address remains " +
                    member.address + ": " + trouble->why + ")");
  }
  member.address = address;
  change_members(state_.members().with(std::move(member)));
}

// One entry also removes the member that is replaced, so no interruption loses its role. (M15)
void MemberChanges::add_newcomer(ServerId id, const std::string& address, As role) {
  const Member* const replaced = state_.members().find(id);
  const Handshake& handshake = state_.handshake();
  const std::string refusal = why_cannot_join(
      handshake.newcomer().binary, state_.members().release,
      handshake.version().state_machine_of(state_.members()), state_.members().state_machine_kind);
  if (!refusal.empty()) {
    throw Error(EINVAL, kAdd,
                "(server " + std::to_string(id) + " at " + address + " " + refusal + ")");
  }
  if (replaced == nullptr && state_.members().members.size() == kMembersMax) {
    throw Error(EINVAL, kAdd,
                "(a cluster has at most " + std::to_string(kMembersMax) + " members)");
  }
  Member next{.id = id,
              .directory = state_.handshake().directory_of(id),
              .address = address,
              .votes = false,
              .joins = role == As::replacement ? !replaced->is_read_replica() : role == As::voter};
  newcomer_.clear();
  state_.handshake().look_for(kNobody);  // the next server with this id has another directory
  change_members(state_.members().with(std::move(next)));
}

Task<> MemberChanges::remove(ServerId id, std::uint64_t directory) {
  const auto is_there = [&] {
    const Member* const member = state_.members().find(id);
    return member != nullptr && (directory == 0 || member->directory == directory);
  };
  if (!is_there()) co_await confirm_members(kRemove);
  for (;;) {
    const std::vector<ServerId> connected = co_await connected_peers();
    node_.demand_leadership(kRemove);
    const bool is_member = is_there();
    if (!is_member && state_.members_are_committed()) co_return;
    const bool is_self = is_member && id == state_.identity().self;
    if (is_self && state_.configuration().voters().size() == 1) {
      throw Error(EINVAL, kRemove, "(the last voter cannot be removed)");
    }
    if (is_self && can_do_without(id, connected)) {
      const ServerId successor = co_await transfer_.transfer(kNobody, TransferCause::removal);
      throw NotLeader(kRemove, successor);
    }
    if (is_member && !is_self && state_.may_change_members() && can_do_without(id, connected)) {
      change_members(state_.members().without(id));
    }
    co_await node_.changed.wait_until(deadline_after(now(), state_.options().timing.heartbeat));
  }
}

Task<std::vector<ServerId>> MemberChanges::connected_peers() {
  const std::vector<ServerId> peers = state_.peers();
  std::vector<ServerId> connected;
  for (const ServerId peer : peers) {
    const bool is_connected = co_await node_.transport.connected(peer, now());
    if (is_connected) connected.push_back(peer);
  }
  co_return connected;
}

// Refuses if too many of the others seem dead, and otherwise waits for proof. They must also be
// connected, because a process may just have ended. (M10)
bool MemberChanges::can_do_without(ServerId id, std::vector<ServerId> alive) const {
  const Configuration voters = state_.members().without(id).configuration();
  const Liveness& liveness = state_.liveness();
  if (!liveness.majority_seems_alive(voters, liveness.quorum_timeout(), now())) {
    throw Error(EAGAIN, kRemove,
                "(without it, no majority of voters would be up: " + print_ids(voters.voters()) +
                    "; start them first)");
  }
  std::erase_if(alive, [&](ServerId peer) {
    return !liveness.is_proven_alive(peer, now()) || state_.progress(peer).matched() == 0;
  });
  alive.push_back(state_.identity().self);
  return voters.has_majority(alive);
}

void MemberChanges::change_members(Membership next) {
  state_.change_members(std::move(next), now(), node_.wall_clocks.date(now()));
  node_.state_changed();
}

// ---- Addresses ----

// Also called when a change is committed: from then on, a removed server must introduce itself
// again, and so learns that it was removed. (M11)
void MemberChanges::update_peers() {
  const auto changes = state_.members_changed();
  const bool committed = state_.members_are_committed();
  const auto depends_on = std::tie(changes, committed, newcomer_);
  if (peers_known_ == depends_on) return;
  peers_known_ = depends_on;
  node_.transport.set_peers(addresses_of_peers());
}

PeerAddresses MemberChanges::own_addresses() const {
  const Member* const own = state_.members().find(state_.identity().self);
  if (own == nullptr) return {};
  std::vector<std::string> addresses = {own->address};
  const auto given = started_with_.find(own->id);
  if (given != started_with_.end() && given->second != own->address) {
    addresses.push_back(given->second);
  }
  return {{own->id, std::move(addresses)}};
}

// The addresses that this server was started with come first: the whole cluster may have moved.
PeerAddresses MemberChanges::addresses_of_peers() const {
  PeerAddresses peers;
  const auto add = [&](ServerId id, const std::string& address) {
    if (id == state_.identity().self) return;
    std::vector<std::string>& known = peers[id];
    const bool is_new = !address.empty() && std::ranges::count(known, address) == 0;
    if (is_new) known.push_back(address);
  };
  for (const auto& [id, address] : started_with_) {
    if (!state_.has_configuration() || state_.is_peer(id)) add(id, address);
  }
  for (const auto& [id, address] : state_.handshake().bootstrap_members()) add(id, address);
  for (const Member& member : state_.members().members) add(member.id, member.address);
  for (const auto& [id, address] : newcomer_) add(id, address);
  return peers;
}

}  // namespace coracle::raft
