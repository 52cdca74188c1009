#include <coracle/net/metrics.h>

#include <mutex>
#include <optional>
#include <vector>

#include <coracle/net/core/back_end.h>
#include <coracle/net/statistics.h>
#include <coracle/runtime/core/back_end.h>
#include <coracle/runtime/core/loop.h>
#include <coracle/runtime/core/loop_statistics.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/version.h>

namespace coracle::net {

using runtime_detail::LoopStatistics;
using runtime_detail::ProcessUsage;

namespace {

void write_process(MetricWriter& out, const ProcessUsage& usage) {
  out.counter("process_cpu_seconds_total", "CPU time of the process, in user and kernel mode",
              in_seconds(usage.cpu_time));
  out.gauge("process_resident_memory_bytes", "Physical memory that the process uses",
            usage.resident_bytes);
  out.gauge("process_virtual_memory_bytes", "Virtual memory that the process uses",
            usage.virtual_bytes);
  out.gauge("process_open_fds", "Open file descriptors", usage.open_descriptors);
  out.gauge("process_max_fds", "The limit on open file descriptors", usage.descriptors_max);
  out.gauge("process_start_time_seconds", "When the process was started, in seconds since 1970",
            in_seconds(usage.started.time_since_epoch()));
}

// What a loop does now. After its end, this is 0.
void write_present(MetricWriter& out, const LoopStatistics& loop, const Statistics& net) {
  const bool runs = loop.runs.value() > 0;
  const auto gauge = [&](std::string_view name, std::string_view help, const Tally& value) {
    out.gauge(name, help, runs ? value.value() : 0);
  };
  gauge("coracle_loops", "Event loops that run", loop.runs);
  gauge("coracle_loop_tasks", "Tasks that were spawned and have not ended", loop.tasks);
  gauge("coracle_loop_timers", "Timeouts and sleeps in progress", loop.timers);
  gauge("coracle_blocking_calls", "Calls of run_blocking() in progress", loop.blocking_calls);
  gauge("coracle_file_operations", "File operations in progress", loop.file_operations);
  gauge("coracle_net_connections", "Open connections", net.connections);
  gauge("coracle_net_held_bytes", "Large messages that count against memory budgets",
        net.held_bytes);
  net.rpc_methods.for_each([&](const std::string& name, const RequestStatistics& method) {
    out.gauge("coracle_rpc_requests", "RPC requests in progress on this server",
              runs ? method.in_progress.value() : 0, {{"method", name}});
  });
  net.http_routes.for_each([&](const std::string& name, const RequestStatistics& route) {
    out.gauge("coracle_http_requests", "HTTP requests in progress on this server",
              runs ? route.in_progress.value() : 0, {{"route", name}});
  });
}

std::string_view name_of(FileAction action) {
  switch (action) {
    case FileAction::read: return "read";
    case FileAction::write: return "write";
    case FileAction::datasync:
    case FileAction::sync_directory: return "sync";
    default: return "other";
  }
}

void write_past(MetricWriter& out, const LoopStatistics& loop) {
  out.histogram("coracle_loop_iteration_seconds",
                "How long an iteration of the loop took, without the time in which it waited",
                loop.iteration_seconds);
  out.counter("coracle_loop_resumptions_total", "How often a task was resumed", loop.resumptions);
  for (std::size_t action = 0; action < kFileActions; ++action) {
    const std::string_view operation = name_of(static_cast<FileAction>(action));
    out.counter("coracle_file_operations_total", "File operations that have ended",
                loop.files_ended[action], {{"operation", operation}});
    out.counter("coracle_file_failures_total", "File operations that failed",
                loop.files_failed[action], {{"operation", operation}});
  }
  out.histogram("coracle_file_sync_seconds", "How long the disk took for each sync",
                loop.sync_seconds);
}

void write_past(MetricWriter& out, const Statistics& net) {
  out.counter("coracle_net_accepted_total", "Connections that were accepted", net.accepted);
  out.counter("coracle_net_accept_failures_total", "Connections that could not be accepted",
              net.accept_failures);
  out.counter("coracle_net_connected_total", "Connections that this process has made",
              net.connected);
  out.counter("coracle_net_connect_failures_total",
              "Attempts to connect that failed or were canceled", net.connect_failures);
  out.counter("coracle_net_received_bytes_total", "Bytes received over connections",
              net.received_bytes);
  out.counter("coracle_net_sent_bytes_total", "Bytes sent over connections", net.sent_bytes);
  net.rpc_methods.for_each([&out](const std::string& name, const RequestStatistics& method) {
    const MetricLabels labels = {{"method", name}};
    out.histogram("coracle_rpc_request_seconds", "How long the server took for each RPC request",
                  method.seconds, labels);
    out.counter("coracle_rpc_request_failures_total",
                "RPC requests that were answered with an error, or canceled", method.failures,
                labels);
  });
  net.http_routes.for_each([&out](const std::string& name, const RequestStatistics& route) {
    const MetricLabels labels = {{"route", name}};
    out.histogram("coracle_http_request_seconds", "How long the server took for each HTTP request",
                  route.seconds, labels);
    out.counter("coracle_http_request_failures_total",
                "HTTP requests that were answered with a status of 500 or more, or canceled",
                route.failures, labels);
  });
}

void write_past(MetricWriter& out, LimitStatistics& limits) {
  const std::lock_guard lock(limits.mutex);
  for (const auto& [name, limit] : limits.by_name) {
    const MetricLabels labels = {{"limit", name}};
    out.counter("coracle_limit_refusals_total",
                "Requests and connections that a limit has refused or ended", limit.refusals,
                labels);
    out.counter("coracle_limit_long_waits_total", "Waits of over a second that a limit has caused",
                limit.long_waits, labels);
  }
}

}  // namespace

struct Metrics::Parts {
  struct LoopNumbers {
    std::shared_ptr<const LoopStatistics> loop;
    std::shared_ptr<const Statistics> net;
  };

