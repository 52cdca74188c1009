#include <coracle/raft/service/typed/loss_watch.h>

#include <spdlog/fmt/fmt.h>

namespace coracle::raft::service_detail {
namespace {

thread_local LossWatch* loss_watch_of_thread = nullptr;

}  // namespace

bool Loss::in(std::string_view field) {
  path.insert(0, field).insert(0, 1, '.');
  return true;
}

LossWatch::LossWatch() { loss_watch_of_thread = this; }

LossWatch::~LossWatch() { loss_watch_of_thread = nullptr; }

void watch_for_loss(Value value) {
  LossWatch* const watch = loss_watch_of_thread;
  if (watch == nullptr || watch->type_ != nullptr) return;
  if (value.type.is_lost(value.address, watch->loss_)) watch->type_ = &value.type;
}

std::string LossWatch::mistake(const std::string& where) const {
  if (type_ == nullptr) return {};
  const std::string_view title = type_->shape().title;
  const std::string field = loss_.path.empty() ? "a value"
                            : title.empty()    ? fmt::format("the field `{}`", loss_.path.substr(1))
                                               : fmt::format("the field `{}{}`", title, loss_.path);
  return fmt::format(
      "{} does not survive encoding and decoding, in {}\n  {}", field, where,
      loss_.cause == Loss::Cause::own_codec
          ? "Its Codec reads another value than it was given."
          : "It is a std::optional whose value is encoded as nil, such as an empty std::optional, "
            "so it comes back empty. Wrap the inner type in a struct, or use a std::variant.");
}

}  // namespace coracle::raft::service_detail
