// What the parts of RpcTransport share: rpc_transport.cc (its life), rpc_requests.cc (dialing and
// calling peers), rpc_answers.cc (their calls) and rpc_probes.cc (the state of links and machines).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/net/rpc/redialer.h>
#include <coracle/raft/rpc_transport.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/quote.h>

namespace coracle::raft {

// The error code if there was no hello on this connection, or a newer one on another.
inline constexpr std::string_view kNotIntroduced = "not_introduced";

// Between members, whatever their options: any command and any reply fits, so servers with other
// limits still work together. Heartbeats go on while replies wait for a slow disk, hence the calls.
inline constexpr std::size_t kPeerMessageBytesMax = kForwardedResultBytesMax / 4 * 5;
inline constexpr std::size_t kPeerCallsMax = 1024;

// Without a reply for so long: is the peer slow, or the connection dead?
inline constexpr Duration kProbeAfter = std::chrono::milliseconds(500);

// Returns when the peer has answered a small message, or the connection has ended.
Task<> probe_until_closed(net::RpcClient& peer);

inline constexpr std::string_view kNoMembersCertificate = "its certificate is not for a member";

inline bool is_from_tls(const Error& error) {
  return std::string_view(error.code().category().name()) == "tls";
}

// Unlike a peer that restarts, such a problem does not end by itself.
inline bool is_about_certificates(const Error& error) {
  return is_from_tls(error) ||
         std::string_view(error.what()).find(kNoMembersCertificate) != std::string_view::npos;
}

// Returns the name of the method for a request.
template <class Request>
std::string_view method_for() {
  static const std::string name = net::reserved_name(to_string(Request::kKind));
  return name;
}

// The connection to one peer.
struct RpcTransport::Link {
  explicit Link(ServerId peer) : id(peer) {}

  // The address to try next.
  [[nodiscard]] const net::HostPort& address() const { return addresses[turn % addresses.size()]; }

  // Another server may know the peer by a name that means nothing here.
  void keep(const std::optional<net::HostPort>& worked) {
    if (worked && std::ranges::count(addresses, *worked) == 0) addresses.push_back(*worked);
    answered = worked;
  }

  // Logs a problem once, until it changes or ends.
  void report(const Error& trouble) {
    if (trouble.what() == reported) return;
    reported = trouble.what();
    constexpr std::string_view kLine = "peer={} address={} event=unreachable reason={}";
    if (is_about_certificates(trouble) || trouble.code() == std::errc::protocol_not_supported) {
      log_warn(kLine, id, address().to_string(), quote(reported));
    } else {
      log_info(kLine, id, address().to_string(), quote(reported));
    }
  }

  // Counts a call for as long as the result exists.
  [[nodiscard]] auto ask() {
    ++calls;
    if (!unanswered_since) {
      unanswered_since = now();
      asks.notify_one();
    }
    return runtime_detail::ScopeGuard([this] { --calls; });
  }
  // The peer has answered something on the current connection.
  void hear() { unanswered_since = calls > 0 ? std::optional(now()) : std::nullopt; }

  // Returns    when this connection has been given up, or at the deadline.
  [[nodiscard]] Task<> await_end_of(const net::RpcClient& connection, TimePoint deadline) {
    while (client.get() == &connection && now() < deadline) co_await connected.wait_until(deadline);
  }

  const ServerId id;
  std::vector<net::HostPort> given;       // by set_peers()
  std::vector<net::HostPort> addresses;   // these, and perhaps one that worked; at least one
  std::size_t turn = 0;                   // goes on to the next address when one fails
  std::optional<net::HostPort> answered;  // the one where it answered last
  net::Redialer redialer;
  coracle::Event removed;                  // it is no longer a peer
  std::shared_ptr<net::RpcClient> client;  // set while connected and introduced
  TimePoint connected_at{};
  Condition connected;        // or no longer
  bool waits = false;         // the last introduction ended with Meeting::waits
  coracle::Event introduces;  // this server has news since its last hello
  Condition redial;           // the peer has sent a hello: dial it at once
  coracle::Event dead;        // the peer knows a newer connection
  std::size_t calls = 0;      // in progress
  std::optional<TimePoint> unanswered_since;
  Condition asks;            // there is a call without an answer now
  bool fell_silent = false;  // the last connection did, and no attempt to connect has failed since
  Condition probe_wanted;
  std::string reported;
};

}  // namespace coracle::raft