  std::mutex mutex;  // of both
  std::vector<LoopNumbers> loops;
  std::vector<Source> sources;
};

Metrics::Metrics() : parts_(std::make_unique<Parts>()) {
  if (Loop::current_or_null() != nullptr) add_loop();
}
Metrics::~Metrics() = default;

void Metrics::add_loop() {
  declare_limits({"backlog_bytes_max", "bad_message", "body_bytes_max", "calls_max",
                  "connections_max", "descriptors", "handshakes_max", "held_bytes_max",
                  "lasting_connections_max", "message_bytes_max", "partial_bytes_max",
                  "running_bytes_max", "silence_max", "streams_max", "unread_bytes_max"});
  Parts::LoopNumbers numbers{.loop = Loop::current().shared_statistics(),
                             .net = BackEnd::current().shared_statistics()};
  const std::lock_guard lock(parts_->mutex);
  parts_->loops.push_back(std::move(numbers));
}

void Metrics::add(Source source) {
  const std::lock_guard lock(parts_->mutex);
  parts_->sources.push_back(std::move(source));
}

std::string Metrics::text() const {
  MetricWriter out;
  out.gauge("coracle_build_info", "Always 1; the label has the version of Coracle", 1,
            {{"version", std::string(version())}});
  const std::optional<ProcessUsage> usage = Loop::current().back_end().process_usage();
  if (usage) write_process(out, *usage);
  if (const std::optional<runtime_detail::MemoryUse> memory =
          Loop::current().back_end().memory_use()) {
    out.gauge("coracle_memory_limit_bytes", "The memory of the container, or else of the machine",
              memory->bytes_max);
  }
  const std::lock_guard lock(parts_->mutex);
  for (const Parts::LoopNumbers& each : parts_->loops) {
    write_present(out, *each.loop, *each.net);
    write_past(out, *each.loop);
    write_past(out, *each.net);
    write_past(out, *each.loop->limits);
  }
  for (const Source& source : parts_->sources) source(out);
  return out.text();
}

}  // namespace coracle::net
