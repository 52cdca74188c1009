#include <coracle/raft/service/typed/struct_pieces.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <utility>

#include <coracle/runtime/core/leaf.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::raft::service_detail {

using runtime_detail::WorkerPool;

namespace {

constexpr std::size_t kPieceBytes = SnapshotWriter::kBlockBytes;

void append_bytes(std::vector<std::byte>& to, std::span<const std::byte> bytes) {
  to.insert(to.end(), bytes.begin(), bytes.end());
}

class PiecesImage final : public StateImage {
 public:
  explicit PiecesImage(Outline state) { levels_.front().outline = std::move(state); }

  Task<> write(SnapshotWriter& out) override {
    while (depth_ > 0) {
      co_await run_aside(WorkerPool::state, [this] { make_piece(); });
      if (!piece_.empty()) co_await out.write(piece_);
    }
  }
  [[nodiscard]] bool is_freed_on_thread() const override { return true; }

 private:
  struct Level {
    Outline outline;
    std::size_t copied = 0;
    std::optional<std::size_t> items_left;  // of the first source, once that has begun
  };

  void make_piece() {
    for (piece_.clear(); depth_ > 0 && piece_.size() < kPieceBytes;) advance(levels_[depth_ - 1]);
  }

  void advance(Level& level) {
    auto& [bytes, sources, sinks] = level.outline;
    const std::size_t end = sources.empty() ? bytes.size() : sources.begin()->first;
    if (level.copied < end) {
      const std::size_t count = std::min(end - level.copied, kPieceBytes - piece_.size());
      append_bytes(piece_, std::span(bytes).subspan(level.copied, count));
      level.copied += count;
    } else if (sources.empty()) {
      --depth_;
    } else if (!level.items_left) {
      net::Packer out = descend();
      level.items_left = sources.begin()->second->pack_head(out);
    } else if (*level.items_left > 0) {
      net::Packer out = descend();
      sources.begin()->second->pack_item(out);
      --*level.items_left;
    } else {
      sources.erase(sources.begin());
      level.items_left.reset();
      level.copied += sizeof(Outline::kMark);
    }
  }

  // An item may have tables, too.
  net::Packer descend() {
    if (depth_ == levels_.size()) levels_.emplace_back();
    Level& level = levels_[depth_++];
    level.outline.bytes.clear();
    level.copied = 0;
    return level.outline.packer();
  }

  std::deque<Level> levels_ = std::deque<Level>(1);  // those beyond `depth_` keep their buffers
  std::size_t depth_ = 1;
  std::vector<std::byte> piece_;
};

}  // namespace

std::unique_ptr<StateImage> image_in_pieces(Outline state) {
  return std::make_unique<PiecesImage>(std::move(state));
}

PieceReader::PieceReader(const Shape& shape, SinkOfField sink_of_field)
    : shape_(shape), sink_of_field_(std::move(sink_of_field)), outlines_(1) {}

// Tables are filled by the thread that applies commands. malloc() has a heap for each thread, so
// another one could not use the memory that the old state has left.
Task<> PieceReader::read(SnapshotReader& in, bool sinks_block) {
  constexpr std::size_t kOnLoopBytesMax = std::size_t{1} << 20;
  constexpr std::size_t kSliceBytes = 1024;
  while (const auto piece = co_await in.read<std::vector<std::byte>>()) {
    if (sinks_block || outlines_.back().bytes.size() > kOnLoopBytesMax) {
      co_await run_aside(WorkerPool::state, [&] { take(*piece); });
      continue;
    }
    for (std::size_t at = 0; at < piece->size(); at += kSliceBytes) {
      take(std::span(*piece).subspan(at, std::min(kSliceBytes, piece->size() - at)));
      co_await runtime_detail::YieldPoint();
    }
  }
  if (!is_complete_) fail("it is incomplete");
}

void PieceReader::finish(const std::function<bool(net::Unpacker&)>& unpack) {
  Outline state = std::move(outlines_.front());
  net::Unpacker in = state.unpacker();
  if (!unpack(in)) fail(in.error() + std::string(kAdviceOnFields));
}

