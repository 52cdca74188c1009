#include "apps/cli/map/map_listing.h"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <set>

#include <coracle/net/json.h>
#include <coracle/raft/service.h>

namespace coracle::app::listing {
namespace {

constexpr std::string_view kReplacement = "\uFFFD";

bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char byte) { return byte < 0x80; });
}

// A letter, and the key in hexadecimal: never empty, and the same in a URL.
std::string cursor_at(std::string_view key) {
  std::string cursor = "k";
  for (const char byte : key) cursor += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return cursor;
}

std::string key_at(std::string_view cursor) {
  std::string key;
  for (std::size_t at = 1; at + 2 <= cursor.size(); at += 2) {
    unsigned char byte = 0;
    std::from_chars(cursor.data() + at, cursor.data() + at + 2, byte, 16);
    key += static_cast<char>(byte);
  }
  if (cursor_at(key) != cursor)
    throw raft::Refused("bad_request", "field \"cursor\" must be that of an earlier page", 400);
  return key;
}

// Keys may also have a real U+FFFD. So this looks at each character that any key has at its place.
bool stands_for_other_bytes(const raft::ReplicatedMap& map, const std::string& after) {
  const std::size_t place = after.find(kReplacement);
  if (place == after.npos) return false;
  const std::string before = after.substr(0, place);
  for (std::string key = before + '\x80';; ++key.back()) {
    if (map.all().find(key) == nullptr) {
      const auto* const next = map.all().next_after(key);
      if (next == nullptr || !next->key.starts_with(before)) return false;
      key = next->key;
    }
    const auto bytes =
        static_cast<std::size_t>(std::countl_one(static_cast<unsigned char>(key[place])));
    const std::string character = key.substr(place, bytes);
    if (net::print_json(character) != '"' + character + '"') return true;
    key = before + character;
  }
}

}  // namespace

Page list(const raft::ReplicatedMap& map, const List& asked) {
  std::optional<std::string> after = asked.after;
  if (asked.cursor && !asked.cursor->empty()) {
    after = key_at(*asked.cursor);
  } else if (after && stands_for_other_bytes(map, *after)) {
    throw raft::Refused("bad_request",
                        "field \"after\" may stand for a key that is not UTF-8: continue with the "
                        "`cursor` of the last page",
                        400);
  }
  MapPage found = page_of(map, after, asked.prefix);
  // A JSON object cannot have two keys that look the same.
  std::set<std::string> shown;
  const auto twin = std::ranges::find_if(found.pairs, [&](const auto& pair) {
    return !is_ascii(pair.first) && !shown.insert(net::print_json(pair.first)).second;
  });
  Page page{.more = found.more || twin != found.pairs.end()};
  found.pairs.erase(twin, found.pairs.end());
  page.pairs = std::move(found.pairs);
  if (page.more) page.cursor = cursor_at(page.pairs.rbegin()->first);
  return page;
}

}  // namespace coracle::app::listing
