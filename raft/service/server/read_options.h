// How a request over HTTP asks for a local read.
#pragma once

#include <optional>

#include <coracle/net/http_request.h>
#include <coracle/raft/local_read.h>

namespace coracle::raft::service_detail {

// Return     the bounds in the headers of a query, and in the URL of /readyz; nothing for a
//            linearizable read.
//   Throw      HttpError (400) for a malformed value.
[[nodiscard]] std::optional<ReadBounds> bounds_in_headers(const net::HttpRequest& request);
[[nodiscard]] std::optional<ReadBounds> bounds_in_url(const net::HttpRequest& request);

}  // namespace coracle::raft::service_detail
