// The JSON of a request, and the MessagePack that becomes the JSON of a response.
#include <cstdint>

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

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string text(reinterpret_cast<const char*>(data), size);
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
