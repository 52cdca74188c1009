#include <coracle/net/http/http_parser.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include <llhttp.h>

#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {

struct HttpParser::State {
  static constexpr std::uint64_t kBytesPerBodyByte = 16;  // a chunk of one byte takes 6

  llhttp_t parser{};
  llhttp_type_t type{};
  bool has_no_body = false;
  bool is_complete = false;
  bool keeps_alive = false;
  char* front = nullptr;  // where the next bytes of the body go
  // After the head:
  std::uint64_t parsed = 0;  // before `began`
  std::uint64_t parsed_max = std::numeric_limits<std::uint64_t>::max();
  const char* began = nullptr;
  bool has_too_much_framing = false;
  std::string trailers;
  // For parse_tolerantly():
  std::uint64_t left_of_chunk = 0;
  char previous = 0;  // the last byte between two chunks

  static State& of(const llhttp_t* parser) { return *static_cast<State*>(parser->data); }

  // Returns whether the message may go on for so many bytes after `began`.
  bool allows(std::size_t bytes) {
    has_too_much_framing = has_too_much_framing || parsed + bytes > parsed_max;
    return !has_too_much_framing;
  }

  static int on_headers_complete(llhttp_t* parser) {
    State& state = of(parser);
    // Whatever their headers say (RFC 9112, section 6.3); llhttp knows this only since 9.1. But
    // some servers that announce a body with 204 also send it.
    const int status = parser->status_code;
    const bool is_empty = state.has_no_body || status / 100 == 1 || status == 204 || status == 304;
    const bool is_doubtful =
        status == 204 && (parser->content_length > 0 || (parser->flags & F_CHUNKED) != 0);
    if (is_empty) parser->flags |= F_SKIPBODY;
    state.keeps_alive = llhttp_should_keep_alive(parser) != 0 && !is_doubtful;
    parser->settings = const_cast<llhttp_settings_t*>(&callbacks_after_head());
    return is_empty ? 1 : 0;
  }
  static int on_chunk_header(llhttp_t* parser) {
    of(parser).left_of_chunk = parser->content_length;
    return 0;
  }
  static int on_body(llhttp_t* parser, const char* bytes, std::size_t size) {
    State& state = of(parser);
    if (!state.allows(static_cast<std::size_t>(bytes - state.began))) return HPE_USER;
    state.parsed_max += std::min<std::uint64_t>(kBytesPerBodyByte * size, ~state.parsed_max);
    std::memmove(state.front, bytes, size);
    state.front += size;
    return 0;
  }
  static int on_message_complete(llhttp_t* parser) {
    of(parser).is_complete = true;
    return HPE_PAUSED;  // the next bytes belong to the next message
  }

  static int on_trailer(llhttp_t* parser, const char* bytes, std::size_t size) {
    constexpr std::size_t kTrailerBytesMax = std::size_t{64} << 10;
    State& state = of(parser);
    if (state.trailers.append(bytes, size).size() > kTrailerBytesMax)
      state.has_too_much_framing = true;
    return state.has_too_much_framing ? HPE_USER : 0;
  }

  // llhttp accepts an empty name.
  static int on_trailer_complete(llhttp_t* parser) {
    std::string& lines = of(parser).trailers;
    const std::string_view line = std::string_view(lines).substr(lines.rfind('\n') + 1);
    const std::size_t colon = line.find(':');
    if (colon != line.npos && is_token(line.substr(0, colon)) && is_header_value(line))
      return on_trailer(parser, "\r\n", 2);
    lines.resize(lines.size() - line.size());
    return 0;
  }

  // The same callbacks would slow down each header.
  static const llhttp_settings_t& callbacks_after_head();

  static const llhttp_settings_t& callbacks();
};

const llhttp_settings_t& HttpParser::State::callbacks_after_head() {
  static const llhttp_settings_t settings = [] {
    llhttp_settings_t made = callbacks();
    made.on_header_field = made.on_header_value = on_trailer;
    made.on_header_field_complete = [](llhttp_t* parser) { return on_trailer(parser, ":", 1); };
    made.on_header_value_complete = on_trailer_complete;
    return made;
  }();
  return settings;
}

const llhttp_settings_t& HttpParser::State::callbacks() {
  static const llhttp_settings_t settings = [] {
    llhttp_settings_t made;
    llhttp_settings_init(&made);
    made.on_headers_complete = on_headers_complete;
    made.on_chunk_header = on_chunk_header;
    made.on_body = on_body;
    made.on_message_complete = on_message_complete;
    return made;
  }();
  return settings;
}

