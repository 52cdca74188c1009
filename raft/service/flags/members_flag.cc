#include <coracle/raft/service/flags/members_flag.h>

#include <algorithm>
#include <charconv>
#include <sstream>

#include <coracle/runtime/basics/plain_text.h>
#include <coracle/runtime/flags.h>

namespace coracle::raft::service_detail {
namespace {

std::optional<Members::value_type> parse_member(std::string_view text) {
  std::uint64_t id = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, id);
  if (error != std::errc() || stop == end || *stop != '=' || id == 0) return std::nullopt;
  const auto at = static_cast<std::size_t>(stop - text.data());
  const auto address = net::HostPort::parse(text.substr(at + 1));
  if (!address) return std::nullopt;
  return Members::value_type(id, *address);
}

// Returns    what is wrong with the list; empty if nothing is. Lists come from files, too, with
//            blanks and line ends between the members.
std::string read_members(std::string_view saved, Members& members) {
  constexpr const char* kForm = "is not of the form 1=127.0.0.1:7101,2=127.0.0.1:7102";
  std::string text(without_byte_order_mark(saved));
  std::ranges::replace(text, ',', ' ');
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    const auto member = parse_member(word);
    if (!member) return kForm;
    if (!members.insert(*member).second) {
      return "has the id " + std::to_string(member->first) + " twice: each server needs its own";
    }
  }
  return members.empty() ? kForm : "";
}

}  // namespace

std::optional<Members> parse_members(std::string_view text) {
  Members members;
  if (!read_members(text, members).empty()) return std::nullopt;
  return members;
}

Members members_with(std::uint64_t id, const std::string& text) {
  Members members;
  const std::string mistake = read_members(text, members);
  if (!mistake.empty()) throw FlagError("--members", revealed(text) + " " + mistake);
  if (id == 0 || members.contains(id)) return members;
  throw FlagError("--id", std::to_string(id) + " is not among --members " + text);
}

std::string print_members(const Members& members) {
  std::string text;
  for (const auto& [id, address] : members) {
    if (!text.empty()) text += ',';
    text += std::to_string(id) + '=' + address.to_string();
  }
  return text;
}

net::HostPort host_port_of(const std::string& flag, const std::string& text) {
  if (const auto member = parse_member(text)) {
    throw FlagError(flag, revealed(text) +
                              " begins with an id, which only --members takes: write " +
                              member->second.to_string());
  }
  const std::optional<net::HostPort> place = net::HostPort::parse(text);
  if (!place) throw FlagError(flag, revealed(text) + " is not of the form HOST:PORT");
  return *place;
}

bool names_loopback(const net::HostPort& place) {
  if (const auto address = net::Address::parse_host(place.host(), 0)) return address->is_loopback();
  return place.host() == "localhost" || place.host().ends_with(".localhost");
}

bool names_wildcard(const net::HostPort& place) {
  const std::optional<net::Address> address = net::Address::parse_host(place.host(), 0);
  return address && address->bytes() == net::Address().bytes();
}

}  // namespace coracle::raft::service_detail
