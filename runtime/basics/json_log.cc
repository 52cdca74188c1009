#include <coracle/runtime/basics/json_log.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <optional>

#include <coracle/runtime/basics/format_into.h>
#include <coracle/runtime/basics/printable_bytes.h>

namespace coracle::log_detail {
namespace {

struct Field {
  std::string_view key;
  std::string_view value;
  bool is_quoted = false;  // so `value` has the escapes of quote()
};

std::string_view name_at_start(std::string_view text) {
  constexpr std::string_view kLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
  return text.substr(0, text.find_first_not_of(kLetters));
}

std::string_view after_blank(std::string_view text, std::size_t blank) {
  return text.substr(std::min(blank + 1, text.size()));
}

// Removes `key=word` or `key="some text"` from the start of `text`, if it is there.
std::optional<Field> take_field(std::string_view& text) {
  const std::string_view key = name_at_start(text);
  if (key.empty() || !text.substr(key.size()).starts_with('=')) return std::nullopt;
  const std::string_view rest = text.substr(key.size() + 1);
  if (!rest.starts_with('"')) {
    const std::string_view word = rest.substr(0, rest.find(' '));
    text = after_blank(rest, word.size());
    return Field{key, word};
  }
  std::size_t end = 1;
  while (end < rest.size() && rest[end] != '"') end += rest[end] == '\\' ? 2U : 1U;
  if (end >= rest.size() || (end + 1 < rest.size() && rest[end + 1] != ' ')) return std::nullopt;
  text = after_blank(rest, end + 1);
  return Field{key, rest.substr(1, end - 1), true};
}

// Removes the bare name of an event from the start of `text`, if a field or nothing follows it.
std::optional<Field> take_event(std::string_view& text) {
  const std::string_view name = name_at_start(text);
  if (name.empty() || name != text.substr(0, text.find(' '))) return std::nullopt;
  std::string_view rest = after_blank(text, name.size());
  if (!rest.empty() && !take_field(rest)) return std::nullopt;
  text = after_blank(text, name.size());
  return Field{"event", name};
}

// Removes one byte, or the escape that quote() has written for it.
unsigned take_byte(std::string_view& text, bool is_quoted) {
  unsigned byte = static_cast<unsigned char>(text.front());
  std::size_t size = 1;
  if (is_quoted && (text.starts_with("\\\"") || text.starts_with("\\\\"))) {
    byte = static_cast<unsigned char>(text[1]);
    size = 2;
  } else if (is_quoted && text.starts_with("\\x") && text.size() >= 4) {
    unsigned code = 0;
    if (std::from_chars(text.data() + 2, text.data() + 4, code, 16).ptr == text.data() + 4) {
      byte = code;
      size = 4;
    }
  }
  text.remove_prefix(size);
  return byte;
}

class ObjectWriter {
 public:
  explicit ObjectWriter(std::span<char> room) : room_(room) { put("{"); }

  // Returns    whether all of `text` has become fields.
  bool add_fields(std::string_view text) {
    bool is_complete = true;
    while (const std::optional<Field> field = take_field(text)) {
      const bool is_free = field->key != "message" && !has(field->key);
      if (is_free) add(*field);
      is_complete = is_complete && is_free;
    }
    return is_complete && text.empty();
  }

  void add(Field field) {
    if (!fits(field.key.size())) return;
    put(size_ == 1 ? "\"" : ",\"");
    put(field.key);
    put("\":\"");
    while (!field.value.empty() && fits(0)) put_character(field.value, field.is_quoted);
    put(field.value.empty() ? "\"" : "...\"");
  }

  // Inside a value, a quotation mark follows a backslash. So only a key can match.
  [[nodiscard]] bool has(std::string_view key) const {
    const std::string_view all(room_.data(), size_);
    for (std::size_t at = all.find(key); at != all.npos; at = all.find(key, at + 1)) {
      if (all[at - 1] == '"' && all.substr(at + key.size()).starts_with("\":")) return true;
    }
    return false;
  }

  std::string_view finish() {
    put("}");
    return {room_.data(), size_};
  }

 private:
  // JSON cannot hold invalid UTF-8, so such a byte is spelled as in the text format.
  void put_character(std::string_view& text, bool is_quoted) {
    if (const std::size_t size = printable_bytes(text); size > 1) {
      put(text.substr(0, size));
      return text.remove_prefix(size);
    }
    const unsigned byte = take_byte(text, is_quoted);
    if (byte >= 0x80) {
      size_ += format_into(room_.subspan(size_), "\\\\x{:02x}", byte).size();
    } else if (byte < ' ' || byte == 0x7f) {
      size_ += format_into(room_.subspan(size_), "\\u{:04x}", byte).size();
    } else {
      if (byte == '"' || byte == '\\') put("\\");
      room_[size_++] = static_cast<char>(byte);
    }
  }

  [[nodiscard]] bool fits(std::size_t bytes) const {
    constexpr std::size_t kReserve = 16;  // for one escape or the marks around a key, and the end
    return size_ + bytes + kReserve <= room_.size();
  }
  void put(std::string_view text) { size_ += text.copy(room_.data() + size_, text.size()); }

  std::span<char> room_;
  std::size_t size_ = 0;
};

}  // namespace

std::atomic<bool> is_json = false;

std::string to_json(const Line& line) {
  constexpr std::size_t kEscapeBytes = 6;
  const std::size_t bytes = line.context.size() + 2 * line.text.size() + line.message.size();
  std::string json(128 + kEscapeBytes * bytes, ' ');
  json.resize(to_json(line, json).size());
  return json;
}

std::string_view to_json(const Line& line, std::span<char> room) {
  ObjectWriter object(room);
  object.add({"time", line.time});
  object.add({"level", line.level});
  object.add_fields(line.context);
  std::string_view fields = line.text;
  if (!object.has("event")) {
    if (const std::optional<Field> event = take_event(fields)) object.add(*event);
  }
  const std::string_view message = object.add_fields(fields) ? line.message : line.text;
  if (!message.empty()) object.add({"message", message});
  return object.finish();
}

}  // namespace coracle::log_detail
