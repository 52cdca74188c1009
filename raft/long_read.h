// A query that goes on while commands are applied (docs/guide/large-state.md).
//
//   raft::LongRead<std::size_t> query(Count count) const {
//     return raft::long_read(count_jobs, jobs, count.state);  // `jobs` is a StateTable
//   }
#pragma once

#include <functional>
#include <iterator>
#include <memory>
#include <span>
#include <tuple>
#include <type_traits>
#include <utility>

namespace coracle::raft::service_detail {

template <class T>
inline constexpr bool kOnlyRefers =
    std::is_pointer_v<T> || std::input_or_output_iterator<T> ||
    std::ranges::enable_borrowed_range<T> || !std::is_same_v<std::unwrap_reference_t<T>, T>;

}  // namespace coracle::raft::service_detail

namespace coracle::raft {

// What such a query returns. Its clients get a Reply.
template <class Reply>
class [[nodiscard]] LongRead {
 public:
  // Does the work on this thread, as for a unit test.
  [[nodiscard]] Reply get() const { return work_(); }

  // Mechanism.
  explicit LongRead(std::function<Reply()> work) : work_(std::move(work)) {}

 private:
  std::function<Reply()> work_;
};

// Copies the arguments now, which takes no time for a StateTable. After the query has returned, a
// worker thread calls `function` with them, encodes its reply, and frees them. So the reply is as
// linearizable as that of any query. `function` may throw Refused.
//   Requires   arguments that own their data: no views of the state or the request.
template <class Function, class... Arguments>
auto long_read(Function function, Arguments... arguments) {
  static_assert(std::is_empty_v<Function> || std::is_pointer_v<Function>,
                "the state changes while this function runs, so it must capture nothing: pass "
                "tables and values as further arguments");
  static_assert(!(service_detail::kOnlyRefers<Arguments> || ...),
                "this function outlives the query: pass tables, std::strings and other values, not "
                "pointers, iterators or views");
  using Reply = std::remove_cvref_t<std::invoke_result_t<Function, const Arguments&...>>;
  static_assert(!std::is_void_v<Reply>, "the function must return the reply");
  auto copies = std::make_shared<const std::tuple<Arguments...>>(std::move(arguments)...);
  return LongRead<Reply>(
      [function, copies = std::move(copies)]() -> Reply { return std::apply(function, *copies); });
}

}  // namespace coracle::raft
