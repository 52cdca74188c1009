#include "apps/examples/etcd/transactions.h"

#include <algorithm>
#include <compare>
#include <map>

#include "apps/examples/etcd/errors.h"

namespace etcd {
namespace {

using Branch = google::protobuf::RepeatedPtrField<pb::RequestOp>;

// A small request can ask for the same keys thousands of times. In apply(), that would exhaust the
// memory or the time of all servers, and again at each start.
class Allowance {
 public:
  explicit Allowance(std::size_t bytes) : left_(bytes) {}

  void look() { take(16); }
  void copy(const std::string& key, const Record& record, mvccpb::KeyValue& out,
            bool with_value = true) {
    take(64 + key.size() + (with_value ? record.value.size() : 0));
    record.copy_to(out, key, with_value);
  }

 private:
  void take(std::size_t bytes) {
    if (bytes > left_) fail(kResponseTooLarge);
    left_ -= bytes;
  }

  std::size_t left_;
};

// ---- What is wrong in any state ----

// The two branches of a nested transaction may write the same key, because only one of them runs.
void check_duplicates(const Branch& branch) {
  if (branch.size() < 2) return;
  std::map<std::string_view, const pb::RequestOp*> puts;
  std::vector<std::pair<KeyRange, const pb::RequestOp*>> deletions;
  for (const pb::RequestOp& outer : branch) {
    const auto note = [&](const pb::RequestOp& each) {
      if (each.has_request_delete_range())
        deletions.emplace_back(KeyRange(each.request_delete_range()), &outer);
      if (each.has_request_put() &&
          puts.try_emplace(each.request_put().key(), &outer).first->second != &outer)
        fail(kDuplicateKey);
    };
    note(outer);
    for_each_operation(outer.request_txn(), note);
  }
  for (const auto& [range, deleter] : deletions) {
    for (const auto& [key, putter] : range.in(puts)) {
      if (putter != deleter) fail(kDuplicateKey);
    }
  }
}

void check_key(const auto& request) {
  if (request.key().empty()) fail(kEmptyKey);
}

// ---- Which operations run ----

bool holds(const pb::Compare& compare, const Record& record) {
  std::strong_ordering order = std::strong_ordering::equal;
  switch (compare.target()) {
    case pb::Compare::VERSION: order = record.version <=> compare.version(); break;
    case pb::Compare::CREATE: order = record.created <=> compare.create_revision(); break;
    case pb::Compare::MOD: order = record.modified <=> compare.mod_revision(); break;
    case pb::Compare::VALUE: order = record.value <=> compare.value(); break;
    case pb::Compare::LEASE: order = record.lease <=> compare.lease(); break;
    default: fail(kMalformed);
  }
  switch (compare.result()) {
    case pb::Compare::EQUAL: return std::is_eq(order);
    case pb::Compare::NOT_EQUAL: return std::is_neq(order);
    case pb::Compare::GREATER: return std::is_gt(order);
    case pb::Compare::LESS: return std::is_lt(order);
    default: fail(kMalformed);
  }
}

// A missing key compares as zeros, but fails any comparison of values.
bool holds(const pb::Compare& compare, const History& history, Allowance& allowance) {
  bool has_key = false;
  for (const auto& [key, record] : KeyRange(compare).in(history.latest)) {
    allowance.look();
    if (record.version == 0) continue;
    if (!holds(compare, record)) return false;
    has_key = true;
  }
  return has_key || (compare.target() != pb::Compare::VALUE && holds(compare, Record()));
}

// The chosen operations in their order, each with the place for its response.
using Plan = std::vector<std::pair<const pb::RequestOp*, pb::ResponseOp*>>;

void choose(const pb::TxnRequest& txn, const History& history, Allowance& allowance,
            pb::TxnResponse& response, Plan& plan) {
  response.mutable_header();
  response.set_succeeded(std::ranges::all_of(txn.compare(), [&](const pb::Compare& compare) {
    return holds(compare, history, allowance);
  }));
  for (const pb::RequestOp& operation : response.succeeded() ? txn.success() : txn.failure()) {
    pb::ResponseOp* const place = response.add_responses();
    if (operation.has_request_txn()) {
      choose(operation.request_txn(), history, allowance, *place->mutable_response_txn(), plan);
    } else {
      plan.emplace_back(&operation, place);
    }
  }
}

// ---- The operations ----

using Found = std::pair<const std::string*, const Record*>;

std::strong_ordering order_of(const Found& one, const Found& other,
                              pb::RangeRequest::SortTarget target) {
  switch (target) {
    case pb::RangeRequest::VERSION: return one.second->version <=> other.second->version;
    case pb::RangeRequest::CREATE: return one.second->created <=> other.second->created;
    case pb::RangeRequest::MOD: return one.second->modified <=> other.second->modified;
    case pb::RangeRequest::VALUE: return one.second->value <=> other.second->value;
    default: return *one.first <=> *other.first;
  }
}

bool is_wanted(const pb::RangeRequest& request, const Record& record) {
  const auto is_between = [](Revision revision, Revision lowest, Revision highest) {
    return revision >= lowest && (highest == 0 || revision <= highest);
  };
  return !request.count_only() &&
         is_between(record.modified, request.min_mod_revision(), request.max_mod_revision()) &&
         is_between(record.created, request.min_create_revision(), request.max_create_revision());
}

std::size_t limit_of(const pb::RangeRequest& request) {
  return request.limit() > 0 ? static_cast<std::size_t>(request.limit()) : SIZE_MAX;
}

void get(const pb::RangeRequest& request, const History& history, Allowance& allowance,
         pb::RangeResponse& response) {
  const Revision at = history.resolve(request.revision());
  const bool descends = request.sort_order() == pb::RangeRequest::DESCEND;
  const bool sorts = descends || request.sort_target() != pb::RangeRequest::KEY;
  std::vector<Found> found;
  for (const auto& pair : KeyRange(request).in(history.latest)) {
    allowance.look();
    const Record* const record = history.find(pair, at);
    if (record == nullptr) continue;
    response.set_count(response.count() + 1);
    if (is_wanted(request, *record) && (sorts || found.size() <= limit_of(request)))
      found.emplace_back(&pair.first, record);
  }
  if (sorts) {
    std::ranges::sort(found, [&](const Found& one, const Found& other) {
      const std::strong_ordering order = order_of(one, other, request.sort_target());
      return std::is_eq(order) ? *one.first < *other.first : std::is_gt(order) == descends;
    });
  }
  response.set_more(found.size() > limit_of(request));
  if (response.more()) found.resize(limit_of(request));
  for (const auto& [key, record] : found)
    allowance.copy(*key, *record, *response.add_kvs(), !request.keys_only());
  response.mutable_header()->set_revision(history.revision);
}

void put(const pb::PutRequest& request, Revision at, History& history, Allowance& allowance,
         pb::PutResponse& response) {
  Record record{.modified = at,
                .created = at,
                .version = 1,
                .lease = request.lease(),
                .value = request.value()};
  if (const Record* const before = history.find(request.key(), at)) {
    record.created = before->created;
    record.version = before->version + 1;
    if (request.ignore_value()) record.value = before->value;
    if (request.ignore_lease()) record.lease = before->lease;
    if (request.prev_kv()) allowance.copy(request.key(), *before, *response.mutable_prev_kv());
  }
  history.write(request.key(), std::move(record));
  response.mutable_header()->set_revision(at);
}

void erase(const pb::DeleteRangeRequest& request, Revision at, History& history,
           Allowance& allowance, pb::DeleteRangeResponse& response) {
  std::vector<std::string> keys;
  for (const auto& [key, record] : KeyRange(request).in(history.latest)) {
    allowance.look();
    if (record.version == 0) continue;
    if (request.prev_kv()) allowance.copy(key, record, *response.add_prev_kvs());
    keys.push_back(key);
  }
  for (const std::string& key : keys) history.write(key, {.modified = at});
  response.set_deleted(std::ssize(keys));
  response.mutable_header()->set_revision(history.revision);
}

}  // namespace

void check_form(const pb::TxnRequest& txn) {
  for (const pb::Compare& compare : txn.compare()) check_key(compare);
  for (const Branch* branch : {&txn.success(), &txn.failure()}) {
    for (const pb::RequestOp& operation : *branch) {
      switch (operation.request_case()) {
        case pb::RequestOp::kRequestRange: check_key(operation.request_range()); break;
        case pb::RequestOp::kRequestPut: check_key(operation.request_put()); break;
        case pb::RequestOp::kRequestDeleteRange: check_key(operation.request_delete_range()); break;
        case pb::RequestOp::kRequestTxn: check_form(operation.request_txn()); break;
        default: fail(kKeyNotFound);
      }
      const pb::PutRequest& put = operation.request_put();
      if (put.ignore_value() && !put.value().empty()) fail(kValueProvided);
      if (put.ignore_lease() && put.lease() != 0) fail(kLeaseProvided);
      if (!pb::RangeRequest::SortOrder_IsValid(operation.request_range().sort_order()) ||
          !pb::RangeRequest::SortTarget_IsValid(operation.request_range().sort_target()))
        fail(kInvalidSort);
    }
    check_duplicates(*branch);
  }
}

std::uint64_t count_operations(const pb::TxnRequest& txn) {
  std::uint64_t nested = 0;
  for (const Branch* branch : {&txn.success(), &txn.failure()}) {
    for (const pb::RequestOp& each : *branch)
      nested = std::max(nested, count_operations(each.request_txn()));
  }
  return nested + static_cast<std::uint64_t>(
                      std::max({txn.compare_size(), txn.success_size(), txn.failure_size()}));
}

// All comparisons and checks see the state before the transaction.
pb::TxnResponse execute(const pb::TxnRequest& txn, History& history,
                        const std::function<bool(LeaseId)>& has_lease) {
  check_form(txn);
  pb::TxnResponse response;
  Plan plan;
  Allowance allowance(kWriteBytesMax);
  choose(txn, history, allowance, response, plan);
  for (const auto& [operation, place] : plan) {
    const pb::PutRequest& request = operation->request_put();
    if ((request.ignore_value() || request.ignore_lease()) &&
        history.find(request.key(), history.revision) == nullptr)
      fail(kKeyNotFound);
    if (request.lease() != 0 && !has_lease(request.lease())) fail(kLeaseNotFound);
    history.resolve(operation->request_range().revision());
  }
  // Each operation fails before it changes anything. Several work on a copy, in case a later one
  // fails.
  std::optional<History> copy;
  History& target = plan.size() > 1 ? copy.emplace(history) : history;
  const Revision next = history.revision + 1;
  for (const auto& [operation, place] : plan) {
    if (operation->has_request_put()) {
      put(operation->request_put(), next, target, allowance, *place->mutable_response_put());
    } else if (operation->has_request_delete_range()) {
      erase(operation->request_delete_range(), next, target, allowance,
            *place->mutable_response_delete_range());
    } else {
      get(operation->request_range(), target, allowance, *place->mutable_response_range());
    }
  }
  if (copy) history = *std::move(copy);
  response.mutable_header()->set_revision(history.revision);
  return response;
}

pb::TxnResponse evaluate(const pb::TxnRequest& txn, const History& history) {
  check_form(txn);
  pb::TxnResponse response;
  Plan plan;
  Allowance allowance(kReadBytesMax);
  choose(txn, history, allowance, response, plan);
  for (const auto& [operation, place] : plan)
    get(operation->request_range(), history, allowance, *place->mutable_response_range());
  response.mutable_header()->set_revision(history.revision);
  return response;
}

std::optional<std::size_t> response_bytes(const pb::TxnRequest& txn, const History& history,
                                          std::size_t keys_max) {
  constexpr std::size_t kNumbersBytes = 24;
  std::size_t keys = 0;
  std::size_t bytes = 0;
  const auto add_comparisons = [&](const pb::TxnRequest& each) {
    for (const pb::Compare& compare : each.compare()) {
      for ([[maybe_unused]] const auto& pair : KeyRange(compare).in(history.latest)) {
        if (++keys > keys_max) return;
      }
    }
  };
  add_comparisons(txn);
  for_each_operation(txn, [&](const pb::RequestOp& operation) {
    add_comparisons(operation.request_txn());
    const pb::RangeRequest& request = operation.request_range();
    const Revision at = request.revision() > 0 ? request.revision() : history.revision;
    std::size_t left = request.count_only() ? 0 : limit_of(request);
    for (const auto& pair : KeyRange(request).in(history.latest)) {
      if (++keys > keys_max || (left == 0 && keys_max == SIZE_MAX) || bytes > kReadBytesMax) return;
      const Record* const record = history.find(pair, at);
      if (left == 0 || record == nullptr || !is_wanted(request, *record)) continue;
      --left;
      bytes += kNumbersBytes + pair.first.size() + (request.keys_only() ? 0 : record->value.size());
    }
  });
  return keys > keys_max ? std::nullopt : std::optional(bytes);
}

}  // namespace etcd
