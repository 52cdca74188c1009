#include <coracle/net/core/back_end.h>

#include <cerrno>

#include <coracle/net/uv/uv_net.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/random.h>

namespace coracle::net {
namespace {

[[noreturn]] void refuse_descriptor(int descriptor) {
  throw Error(ENOTSUP, "use", "descriptor " + std::to_string(descriptor) + " in a simulation");
}

}  // namespace

std::unique_ptr<ListenerCore> BackEnd::adopt_tcp_listener(int descriptor, Address& /*address*/) {
  refuse_descriptor(descriptor);
}
std::unique_ptr<ListenerCore> BackEnd::adopt_unix_listener(int descriptor) {
  refuse_descriptor(descriptor);
}
StreamCore& BackEnd::adopt_tcp(int descriptor) { refuse_descriptor(descriptor); }
StreamCore& BackEnd::adopt_unix(int descriptor) { refuse_descriptor(descriptor); }

void BackEnd::fill_unpredictably(std::span<std::byte> bytes) {
  for (std::byte& each : bytes) each = static_cast<std::byte>(rng().next());
}

BackEnd& BackEnd::current() {
  Loop& loop = Loop::current();
  if (loop.extension() == nullptr) loop.extend(uv::make_back_end(loop));
  return static_cast<BackEnd&>(*loop.extension());
}

}  // namespace coracle::net
