// A value that is too large to be encoded at once. Internal.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <vector>

#include <coracle/net/packer.h>
#include <coracle/net/unpacker.h>
#include <coracle/runtime/core/build_mode.h>

namespace coracle::net::outline_detail {

// An item is a key and a value of a map, or an element of an array.
class ItemSource {
 public:
  virtual ~ItemSource() = default;
  // Begins the map or array.
  //   Returns    how often to call pack_item().
  virtual std::size_t pack_head(Packer& out) = 0;
  virtual void pack_item(Packer& out) = 0;
};

class ItemSink {
 public:
  virtual ~ItemSink() = default;
  [[nodiscard]] virtual ValueType container() const { return ValueType::map; }
  // Returns    false after in.fail().
  virtual bool unpack_item(Unpacker& in) = 0;
};

// The bytes of a value, with kMark in place of each container that is encoded or decoded item by
// item. The Codec of such a container finds the outline in its Packer or Unpacker.
struct Outline {
  static constexpr std::byte kMark{0xc3};  // true: nil would look like an empty std::optional

  std::vector<std::byte> bytes;
  // By the offset of their mark.
  std::map<std::size_t, std::unique_ptr<ItemSource>> sources;
  std::map<std::size_t, std::unique_ptr<ItemSink>> sinks;

  [[nodiscard]] Packer packer();
  void add(std::unique_ptr<ItemSource> source);

  [[nodiscard]] Unpacker unpacker();
  // Takes the next value if it stands for a sink.
  //   Returns    that sink, which has got all its items; else nullptr.
  [[nodiscard]] static ItemSink* take_sink(Unpacker& in);
};

}  // namespace coracle::net::outline_detail
