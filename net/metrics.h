// Metrics for Prometheus: those of runtime/ and net/, and your own. Library Coracle::metrics.
//
//   net::Metrics metrics;                // in a task: includes its loop, and the process
//   metrics.add([&](net::MetricWriter& out) {
//     out.counter("shop_orders_total", "Orders that were paid", orders);
//     out.gauge("shop_carts", "Customers who have not paid yet", carts.size());
//     out.histogram("shop_payment_seconds", "How long payments took", payment_times);
//   });
//   std::string page = metrics.text();   // the answer to GET /metrics, as kMetricsContentType
//
// Services keep plain numbers (runtime/core/tally.h if several threads use them) and histograms
// (runtime/histogram.h), which cost next to nothing; they become text only when somebody asks.
// docs/reference/metrics.md lists all metrics of Coracle.
// https://prometheus.io/docs/practices/naming/ says how to name your own.
#pragma once

#include <concepts>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coracle/runtime/core/tally.h>
#include <coracle/runtime/histogram.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

// The content type of Metrics::text() in HTTP.
inline constexpr std::string_view kMetricsContentType = "text/plain; version=0.0.4; charset=utf-8";

// Names and values, as in {{"role", "leader"}}. A value may be any text, but each new one is a new
// time series for Prometheus: never use what clients send.
using MetricLabels = std::initializer_list<std::pair<std::string_view, std::string_view>>;

// A Tally, or any number. Times are in seconds: see in_seconds().
template <class T>
concept MetricValue = std::is_arithmetic_v<T> || std::same_as<T, Tally>;

// Returns    a span of time as metrics show it.
[[nodiscard]] constexpr double in_seconds(Duration span) {
  return std::chrono::duration<double>(span).count();
}

// Receives the present values of metrics. Values with the same name and labels are added up, so
// several loops, or several objects of a kind, can report the same metric.
class MetricWriter {
 public:
  MetricWriter();
  MetricWriter(const MetricWriter&) = delete;
  MetricWriter& operator=(const MetricWriter&) = delete;
  ~MetricWriter();

  // Write a number that only grows, one that goes up and down, and a distribution.
  //   Requires   a `name` of letters, digits and `_`, always with the same kind and help text; that
  //              the name of a counter ends with `_total`; histograms with the same bounds.
  void counter(std::string_view name, std::string_view help, const MetricValue auto& value,
               MetricLabels labels = {}) {
    add_counter(name, help, number(value), labels);
  }
  void gauge(std::string_view name, std::string_view help, const MetricValue auto& value,
             MetricLabels labels = {}) {
    add_gauge(name, help, number(value), labels);
  }
  void histogram(std::string_view name, std::string_view help, const Histogram& values,
                 MetricLabels labels = {});

  // Returns    everything so far, in Prometheus' text format, each metric where it was first
  //            written.
  [[nodiscard]] std::string text() const;

 private:
  struct Families;

  static double number(const Tally& value) { return static_cast<double>(value.value()); }
  static double number(auto value) { return static_cast<double>(value); }
  void add_counter(std::string_view name, std::string_view help, double value, MetricLabels labels);
  void add_gauge(std::string_view name, std::string_view help, double value, MetricLabels labels);

  std::unique_ptr<Families> families_;
};

// What one service reports. Several loops may share it.
class Metrics {
 public:
  // Includes the current loop, if there is one.
  Metrics();
  Metrics(const Metrics&) = delete;
  Metrics& operator=(const Metrics&) = delete;
  ~Metrics();

  // Includes the current loop. For run_on_threads(): make the metrics before the loops, and call
  // this once in each of them. What a loop has counted stays included after its end.
  //   Requires   a current loop that is not included yet.
  void add_loop();

  // Adds metrics. `source` is called for each text(), on the thread that asks for it.
  //   Borrows    what `source` refers to, as long as text() may be called.
  //   Requires   a function that does not throw.
  using Source = std::function<void(MetricWriter& out)>;
  void add(Source source);

  // Returns    all metrics, in Prometheus' text format.
  //   Requires   a current loop; if there are sources, one on which they may be called.
  [[nodiscard]] std::string text() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace coracle::net
