// The earlier place of <coracle/net/postgres.h>, with its names in the namespace coracle.
// Programs may rely on what it has always included.
#pragma once

#include <array>
#include <charconv>
#include <concepts>
#include <cstdlib>
#include <map>
#include <memory>
#include <new>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coracle/net/postgres.h>
#include <coracle/net/resolve.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/descriptor.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/mutex.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run_blocking.h>
#include <coracle/runtime/semaphore.h>
#include <coracle/runtime/shielded.h>
#include <coracle/runtime/task.h>
#include <coracle/runtime/timeout.h>

namespace coracle {

using net::PostgresConnection;
using net::PostgresError;
using net::PostgresPool;
using net::PostgresResult;
using net::PostgresValue;
using net::to_postgres;

}  // namespace coracle
