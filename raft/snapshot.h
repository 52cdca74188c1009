// Snapshots: the state of a state machine as a sequence of records. Each record is one or more
// values, encoded like the parameters of an RPC (net/codec.h).
//
//   Task<std::unique_ptr<StateImage>> image() override { co_return image_of(count_); }
//   Task<> restore(SnapshotReader& in) override {
//     const std::optional<int> count = co_await in.read<int>();
//     count_ = count.value_or(0);
//   }
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include <coracle/net/codec.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// Where the bytes of a snapshot go, in blocks: usually a file (disk/snapshot_file.h).
class SnapshotSink {
 public:
  virtual ~SnapshotSink() = default;
  // Stores the next block.
  //   Throws     Error when it fails.
  //   Borrows    `block` until it returns.
  [[nodiscard]] virtual Task<> write_block(std::span<const std::byte> block, bool is_last) = 0;
};

// Where they come from.
class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;
  // Appends the next block to `out`.
  //   Returns    false if there are no more blocks.
  //   Throws     Error when it fails, or the block is damaged.
  [[nodiscard]] virtual Task<bool> read_block(std::vector<std::byte>& out) = 0;
};

// Writes the records of a snapshot. StateImage::write() gets it.
class SnapshotWriter {
 public:
  // Records are written to the sink in blocks of about this size.
  static constexpr std::size_t kBlockBytes = std::size_t{256} << 10;

  //   Borrows    `sink` for its lifetime.
  explicit SnapshotWriter(SnapshotSink& sink, std::uint64_t behaviour = 1)
      : sink_(sink), behaviour_(behaviour) {}

  // Returns    for which version of the state machine's rules this is (Command::behaviour). Servers
  //            that know no later one must be able to read it.
  [[nodiscard]] std::uint64_t behaviour() const { return behaviour_; }

  // Appends a record. Write a container element by element, as one record each: to encode a large
  // value blocks the loop, and nothing else runs meanwhile.
  //   Returns    when it may take the next record; it waits for the disk about once per 256 KiB.
  //   Throws     Error when the snapshot cannot be written. Let it pass: it is tried again later.
  //   Canceled   throws.
  //   Borrows    the values until it returns.
  //   Requires   no other call in progress; less than 4 GiB.
  template <net::Packable... Value>
  [[nodiscard]] Task<> write(const Value&... values) {
    return Record<Value...>::write(*this, values...);
  }

  // The same for a record that SnapshotReader::read_encoded() returned.
  [[nodiscard]] Task<> write_encoded(std::vector<std::byte> record);

  // Stores what is left. To be called once, by the owner of the sink, after the last record.
  [[nodiscard]] Task<> finish() { return flush(/*is_last=*/true); }

 private:
  friend class SnapshotReader;

  template <class... Value>
  struct Record {
    static Task<> write(SnapshotWriter& out, const Value&... values) {
      const std::size_t begin = out.begin_record();
      net::Packer packer(out.buffer_);
      net::pack_fields(packer, std::tie(values...));
      out.end_record(begin);
      if (out.buffer_.size() >= kBlockBytes) co_await out.flush(/*is_last=*/false);
    }
  };

  [[nodiscard]] std::size_t begin_record();
  void end_record(std::size_t begin);
  [[nodiscard]] Task<> flush(bool is_last);

  SnapshotSink& sink_;
  std::uint64_t behaviour_;
  std::vector<std::byte> buffer_;
};

// What SnapshotReader::read() returns: the value of a record that has one, else a tuple.
template <class... Value>
using SnapshotRecord =
    std::conditional_t<sizeof...(Value) == 1, std::tuple_element_t<0, std::tuple<Value..., void>>,
                       std::tuple<Value...>>;

// Reads the records of a snapshot, in the order of writing. StateMachine::restore() gets it.
class SnapshotReader {
 public:
  //   Borrows    `source` for its lifetime.
  explicit SnapshotReader(SnapshotSource& source, std::uint64_t behaviour = 1)
      : source_(source), behaviour_(behaviour) {}

  // Returns    SnapshotWriter::behaviour() as it was when the snapshot was written.
  [[nodiscard]] std::uint64_t behaviour() const { return behaviour_; }

  // Reads the next record.
  //   Returns    its values; nothing after the last record.
  //   Throws     Error when the snapshot cannot be read, or the record has other values (EBADMSG):
  //              `read record 7 of the snapshot (field 1: expected integer, got string)`.
  //   Canceled   throws.
  //   Requires   no other call in progress.
  template <net::Unpackable... Value>
  [[nodiscard]] Task<std::optional<SnapshotRecord<Value...>>> read() {
    return Record<Value...>::read(*this);
  }

  // Returns    the next record as it is, to copy it; nothing after the last one.
  [[nodiscard]] Task<std::optional<std::vector<std::byte>>> read_encoded();
  // Copies all further records, in bounded memory. Blocks of `out` then end within records.
  [[nodiscard]] Task<> copy_rest(SnapshotWriter& out);

 private:
  template <class... Value>
  struct Record {
    static Task<std::optional<SnapshotRecord<Value...>>> read(SnapshotReader& from) {
      const bool has_record = co_await from.next();
      if (!has_record) co_return std::nullopt;
      std::tuple<Value...> values;
      net::Unpacker in(from.record_);
      if (!net::unpack_value(in, values)) from.fail(in.error());
      if constexpr (sizeof...(Value) == 1) {
        co_return std::get<0>(std::move(values));
      } else {
        co_return std::move(values);
      }
    }
  };

  // Makes `record_` the next record, if there is one.
  [[nodiscard]] Task<bool> next();
  [[nodiscard]] Task<bool> fill(std::size_t bytes);
  [[noreturn]] void fail(const std::string& why) const;

  SnapshotSource& source_;
  std::uint64_t behaviour_;
  std::vector<std::byte> buffer_;
  std::size_t taken_ = 0;  // of `buffer_`
  std::span<const std::byte> record_;
  std::uint64_t records_ = 0;
};

// The state of a state machine at one moment. It does not change when further commands are applied.
class StateImage {
 public:
  virtual ~StateImage() = default;
  // Writes the state, while commands are applied.
  //   Throws     Error of `out`. For anything else the node logs a warning, and tries again later.
  //   Borrows    this image and `out` until it returns.
  [[nodiscard]] virtual Task<> write(SnapshotWriter& out) = 0;
  // Returns    whether the node may destroy this image on a worker thread, while commands are
  //            applied. To free a large copy on the loop can take longer than the election timeout.
  [[nodiscard]] virtual bool is_freed_on_thread() const { return false; }
};

// Returns    an image that holds copies of the values, and writes them as one record. For small
//            states.
template <class... Value>
[[nodiscard]] std::unique_ptr<StateImage> image_of(Value... values) {
  class Values final : public StateImage {
   public:
    explicit Values(Value... copies) : values_(std::move(copies)...) {}
    Task<> write(SnapshotWriter& out) override {
      return std::apply([&out](const auto&... value) { return out.write(value...); }, values_);
    }

   private:
    std::tuple<Value...> values_;
  };
  return std::make_unique<Values>(std::move(values)...);
}

}  // namespace coracle::raft
