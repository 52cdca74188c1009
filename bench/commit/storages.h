// Storages for measurements: one that counts writes and can be slowed down, and one that stores
// nothing.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coracle/raft/storage.h>
#include <coracle/runtime/sleep.h>

namespace coracle::bench::commit {

// Counts since the start.
struct Stored {
  std::uint64_t writes = 0;  // each ends with one datasync, rarely more
  std::uint64_t entries = 0;
};

// Wraps another storage, and makes each write take `delay` longer.
class CountingStorage final : public raft::Storage {
 public:
  // Keeps a reference to `inner`.
  CountingStorage(raft::Storage& inner, Duration delay) : inner_(inner), delay_(delay) {}

  [[nodiscard]] std::string name() const override { return inner_.name(); }
  [[nodiscard]] raft::Identity identity() const override { return inner_.identity(); }
  [[nodiscard]] const raft::Recovered& recovered() const override { return inner_.recovered(); }
  [[nodiscard]] const std::vector<std::string>& repairs() const override {
    return inner_.repairs();
  }
  [[nodiscard]] Task<> write(std::span<const raft::Change> changes) override {
    if (delay_ > Duration::zero()) co_await sleep_for(delay_);
    co_await inner_.write(changes);
    ++stored_.writes;
    for (const raft::Change& change : changes) {
      if (std::holds_alternative<raft::AppendedEntry>(change.what)) ++stored_.entries;
    }
  }
  [[nodiscard]] Task<std::vector<raft::Entry>> read(raft::LogIndex first, raft::LogIndex last,
                                                    std::size_t bytes_max) override {
    return inner_.read(first, last, bytes_max);
  }
  [[nodiscard]] raft::Space space() const override { return inner_.space(); }
  [[nodiscard]] Task<> reserve() override { return inner_.reserve(); }
  [[nodiscard]] bool needs_reserve() const override { return inner_.needs_reserve(); }

  [[nodiscard]] const Stored& stored() const { return stored_; }

 private:
  raft::Storage& inner_;
  const Duration delay_;
  Stored stored_;
};

// Keeps everything in memory: shows what a cluster could do if disks took no time.
class MemoryStorage final : public raft::Storage {
 public:
  MemoryStorage(raft::ServerId self, const raft::Membership& members)
      : identity_{.cluster = members.cluster,
                  .self = self,
                  .incarnation = {.directory = self, .start = 1}},
        recovered_{.configurations = raft::Configurations(members), .starts = {.draws = {1}}} {}

  [[nodiscard]] std::string name() const override { return "memory"; }
  [[nodiscard]] raft::Identity identity() const override { return identity_; }
  [[nodiscard]] const raft::Recovered& recovered() const override { return recovered_; }
  [[nodiscard]] const std::vector<std::string>& repairs() const override { return repairs_; }
  [[nodiscard]] Task<> write(std::span<const raft::Change> changes) override {
    for (const raft::Change& change : changes) {
      if (const auto* appended = std::get_if<raft::AppendedEntry>(&change.what)) {
        entries_.push_back(appended->entry);
      } else if (const auto* truncated = std::get_if<raft::Truncation>(&change.what)) {
        entries_.resize(truncated->last.index);
      }
    }
    co_return;
  }
  [[nodiscard]] Task<std::vector<raft::Entry>> read(raft::LogIndex first, raft::LogIndex last,
                                                    std::size_t /*bytes_max*/) override {
    co_return std::vector<raft::Entry>(entries_.begin() + static_cast<std::ptrdiff_t>(first - 1),
                                       entries_.begin() + static_cast<std::ptrdiff_t>(last));
  }

 private:
  const raft::Identity identity_;
  const raft::Recovered recovered_;
  const std::vector<std::string> repairs_;
  std::vector<raft::Entry> entries_;
};

}  // namespace coracle::bench::commit
