// The JSON of a request, and the MessagePack that becomes the JSON of a response.
#include <cstdint>
#include <nlohmann/json.hpp>

#include <coracle/net/json.h>
#include <coracle/runtime/check.h>

namespace {

using namespace coracle;

struct Tree {
  static constexpr std::string_view kTag = "t";
  std::string s;
  std::optional<std::vector<std::byte>> b;
  std::map<int, bool> m;
  std::map<std::pair<int, int>, std::set<std::uint8_t>> p;
  std::vector<std::variant<int, Tree>> v;
};
CORACLE_FIELDS(Tree, s, b, m, p, v)

// Another library must accept the same texts, and find the same values.
void compare_with_nlohmann(std::string_view text) {
  using nlohmann::json;
  const bool is_json = text.find('\0') == text.npos && json::accept(text);
  std::vector<std::byte> packed;
  try {
    packed = to_packed(text, net::json_detail::shape_of<net::Packed>());
  } catch (const net::JsonError& error) {
    CORACLE_CHECK(!is_json || std::string_view(error.what()).starts_with("the JSON is nested"),
                  "JSON must be accepted");
    return;
  }
  CORACLE_CHECK(is_json, "only JSON must be accepted");
  const json own = json::from_msgpack(packed);
  const bool has_duplicate_keys =
      json::to_msgpack(own).size() < packed.size() && text.find(':') != text.rfind(':');
  CORACLE_CHECK(has_duplicate_keys || own == json::parse(text), "the values must be the same");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string text(reinterpret_cast<const char*>(data), size);
  compare_with_nlohmann(text);
  try {
    text = to_text(std::as_bytes(std::span(text)), net::json_detail::shape_of<Tree>());
  } catch (const net::JsonError&) {
  }
  for (const std::string& input : {text, std::string(reinterpret_cast<const char*>(data), size)}) {
    try {
      text = net::print_json(net::parse_json<Tree>(input));
      CORACLE_CHECK(net::print_json(net::parse_json<Tree>(text)) == text,
                    "what was printed must be read back");
    } catch (const net::JsonError&) {
    }
  }
  return 0;
}
