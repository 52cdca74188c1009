// The options of a request over HTTP: for a local read, and others that are durations.
#pragma once

#include <optional>
#include <string_view>

#include <coracle/net/http_request.h>
#include <coracle/raft/local_read.h>

namespace coracle::raft::service_detail {

// Return     the bounds in the headers of a query, and in the URL of /readyz; nothing for a
//            linearizable read.
//   Throw      HttpError (400) for a malformed value.
[[nodiscard]] std::optional<ReadBounds> bounds_in_headers(const net::HttpRequest& request);
[[nodiscard]] std::optional<ReadBounds> bounds_in_url(const net::HttpRequest& request);

// Returns    nothing without that header.
//   Throws     HttpError (400) for a malformed value.
[[nodiscard]] std::optional<Duration> duration_in_header(const net::HttpRequest& request,
                                                         std::string_view name);

}  // namespace coracle::raft::service_detail
