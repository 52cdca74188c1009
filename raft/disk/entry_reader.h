// Reads entries back for tasks that must not wait for the disk themselves: the tasks of a role must
// end at once when its epoch does.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

#include <coracle/raft/storage.h>
#include <coracle/runtime/completion.h>
#include <coracle/runtime/condition.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

class EntryReader {
 public:
  // Borrows the storage for its lifetime.
  explicit EntryReader(Storage& storage) : storage_(storage) {}

  // Serves the reads, one after another.
  //   Returns    never.
  //   Throws     Error when the storage fails.
  [[nodiscard]] Task<> run();

  // As Storage::read(), while run() runs.
  //   Canceled   throws at once; the result is dropped.
  [[nodiscard]] Task<std::vector<Entry>> read(LogIndex first, LogIndex last, std::size_t bytes_max);

 private:
  struct Wanted {
    LogIndex first = 0;
    LogIndex last = 0;
    std::size_t bytes_max = 0;
    Completion<std::vector<Entry>> entries{};
  };

  Storage& storage_;
  std::deque<std::shared_ptr<Wanted>> wanted_;
  Condition asked_;
};

}  // namespace coracle::raft
