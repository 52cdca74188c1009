// A measurement as a table, as JSON, and as a page.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <coracle/raft/service/elections/account.h>
#include <coracle/raft/service/elections/measurement.h>
#include <coracle/raft/service/elections/timeout_advice.h>

namespace coracle::raft::service_detail {

class MeasurementReport {
 public:
  // The longest commit around a leader change, or any commit from Measurement::pause_min() on.
  struct Pause {
    Probe probe{};
    std::vector<Account> elections{};
    std::vector<std::string> delays{};  // what was slow meanwhile: `sync on 2 took 1500 ms`
  };

  //   Borrows    both for its lifetime.
  //   Requires   at least one probe.
  MeasurementReport(const MeasurePlan& plan, const Measurement& measurement);

  [[nodiscard]] const std::vector<Pause>& pauses() const { return pauses_; }

  [[nodiscard]] std::string text() const;
  [[nodiscard]] std::string json() const;
  [[nodiscard]] std::string page() const;

 private:
  struct Row {
    std::string name;
    Distribution times;
  };

  void find_pauses();
  [[nodiscard]] std::vector<std::string> delays_during(const Probe& probe) const;
  void make_rows();
  [[nodiscard]] std::optional<Speeds> speeds() const;
  [[nodiscard]] std::string heading() const;
  [[nodiscard]] std::vector<std::string> pause_lines() const;
  [[nodiscard]] std::vector<std::string> advice() const;
  [[nodiscard]] std::vector<std::string> notes() const;
  [[nodiscard]] const Timing& timing() const {
    return measurement_.reports.best_informed().told.timing;
  }

  const MeasurePlan& plan_;
  const Measurement& measurement_;
  std::vector<Pause> pauses_;
  std::vector<Row> rows_;
};

}  // namespace coracle::raft::service_detail
