#include <coracle/raft/transport/wire.h>

#include <algorithm>
#include <limits>
#include <string>

#include <coracle/raft/log/keyed_command.h>
#include <coracle/raft/log/log_clock.h>
#include <coracle/raft/log/skipped_entry.h>
#include <coracle/raft/log/token_margin.h>
#include <coracle/raft/machine/sessions.h>
#include <coracle/raft/membership.h>

namespace coracle::raft {
namespace {

// Anyone may send a hello, so a server reads only small ones. The reply may contain a
// configuration, whose layout comes on top.
constexpr std::size_t kHelloBytesMax = std::size_t{32} << 10;
static_assert(kMembersMax * (kAddressBytesMax + 40) + kDrawsKept * 14 + 600 <
              kHelloBytesMax - 1024);

bool is_known(EntryKind kind, const SharedBytes& data) {
  switch (kind) {
    case EntryKind::no_op:
    case EntryKind::verify:
    case EntryKind::command: return true;
    case EntryKind::configuration: return decode_membership(data).has_value();
    case EntryKind::session: return decode_change(data).has_value();
    case EntryKind::session_command: return decode_command(data).has_value();
    case EntryKind::keyed_command: return decode_keyed(data).has_value();
    case EntryKind::tick: return data.empty() || decode_correction(data).has_value();
    case EntryKind::restore: return decode_token_margin(data).has_value();
    case EntryKind::skipped: return original_of({.kind = kind, .data = data}).has_value();
  }
  return false;
}

}  // namespace

// Looks ahead, so that fields of another version are not misread.
bool expect_message(net::Unpacker& in, MessageKind kind) {
  const std::size_t bytes = in.rest().size();
  const bool is_hello = kind == MessageKind::hello || kind == MessageKind::hello_reply;
  const std::size_t limit = kHelloBytesMax + (kind == MessageKind::hello ? 0 : kLayoutBytesMax);
  if (is_hello && bytes > limit) {
    return in.fail("a hello has at most " + std::to_string(limit) + " bytes, got " +
                   std::to_string(bytes));
  }
  net::Unpacker ahead(in.rest());
  std::uint32_t elements = 0;
  std::uint64_t version = 0;
  std::uint64_t number = 0;
  const bool is_message = ahead.array(elements) && elements >= 2 &&
                          ahead.integer(version, std::numeric_limits<std::uint64_t>::max()) &&
                          ahead.integer(number, std::numeric_limits<std::uint8_t>::max());
  if (!is_message) return true;  // reading the fields will report what is wrong
  if (version != kProtocolVersion) {
    return in.fail("protocol version " + std::to_string(version) + ", this server speaks " +
                   std::to_string(kProtocolVersion));
  }
  if (number == static_cast<std::uint64_t>(kind)) return true;
  const std::string_view other = to_string(static_cast<MessageKind>(number));
  const std::string got = other.empty() ? "message " + std::to_string(number) : std::string(other);
  return in.fail("expected " + std::string(to_string(kind)) + ", got " + got);
}

std::string_view objection_to(const HelloReply& reply) {
  if (reply.status > kLastHelloStatus) return "a welcome that this version does not know";
  return reply.term >= kTermEnd ? "a term that no cluster reaches" : std::string_view();
}

// Refuses unreadable entries, because all servers would store them and none could apply them. Terms
// in a log never decrease, and no entry has a later term than the message.
std::string_view objection_to(const AppendEntries& request) {
  if (request.term == 0) return "term 0 has no leader";
  Term term = std::max<Term>(request.previous.term, 1);
  for (const Entry& entry : request.entries) {
    if (!is_known(entry.kind, entry.data)) return "an entry that this version cannot read";
    if (entry.term < term) return "entries whose terms fall";
    term = entry.term;
  }
  const bool is_early = !request.entries.empty() && term > request.term;
  return is_early ? "an entry of a term that is still to come" : std::string_view();
}

std::string_view objection_to(const InstallSnapshot& request) {
  if (request.term == 0) return "term 0 has no leader";
  if (request.position.term > request.term) return "a snapshot of a term that is still to come";
  if (request.position.index == 0 || request.position.index >= kLogIndexEnd) {
    return "a snapshot that no log can continue";
  }
  const bool fits = request.offset <= request.size &&
                    request.data.size() <= request.size - request.offset && !request.data.empty();
  return fits ? std::string_view() : "a piece that is not part of the snapshot";
}

std::string_view objection_to(const Propose& request) {
  const bool all_known = std::ranges::all_of(request.commands, [](const ForwardedCommand& each) {
    const bool is_clients = each.kind == EntryKind::command || each.kind == EntryKind::session ||
                            each.kind == EntryKind::session_command ||
                            each.kind == EntryKind::keyed_command;
    return is_clients && is_known(each.kind, each.data);
  });
  return all_known ? std::string_view() : "a command that this version does not know";
}

std::string_view objection_to(const ProposeReply& reply) {
  const bool all_known = std::ranges::all_of(
      reply.results, [](const CommandResult& each) { return each.outcome <= kLastOutcome; });
  return all_known ? std::string_view() : "an outcome that this version does not know";
}

}  // namespace coracle::raft
