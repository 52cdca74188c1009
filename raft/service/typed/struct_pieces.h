// The snapshot of a struct is one MessagePack value, cut into records of
// SnapshotWriter::kBlockBytes. This writes and reads those pieces without holding the bytes of a
// table. They are the same whether a field is a std::map, a StateTable or in a database, so such
// servers read each other's snapshots, and `verify` can compare them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <coracle/net/json/shape.h>
#include <coracle/net/msgpack/outline.h>
#include <coracle/raft/snapshot.h>

namespace coracle::raft::service_detail {

using net::outline_detail::ItemSink;
using net::outline_detail::Outline;

// Follows the message about stored data that its struct cannot read.
inline constexpr std::string_view kAdviceOnFields =
    "; fields are stored by their position, so add new fields only at the end of a struct, and "
    "keep the order and the types of the others";

// Its sources are used, and destroyed, on worker threads.
[[nodiscard]] std::unique_ptr<StateImage> image_in_pieces(Outline state);

// Makes an Outline of the pieces: each item of a table is decoded as soon as it is complete.
class PieceReader {
 public:
  using Shape = net::json_detail::Shape;
  // Returns    where the items of a field of the struct go; nullptr if they stay in the outline.
  using SinkOfField = std::function<std::unique_ptr<ItemSink>(std::size_t field)>;

  // `shape` says where the tables are.
  explicit PieceReader(const Shape& shape, SinkOfField sink_of_field = {});

  // Reads all records. Calls sinks on a worker thread if they may block, or an item is large.
  //   Throws     Error of `in`, or because the pieces do not fit; what a sink throws.
  [[nodiscard]] Task<> read(SnapshotReader& in, bool sinks_block);
  // Then has `unpack` decode the outline, and frees it. For any thread.
  //   Throws     Error if that fails.
  void finish(const std::function<bool(net::Unpacker&)>& unpack);

 private:
  struct Container {
    const Shape* shape;
    std::uint64_t values;
    std::size_t offset;  // of the first value, in its outline
    ItemSink* sink = nullptr;
    std::uint64_t done = 0;
  };

  void take(std::span<const std::byte> piece);
  void begin_value(const net::ValueHeader& head, std::span<const std::byte> bytes);
  void end_value();
  [[nodiscard]] const Shape& next_shape() const;
  [[nodiscard]] std::unique_ptr<ItemSink> sink_for(const Shape& shape) const;
  [[noreturn]] void fail(const std::string& why) const;

  const Shape& shape_;
  SinkOfField sink_of_field_;
  std::vector<Container> open_;
  std::vector<Outline> outlines_;  // of the struct, and of the next item of each open sink
  std::vector<std::byte> unread_;  // between pieces: the beginning of a head
  std::uint64_t payload_left_ = 0;
  bool is_complete_ = false;
};

}  // namespace coracle::raft::service_detail