HttpParser::HttpParser(HttpSide side) : state_(std::make_unique<State>()) {
  state_->type = side == HttpSide::server ? HTTP_REQUEST : HTTP_RESPONSE;
  begin(/*has_no_body=*/false);
}
HttpParser::~HttpParser() = default;

void HttpParser::begin(bool has_no_body) {
  llhttp_init(&state_->parser, state_->type, &State::callbacks());
  state_->parser.data = state_.get();
  state_->has_no_body = has_no_body;
  state_->is_complete = false;
  state_->trailers.clear();
  limit_framing(std::numeric_limits<std::uint64_t>::max());
}

void HttpParser::limit_framing(std::uint64_t bytes) {
  state_->parsed = 0;
  state_->parsed_max = bytes;
}

HttpParser::Parsed HttpParser::parse(std::span<char> bytes) {
  state_->front = bytes.data();
  Parsed parsed = execute(bytes);
  parsed.body = static_cast<std::size_t>(state_->front - bytes.data());
  return parsed;
}

// Between the data of two chunks it goes byte by byte, adds the CR that is missing, and drops
// blanks at the end of a line.
HttpParser::Parsed HttpParser::parse_tolerantly(std::span<char> bytes) {
  State& state = *state_;
  // A trailer Transfer-Encoding may clear the first flag.
  if ((state.parser.flags & (F_CHUNKED | F_TRAILING)) == 0) return parse(bytes);
  state.front = bytes.data();
  Parsed parsed;
  while (parsed.used < bytes.size() && parsed.failure == Failure::none && !state.is_complete) {
    const std::size_t data =
        std::min<std::uint64_t>(state.left_of_chunk, bytes.size() - parsed.used);
    state.left_of_chunk -= data;
    std::string_view next(bytes.data() + parsed.used, std::max<std::size_t>(data, 1));
    parsed.used += next.size();
    const char previous = std::exchange(state.previous, data == 0 ? next.front() : '\0');
    const bool is_in_trailer = !state.trailers.empty() && state.trailers.back() != '\n';
    if (state.previous == ' ' && !(is_in_trailer && previous == ' ')) continue;
    const std::array<char, 2> with_blank = {' ', state.previous};
    if (state.previous == '\n' && previous != '\r') {
      next = "\r\n";
    } else if (previous == ' ' && state.previous != '\r' && state.previous != ' ') {
      next = {with_blank.data(), with_blank.size()};
    }
    parsed.failure = execute(next).failure;
  }
  parsed.body = static_cast<std::size_t>(state.front - bytes.data());
  return parsed;
}

HttpParser::Parsed HttpParser::execute(std::span<const char> bytes) {
  state_->began = bytes.data();
  const llhttp_errno_t error = llhttp_execute(&state_->parser, bytes.data(), bytes.size());
  Parsed parsed;
  parsed.used = bytes.size();
  if (state_->is_complete) {
    parsed.used = static_cast<std::size_t>(llhttp_get_error_pos(&state_->parser) - bytes.data());
  } else if (error != HPE_OK) {
    // If it is also too long, that is the reason, however the bytes were split.
    if (const char* at = llhttp_get_error_pos(&state_->parser);
        at >= bytes.data() && at <= bytes.data() + bytes.size())
      state_->allows(static_cast<std::size_t>(at - bytes.data()));
    parsed.failure = error == HPE_INVALID_METHOD ? Failure::method : Failure::other;
    return parsed;
  }
  if (!state_->allows(parsed.used)) {
    state_->is_complete = false;
    parsed.failure = Failure::other;
  }
  state_->parsed += parsed.used;
  return parsed;
}

bool HttpParser::finish() {
  return llhttp_finish(&state_->parser) == HPE_OK || state_->is_complete;
}

void HttpParser::release() {
  if (is_complete() && trailers().empty()) state_.reset();
}

bool HttpParser::is_complete() const { return state_ == nullptr || state_->is_complete; }

const char* HttpParser::reason() const {
  if (state_->has_too_much_framing) return "the chunk extensions or trailers are too long";
  return llhttp_get_error_reason(&state_->parser);
}

bool HttpParser::asks_for_upgrade() const { return state_->parser.upgrade != 0; }
std::string_view HttpParser::trailers() const {
  return state_ != nullptr && state_->is_complete ? state_->trailers : std::string_view();
}
bool HttpParser::keeps_alive() const { return state_->keeps_alive; }

int HttpParser::status() const { return state_->parser.status_code; }

}  // namespace coracle::net
