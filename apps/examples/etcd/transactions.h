// What a transaction does. Range, Put and DeleteRange are transactions of one operation.
#pragma once

#include <functional>

#include "apps/examples/etcd/history.h"

namespace etcd {

// The largest responses. Each key that a transaction looks at counts a little, too. The first limit
// decides what a command does, so another value needs a new version of the service.
inline constexpr std::size_t kWriteBytesMax = 64 << 20;
inline constexpr std::size_t kReadBytesMax = 2'000'000'000;  // that of protobuf

// Calls `visit` for the operations of both branches, and for those of nested transactions.
void for_each_operation(const pb::TxnRequest& txn, const auto& visit) {
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const pb::RequestOp& operation : *branch) {
      visit(operation);
      if (operation.has_request_txn()) for_each_operation(operation.request_txn(), visit);
    }
  }
}

// Returns    the length of its longest list, plus the largest such count of a nested transaction.
[[nodiscard]] std::uint64_t count_operations(const pb::TxnRequest& txn);

//   Throws     Refused if it is invalid, whatever the state is.
void check_form(const pb::TxnRequest& txn);

// Carries it out in at most one revision. The headers in the response have only the revision.
//   Throws     Refused, and has changed nothing.
[[nodiscard]] pb::TxnResponse execute(const pb::TxnRequest& txn, History& history,
                                      const std::function<bool(LeaseId)>& has_lease);
// The same for one without puts and deletions.
[[nodiscard]] pb::TxnResponse evaluate(const pb::TxnRequest& txn, const History& history);

// Returns    about the size of the response of evaluate(); nothing if that would have to look at
//            more than `keys_max` keys.
[[nodiscard]] std::optional<std::size_t> response_bytes(const pb::TxnRequest& txn,
                                                        const History& history,
                                                        std::size_t keys_max = SIZE_MAX);

}  // namespace etcd
