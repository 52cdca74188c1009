// The earlier place of <coracle/net/redis.h>, with its names in the namespace coracle.
// Programs may rely on what it has always included.
#pragma once

#include <array>
#include <charconv>
#include <concepts>
#include <cstdint>
#include <deque>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/redis.h>
#include <coracle/net/resolve.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/descriptor.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/timeout.h>

namespace coracle {

using net::Redis;
using net::RedisError;
using net::RedisReply;

}  // namespace coracle
