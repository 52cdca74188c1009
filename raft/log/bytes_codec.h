// SharedBytes in MessagePack: in messages, snapshots and the records of a database.
#pragma once

#include <cstddef>
#include <span>

#include <coracle/net/codec.h>
#include <coracle/raft/shared_bytes.h>

namespace coracle::net {

template <>
struct Codec<raft::SharedBytes> {
  static void pack(Packer& out, const raft::SharedBytes& value) { out.bytes(value); }
  static bool unpack(Unpacker& in, raft::SharedBytes& value) {
    std::span<const std::byte> view;
    if (!in.bytes(view)) return false;
    value = raft::SharedBytes(view);
    return true;
  }
};

}  // namespace coracle::net
