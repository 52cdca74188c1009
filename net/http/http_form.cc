#include <coracle/net/http_form.h>

#include <algorithm>

#include <coracle/net/http/form_parser.h>
#include <coracle/runtime/check.h>

namespace coracle::net {

std::optional<std::string> Form::find(std::string_view name) const {
  const auto found = std::ranges::find(fields, name, &FormField::name);
  return found == fields.end() ? std::nullopt : std::optional(found->value);
}

Task<Form> read_form(HttpRequest& request) {
  FormParser parser(request.headers());
  parser.add(co_await request.body());
  parser.add({});
  Form form;
  while (std::optional<FormField> field = parser.take_field()) {
    form.fields.emplace_back(*std::move(field)).value = parser.take_value();
  }
  co_return form;
}

FormReader::FormReader(HttpRequest& request)
    : request_(request), parser_(std::make_unique<FormParser>(request.headers())) {}

FormReader::~FormReader() = default;

Task<> FormReader::receive() {
  std::string piece(std::size_t{16} << 10, '\0');
  const std::size_t bytes = co_await request_.read(std::as_writable_bytes(std::span(piece)));
  parser_->add(std::string_view(piece).substr(0, bytes));
}

Task<std::optional<FormField>> FormReader::next() {
  value_read_ = value_.size();
  for (;;) {
    std::optional<FormField> field = parser_->take_field();
    if (field || parser_->has_ended()) co_return field;
    co_await receive();
  }
}

Task<bool> FormReader::has_value() {
  while (value_read_ == value_.size()) {
    if (!parser_->is_in_value()) co_return false;
    value_ = parser_->take_value();
    value_read_ = 0;
    if (value_.empty() && parser_->is_in_value()) co_await receive();
  }
  co_return true;
}

Task<std::size_t> FormReader::read(std::span<std::byte> into) {
  CORACLE_CHECK(!into.empty(), "the buffer of a read must not be empty");
  co_await has_value();
  const std::size_t bytes =
      value_.copy(reinterpret_cast<char*>(into.data()), into.size(), value_read_);
  value_read_ += bytes;
  co_return bytes;
}

Task<std::string> FormReader::text(std::size_t bytes_max) {
  std::string all;
  while (co_await has_value()) {
    all.append(value_, std::exchange(value_read_, value_.size()));
    if (all.size() > bytes_max)
      throw HttpError(413, "a field may have at most " + std::to_string(bytes_max) + " bytes");
  }
  co_return all;
}

}  // namespace coracle::net
