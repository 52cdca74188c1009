#include <coracle/net/rpc/redialer.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <tuple>
#include <utility>

#include <coracle/net/resolve.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/sleep.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {
namespace {

using namespace std::chrono_literals;

// How long a lookup may take before the remembered addresses are tried beside it: at first less
// than an election timeout. Then longer, because a name server that is only slow may know a new
// address.
constexpr std::array<Duration, 3> kPatience = {20ms, 250ms, 2s};
constexpr Duration kTryAgainAfter = 250ms;
constexpr Duration kLookupIsFreshFor = 5s;

bool is_answer_of_a_name_server(const Error& error) {
  return error.code() == ResolveError::unknown_name || error.code() == ResolveError::no_address;
}

}  // namespace

Task<RpcClient> Redialer::connect(HostPort server, RpcClientOptions options) {
  Attempt attempt{.server = server, .deadline = deadline_after(now(), options.connect_timeout)};
  attempt.has_left = std::exchange(has_left_, false);
  const bool is_known = reached_ && reached_->name == server && server != reached_->address;
  TcpStream stream;
  if (is_known) {
    attempt.remembered = reached_->all;
    auto first = co_await when_any(look_up_and_dial(attempt), dial_if_lookup_hangs(attempt));
    auto& [looked_up, remembered] = first.results;
    lookups_overtaken_ = looked_up ? 0 : std::min(lookups_overtaken_ + 1, kPatience.size() - 1);
    stream = looked_up ? *std::move(looked_up) : *std::move(remembered);
  } else {
    stream = co_await look_up_and_dial(attempt);
  }
  if (options.encryption == nullptr) co_return RpcClient(std::move(stream), options);
  auto encrypted = co_await try_for(attempt.deadline - now(),
                                    options.encryption->connect(std::move(stream), server.host()));
  if (!encrypted) {
    throw TimedOut(
        "encrypt the connection to",
        server.to_string() +
            " (it hangs or is overloaded, or the network drops large packets: check the MTU)");
  }
  co_return RpcClient(*std::move(encrypted), options);
}

bool Redialer::try_to_leave(bool is_idle) {
  if (!reached_ || reached_->name == reached_->address) return false;
  has_left_ = (is_idle && now() - reached_->at > kLookupIsFreshFor) ||
              std::ranges::count(reached_->all, reached_->address.family(), &Address::family) > 1;
  return has_left_;
}

Task<TcpStream> Redialer::look_up_and_dial(Attempt& attempt) {
  const HostPort& server = attempt.server;
  std::optional<std::vector<Address>> found;
  try {
    found = co_await try_for(attempt.deadline - now(), resolve(server.host(), server.port()));
  } catch (const Error& error) {
    const bool is_final =
        name_ == Name::of_any_server && !attempt.has_left && is_answer_of_a_name_server(error);
    if (attempt.remembered.empty() || is_final) throw;
    found = attempt.remembered;
  }
  if (!found) throw TimedOut("resolve", server.host() + " (no name server answers)");
  attempt.is_resolved = true;
  co_return co_await dial(attempt, *std::move(found));
}

// Never fails: the lookup decides that.
Task<TcpStream> Redialer::dial_if_lookup_hangs(const Attempt& attempt) {
  const Duration patience = std::min(kPatience[lookups_overtaken_], (attempt.deadline - now()) / 2);
  for (Duration pause = patience;; pause = kTryAgainAfter) {
    co_await sleep_for(pause);
    if (attempt.is_resolved) continue;
    try {
      co_return co_await dial(attempt, attempt.remembered);
    } catch (const Error&) {
      continue;
    }
  }
}

Task<TcpStream> Redialer::dial(const Attempt& attempt, std::vector<Address> addresses) {
  if (name_ == Name::of_any_server && reached_) put_next_first(addresses);
  auto stream = co_await try_for(attempt.deadline - now(), TcpStream::connect(addresses));
  if (!stream) throw TimedOut("connect", attempt.server.to_string());
  reached_ = Reached{.name = attempt.server,
                     .all = std::move(addresses),
                     .address = stream->peer_address(),
                     .at = now()};
  co_return *std::move(stream);
}

// In an order of its own, because name servers shuffle.
void Redialer::put_next_first(std::vector<Address>& addresses) const {
  const Address& last = reached_->address;
  std::ranges::sort(addresses, {}, [&last](const Address& each) {
    return std::tuple(each.family() != last.family(), each.to_string() <= last.to_string(),
                      each.to_string());
  });
}

}  // namespace coracle::net
