// A history of the operations on a replicated map, as its clients saw them: the requests, the
// answers and their times. Tests write it, in virtual time or against real processes.
// check_linearizability() reads it, and other checkers can read it as JSON lines.
//
// There is one JSON object per line and operation, in the order of invocation. Times are
// nanoseconds on the clock of the program that wrote it. Only these fields are allowed:
//
//   "client"     number: the client; it may have several operations in progress
//   "op"         "get", "put", "append", "cas" (compare and set) or "delete"
//   "key"        text
//   "value"      text: what put stores, append adds at the end, cas stores; absent for get, delete
//   "expected"   cas only: the text that must be the current value; null if the key must be absent
//   "invoked"    number: when the client sent the request
//   "completed"  number: when the answer came; null if the outcome is unknown
//   "outcome"    "ok", "failed" (it never took effect and never will) or "unknown" (it may take
//                effect at any time after its invocation, or never)
//   "found"      the value before the operation took effect: text, or null for no such key.
//                Required for every get that is ok, optional for other operations that are ok; else
//                absent
//   "swapped"    for every cas that is ok, else absent: whether it found what it expected
//
// A text that is not UTF-8 is written as {"hex": "00ff"}. Appending to an absent key creates it;
// deleting an absent key does nothing. Both are ok.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/runtime/core/build_mode.h>
#include <coracle/runtime/time.h>

namespace coracle::raft::sim {

enum class OperationKind : std::uint8_t { get, put, append, compare_and_set, remove };
enum class OperationOutcome : std::uint8_t { ok, failed, unknown };

// The value of a key; nothing means that there is no such key.
using MapValue = std::optional<std::string>;

// The fields have the same meaning as in JSON, see above.
struct ClientOperation {
  std::uint64_t client = 0;
  OperationKind kind = OperationKind::get;
  std::string key{};
  std::string value{};
  MapValue expected{};

  TimePoint invoked{};
  TimePoint completed = kNever;  // kNever if the outcome is unknown
  OperationOutcome outcome = OperationOutcome::unknown;
  std::optional<MapValue> found{};  // outer optional empty: unknown; inner one empty: no such key
  std::optional<bool> swapped{};

  friend bool operator==(const ClientOperation&, const ClientOperation&) = default;
};

// The answer to an operation that has taken effect.
struct OperationAnswer {
  std::optional<MapValue> found{};
  std::optional<bool> swapped{};
};

// Returns    a readable summary of the request and the answer: `put "x" = "1": ok`.
[[nodiscard]] std::string print_operation(const ClientOperation& operation);

// Returns    the value in quotes, cut if it is long; `nothing` for no such key.
[[nodiscard]] std::string print_value(const MapValue& value);

// Returns    what contradicts the meaning of the fields, e.g. an answer without an outcome; empty
//            if nothing does.
[[nodiscard]] std::string misfit(const ClientOperation& operation);

// Returns    the operation as one line of JSON, without the newline.
//   Requires   no misfit.
[[nodiscard]] std::string to_json(const ClientOperation& operation);

// A history that grows. Record an invocation before the request is sent, and a completion after the
// answer has arrived. Events are dated in the order in which they are recorded: if the clock has
// not moved in between, or went back, the later one is dated a nanosecond after the earlier one.
// Belongs to one thread.
class History {
 public:
  // A client sends a request. The outcome is unknown until complete() or fail() is called, if ever.
  //   Returns    the operation's number: 0, 1, 2, ...
  //   Requires   that `asked` has no times, outcome or answer yet.
  std::size_t invoke(ClientOperation asked, TimePoint at);

  // The client has its answer: the operation took effect.
  //   Requires   an operation without an outcome, and an answer that fits its kind.
  void complete(std::size_t operation, OperationAnswer answer, TimePoint at);

  // It is certain that the operation did not take effect and never will. A lost connection does not
  // prove that.
  //   Requires   an operation without an outcome.
  void fail(std::size_t operation, TimePoint at);

  // Returns    all operations so far, in the order of invocation.
  [[nodiscard]] const std::vector<ClientOperation>& operations() const { return operations_; }

  // Returns    all operations, a line each.
  [[nodiscard]] std::string to_json_lines() const;

 private:
  [[nodiscard]] TimePoint stamp(TimePoint at);
  ClientOperation& open_operation(std::size_t operation);

  std::vector<ClientOperation> operations_;
  TimePoint latest_ = TimePoint::min();
};

// Reads JSON lines from to_json_lines() or another program; several histories may follow each
// other.
//   Returns    the operations in the order of the lines.
//   Throws     Error that names the first invalid line, and says what is wrong with it.
[[nodiscard]] std::vector<ClientOperation> parse_json_lines(std::string_view text);

}  // namespace coracle::raft::sim