void PieceReader::take(std::span<const std::byte> piece) {
  append_bytes(unread_, piece);
  std::span<const std::byte> rest = unread_;
  while (!rest.empty()) {
    if (is_complete_) fail("more follows after its end");
    if (payload_left_ > 0) {
      const std::size_t count = std::min<std::uint64_t>(payload_left_, rest.size());
      append_bytes(outlines_.back().bytes, rest.first(count));
      rest = rest.subspan(count);
      payload_left_ -= count;
      if (payload_left_ == 0) end_value();
      continue;
    }
    net::ValueHeader head;
    const net::HeadStatus status = net::read_head(rest, head);
    if (status == net::HeadStatus::invalid) fail("it is not MessagePack");
    if (status == net::HeadStatus::cut) break;
    begin_value(head, rest.first(head.head_bytes));
    rest = rest.subspan(head.head_bytes);
  }
  unread_.erase(unread_.begin(), unread_.end() - std::ssize(rest));
}

void PieceReader::begin_value(const net::ValueHeader& head, std::span<const std::byte> bytes) {
  Outline& outline = outlines_.back();
  if (head.children() == 0) {
    append_bytes(outline.bytes, bytes);
    payload_left_ = head.payload_bytes();
    if (payload_left_ == 0) end_value();
    return;
  }
  const Shape& shape = next_shape().without_optional();
  std::unique_ptr<ItemSink> sink = sink_for(shape);
  if (sink == nullptr || sink->container() != head.type) {
    append_bytes(outline.bytes, bytes);
    open_.push_back({.shape = &shape, .values = head.children(), .offset = outline.bytes.size()});
    return;
  }
  open_.push_back({.shape = &shape, .values = head.children(), .offset = 0, .sink = sink.get()});
  outline.sinks.emplace(outline.bytes.size(), std::move(sink));
  outline.bytes.push_back(Outline::kMark);
  outlines_.emplace_back();
}

void PieceReader::end_value() {
  for (; !open_.empty(); open_.pop_back()) {
    Container& around = open_.back();
    ++around.done;
    if (around.sink != nullptr &&
        (around.sink->container() == net::ValueType::array || around.done % 2 == 0)) {
      Outline& item = outlines_.back();
      net::Unpacker in = item.unpacker();
      if (!around.sink->unpack_item(in)) fail(in.error() + std::string(kAdviceOnFields));
      item.bytes.clear();
      item.sinks.clear();
    }
    if (around.done < around.values) return;
    if (around.sink != nullptr) outlines_.pop_back();
  }
  is_complete_ = true;
}

const PieceReader::Shape& PieceReader::next_shape() const {
  if (open_.empty()) return shape_;
  const auto& [shape, values, offset, sink, done] = open_.back();
  if (shape->kind == Shape::Kind::list) return shape->part(0);
  if (shape->kind == Shape::Kind::map) return shape->part(done % 2);
  if (shape->kind != Shape::Kind::variant) return shape->part(done);
  std::string_view tag;
  net::Unpacker(std::span(outlines_.back().bytes).subspan(offset)).string(tag);
  return shape->part(tag);
}

std::unique_ptr<ItemSink> PieceReader::sink_for(const Shape& shape) const {
  if (sink_of_field_ && open_.size() == 1) return sink_of_field_(open_.front().done);
  return std::unique_ptr<ItemSink>(shape.new_item_sink == nullptr ? nullptr
                                                                  : shape.new_item_sink());
}

void PieceReader::fail(const std::string& why) const {
  std::string text = std::string(shape_.title.empty() ? "the state" : shape_.title) + " (";
  if (!open_.empty()) {
    const std::uint64_t field = open_.front().done;
    text += "field ";
    text += field < shape_.names.size() ? quote(shape_.names[field]) : std::to_string(field + 1);
    text += ": ";
  }
  throw Error(EBADMSG, "decode", text + why + ")");
}

}  // namespace coracle::raft::service_detail
