// The earlier place of <coracle/net/redis.h>, with its names in the namespace coracle.
#pragma once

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
