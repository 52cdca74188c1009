#include <coracle/raft/database_state.h>

#include <coracle/raft/service/typed/struct_pieces.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::raft {
namespace {

using net::ValueType;
using service_detail::ItemSink;
using service_detail::Outline;

class RowSource final : public net::outline_detail::ItemSource {
 public:
  RowSource(ValueType container, std::function<std::size_t()> count,
            std::function<void(net::Packer&)> pack)
      : container_(container), count_(std::move(count)), pack_(std::move(pack)) {}

  std::size_t pack_head(net::Packer& out) override {
    const std::size_t rows = count_();
    container_ == ValueType::map ? out.map(rows) : out.array(rows);
    return rows;
  }
  void pack_item(net::Packer& out) override { pack_(out); }

 private:
  ValueType container_;
  std::function<std::size_t()> count_;
  std::function<void(net::Packer&)> pack_;
};

class RowSink final : public ItemSink {
 public:
  RowSink(ValueType container, std::function<bool(net::Unpacker&)> unpack)
      : container_(container), unpack_(std::move(unpack)) {}

  [[nodiscard]] ValueType container() const override { return container_; }
  bool unpack_item(net::Unpacker& in) override { return unpack_(in); }

 private:
  ValueType container_;
  std::function<bool(net::Unpacker&)> unpack_;
};

bool refuse_unknown_table(net::Unpacker& in) {
  return in.fail("it is a table that restore() does not name");
}

}  // namespace

void SavedFields::add(ValueType container, std::function<std::size_t()> count, Pack pack_item) {
  fields_.emplace_back(
      [rows = RowSource(container, std::move(count), std::move(pack_item))](net::Packer& out) {
        out.outline->add(std::make_unique<RowSource>(rows));
      });
}

std::unique_ptr<StateImage> SavedFields::image() && {
  Outline state;
  net::Packer out = state.packer();
  out.array(fields_.size());
  for (const Pack& pack : std::exchange(fields_, {})) pack(out);
  return service_detail::image_in_pieces(std::move(state));
}

Task<> RestoredFields::read(SnapshotReader& in) const {
  const auto sink_of = [this](std::size_t at) -> std::unique_ptr<ItemSink> {
    if (at >= fields_.size())
      return std::make_unique<RowSink>(ValueType::map, refuse_unknown_table);
    const auto& [container, unpack] = fields_[at];
    return container ? std::make_unique<RowSink>(*container, unpack) : nullptr;
  };
  service_detail::PieceReader reader(net::json_detail::shape_of<net::Packed>(), sink_of);
  co_await reader.read(in, /*sinks_block=*/true);
  co_await run_aside(runtime_detail::WorkerPool::state, [&] {
    reader.finish([this](net::Unpacker& rest) { return unpack_values(rest); });
  });
}

// A table or list that has had no sink is empty, or of another type.
bool RestoredFields::unpack_values(net::Unpacker& in) const {
  std::uint32_t present = 0;
  if (!in.array(present)) return false;
  for (std::size_t at = 0; at < present && at < fields_.size(); ++at) {
    if (Outline::take_sink(in) != nullptr) continue;
    const auto& [container, unpack] = fields_[at];
    const bool fits = container ? in.expect(*container) && in.skip() : unpack(in);
    if (!fits) return in.fail_in("field " + std::to_string(at + 1));
  }
  return true;
}

}  // namespace coracle::raft
