#include <coracle/net/http/gzip_body.h>

#include <cerrno>

#include <coracle/net/http_wire/http_grammar.h>

namespace coracle::net {

GzipBody::GzipBody(HttpHeaders received) {
  for (const auto& [name, value] : received) {
    if (!equals_ignoring_case(name, "Content-Encoding") && !is_framing_header(name))
      headers_.add(name, value);
  }
}

// Like gzip itself, it reads several members, and ignores anything else after one.
Task<std::size_t> GzipBody::read(HttpResponseSource& source, std::span<std::byte> into) {
  const auto demand = [&](bool holds) {
    if (!holds) throw Error(EBADMSG, "decompress the response of", source.url().authority);
  };
  for (std::string text;;) {
    if (inflater_.has_ended() && !input_.empty()) {
      is_after_end_ = is_after_end_ || !input_.starts_with('\x1f');
      if (is_after_end_) input_ = {};
      if (!is_after_end_) inflater_.restart();
    }
    demand(inflater_.append(text, input_, std::min(into.size(), kDeflatedOnLoopBytesMax)));
    if (!text.empty()) co_return text.copy(reinterpret_cast<char*>(into.data()), text.size());
    if (!input_.empty()) continue;
    const std::size_t bytes = co_await source.read(std::as_writable_bytes(std::span(buffer_)));
    demand(bytes > 0 || inflater_.has_ended() || !has_begun_);
    if (bytes == 0) co_return 0;
    has_begun_ = true;
    input_ = std::string_view(buffer_).substr(0, bytes);
  }
}

}  // namespace coracle::net
