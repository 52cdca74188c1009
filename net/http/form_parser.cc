#include <coracle/net/http/form_parser.h>

#include <algorithm>
#include <utility>

#include <coracle/net/http_wire/http_fields.h>
#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {
namespace {

constexpr std::size_t kFormFieldsMax = 10'000;
constexpr std::size_t kFormHeadBytesMax = std::size_t{8} << 10;

// As browsers do, it keeps a `%` that begins no escape.
std::string decode_form_text(std::string_view text) {
  std::string decoded;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto escaped = text[at] == '%' ? decode_percent(text.substr(at, 3)) : std::nullopt;
    decoded += escaped ? escaped->front() : text[at] == '+' ? ' ' : text[at];
    if (escaped) at += 2;
  }
  return decoded;
}

// Browsers escape nothing else that a name may contain.
std::string with_quotation_marks(std::string name) {
  for (auto at = name.find("%22"); at != name.npos; at = name.find("%22", at))
    name.replace(at, 3, "\"");
  return name;
}

std::optional<std::string> filename_in(const HttpField& disposition) {
  std::optional<std::string> name = disposition.find("filename");
  if (name) name = with_quotation_marks(*name);
  const std::string extended =
      disposition.find("filename*").value_or("");  // RFC 8187, as .NET sends it
  if (equals_ignoring_case(extended.substr(0, 6), "utf-8'"))
    name = decode_percent(extended.substr(extended.find('\'', 6) + 1)).value_or(name.value_or(""));
  if (!name) return name;
  name->erase(0, name->find_last_of("/\\") + 1);
  std::erase_if(*name, [](unsigned char c) { return c < ' '; });
  return *name == "." || *name == ".." ? "" : *name;
}

void check_head_size(std::size_t bytes) {
  if (bytes > kFormHeadBytesMax)
    throw HttpError(413, "the name or the headers of a field are too long");
}

[[noreturn]] void throw_cut_off() {
  throw HttpError(400, "the form ends before its last boundary (lines must end with CR LF)");
}

}  // namespace

FormParser::FormParser(HttpHeaders request) {
  if (!equals_ignoring_case(request.find("Content-Encoding").value_or("identity"), "identity"))
    throw HttpError(415, "send the form without a Content-Encoding");
  const std::string type = media_type_of(request);
  if (type == "application/x-www-form-urlencoded") return;
  if (type != "multipart/form-data")
    throw HttpError(415, "a form must be application/x-www-form-urlencoded or multipart/form-data");
  const std::string boundary = parse_field(*request.find("Content-Type"))
                                   .value_or(HttpField())
                                   .find("boundary")
                                   .value_or("");
  if (boundary.empty() || boundary.size() > 200)
    throw HttpError(400,
                    "the Content-Type must name a boundary: let your HTTP library set this header");
  delimiter_ = "\r\n--" + boundary;
  buffer_ = "\r\n";
  is_in_value_ = true;
}

void FormParser::add(std::string_view bytes) {
  buffer_.erase(0, std::exchange(taken_, 0)).append(bytes);
  has_all_ = bytes.empty();
}

std::optional<FormField> FormParser::take_field() {
  static_cast<void>(take_value());
  if (is_in_value_ || has_ended_) return std::nullopt;
  std::optional<FormField> field = delimiter_.empty() ? take_name() : take_headers();
  if (field && ++fields_ > kFormFieldsMax)
    throw HttpError(413, "the form has more than 10,000 fields");
  is_in_value_ = field.has_value();
  return field;
}

std::string FormParser::take_value() {
  if (!is_in_value_) return {};
  if (delimiter_.empty()) return take_encoded();
  std::string part = take_part();
  const std::size_t skipped = std::min(skipped_, part.size());
  skipped_ -= skipped;
  part.erase(0, skipped);
  return part;
}

// ---- URL-encoded ----

std::optional<FormField> FormParser::take_name() {
  while (rest().starts_with('&')) ++taken_;
  const std::string_view name = rest().substr(0, rest().find_first_of("=&"));
  check_head_size(name.size());
  has_ended_ = has_all_ && rest().empty();
  if (has_ended_ || (name.size() == rest().size() && !has_all_)) return std::nullopt;
  taken_ += name.size();
  if (rest().starts_with('=')) ++taken_;
  return FormField{.name = decode_form_text(name)};
}

std::string FormParser::take_encoded() {
  std::string_view piece = rest().substr(0, rest().find('&'));
  is_in_value_ = piece.size() == rest().size() && !has_all_;
  if (is_in_value_)
    piece = piece.substr(0, piece.find('%', std::max<std::size_t>(piece.size(), 2) - 2));
  taken_ += piece.size();
  return decode_form_text(piece);
}

// ---- Multipart ----

std::optional<FormField> FormParser::take_headers() {
  has_ended_ = rest().starts_with("--");
  if (has_ended_) return std::nullopt;
  const std::size_t end = rest().find("\r\n\r\n");
  check_head_size(end == std::string_view::npos ? rest().size() : end + 4);
  if (end == std::string_view::npos) {
    if (has_all_) throw_cut_off();
    return std::nullopt;
  }
  const HttpHeaders headers(rest().substr(0, end + 2).substr(rest().find("\r\n") + 2));
  const HttpField disposition =
      parse_field(headers.find("Content-Disposition").value_or("")).value_or(HttpField());
  const std::optional<std::string> name = disposition.find("name");
  if (!name) throw HttpError(400, "each part of a form needs a Content-Disposition with a name");
  taken_ += end + 2;
  skipped_ = 2;
  return FormField{.name = with_quotation_marks(*name),
                   .filename = filename_in(disposition),
                   .content_type = std::string(headers.find("Content-Type").value_or(""))};
}

// A line that only begins like the boundary belongs to the value.
std::string FormParser::take_part() {
  const std::string_view text = rest();
  for (auto at = text.find(delimiter_); at != text.npos; at = text.find(delimiter_, at + 1)) {
    const std::string_view next = text.substr(at + delimiter_.size(), 2);
    if (next.size() < 2 || (next != "--" && next != "\r\n" && next[0] != ' ' && next[0] != '\t'))
      continue;
    is_in_value_ = false;
    taken_ += at + delimiter_.size();
    return std::string(text.substr(0, at));
  }
  if (has_all_) throw_cut_off();
  const std::size_t certain = text.size() - std::min(text.size(), delimiter_.size() + 1);
  taken_ += certain;
  return std::string(text.substr(0, certain));
}

}  // namespace coracle::net
