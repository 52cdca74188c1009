// The metrics of a Raft server, for Prometheus. Library Coracle::raft_metrics.
//
//   net::Metrics metrics;              // net/metrics.h
//   raft::add_metrics(metrics, node);
//
// docs/reference/metrics.md lists them.
#pragma once

#include <coracle/net/metrics.h>
#include <coracle/raft/node.h>

namespace coracle::raft {

// Includes the metrics of `node`.
//   Borrows    `node`, as long as metrics.text() may be called.
//   Requires   that text() is only called on the loop of `node`.
void add_metrics(net::Metrics& metrics, const Node& node);

}  // namespace coracle::raft
