#include <coracle/net/http/http_repair.h>

#include <algorithm>
#include <optional>

#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {
namespace {

std::string_view take_line(std::string_view& text) {
  std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

// All values of a header that may have only one.
class SingleValue {
 public:
  void add(std::string_view name, std::string_view list, std::size_t at) {
    if (!text) {
      name_ = name;
      at_ = at;
    }
    do {
      const std::string_view element = take_element(list);
      if (!text) {
        text = element;
      } else if (!equals_ignoring_case(*text, element)) {
        text->append(", ").append(element);
      }
    } while (!list.empty());
  }

  // Puts the header back where it was first.
  void put_into(std::string& head) const {
    if (text) head.insert(at_, name_ + ": " + *text + "\r\n");
  }

  std::optional<std::string> text;

 private:
  std::string name_;
  std::size_t at_ = 0;
};

}  // namespace

std::string repair_response_head(std::string_view head) {
  std::string repaired;
  repaired.reserve(head.size());
  repaired.append(take_line(head)).append("\r\n");
  SingleValue length;
  SingleValue coding;
  for (std::string line(take_line(head)); !line.empty(); line = take_line(head)) {
    while (head.starts_with(' ') || head.starts_with('\t')) {
      line.append(" ").append(trim_blanks(take_line(head)));
    }
    const std::size_t colon = std::min(line.find(':'), line.size());
    const std::string_view name = trim_blanks(std::string_view(line).substr(0, colon));
    const std::string_view rest = std::string_view(line).substr(colon);
    if (!rest.empty() && equals_ignoring_case(name, "Content-Length")) {
      length.add(name, rest.substr(1), repaired.size());
    } else if (!rest.empty() && equals_ignoring_case(name, "Transfer-Encoding")) {
      if (!equals_ignoring_case(trim_blanks(rest.substr(1)), "identity"))
        coding.add(name, rest.substr(1), repaired.size());
    } else if (rest.empty() ? !name.empty() : is_token(name) && is_header_value(rest)) {
      repaired.append(name).append(rest).append("\r\n");
    }
  }
  (coding.text ? coding : length).put_into(repaired);
  if (coding.text && length.text) repaired.append("Connection: close\r\n");
  return repaired.append("\r\n");
}

}  // namespace coracle::net
