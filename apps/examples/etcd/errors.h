// etcd's errors. Its clients recognize them by their code and their exact text.
#pragma once

#include <string>

#include <coracle/net/grpc_status.h>
#include <coracle/raft/service.h>

namespace etcd {

using Code = coracle::net::GrpcCode;

struct Failure {
  Code code;
  const char* text;
  const char* prefix = "etcdserver: ";
};

inline constexpr Failure kMalformed{Code::invalid_argument, "request is malformed"},
    kEmptyKey{Code::invalid_argument, "key is not provided"},
    kKeyNotFound{Code::invalid_argument, "key not found"},
    kValueProvided{Code::invalid_argument, "value is provided"},
    kLeaseProvided{Code::invalid_argument, "lease is provided"},
    kInvalidSort{Code::invalid_argument, "invalid sort option"},
    kTooManyOperations{Code::invalid_argument, "too many operations in txn request"},
    kDuplicateKey{Code::invalid_argument, "duplicate key given in txn request"},
    kTooLarge{Code::invalid_argument, "request is too large"},
    kCompacted{Code::out_of_range, "mvcc: required revision has been compacted"},
    kFutureRevision{Code::out_of_range, "mvcc: required revision is a future revision"},
    kLeaseTooLong{Code::out_of_range, "too large lease TTL"},
    kLeaseNotFound{Code::not_found, "requested lease not found"},
    kLeaseExists{Code::failed_precondition, "lease already exists"},
    kNotLeader{Code::failed_precondition, "not leader"},
    kBadTransferee{Code::failed_precondition, "bad leader transferee"},
    kNoAuth{Code::failed_precondition, "authentication is not enabled"},
    kNoSpace{Code::resource_exhausted, "mvcc: database space exceeded"},
    kTooManyRequests{Code::resource_exhausted, "too many requests"},
    kResponseTooLarge{Code::resource_exhausted, "request touches too much data: split it"},
    kNoLeader{Code::unavailable, "no leader"}, kStopped{Code::unavailable, "server stopped"},
    kTimeout{Code::unavailable, "request timed out"},
    kLeaderFailed{Code::unavailable, "request timed out, possibly due to previous leader failure"},
    kUnimplemented{Code::unimplemented, "this server does not have that method"};

// etcd serves no connection while it starts, and this is what its Go client then sees. After no
// other error does that client repeat a write, at another server.
inline constexpr Failure kStarting{Code::unavailable, "there is no connection available", ""};

inline int http_status_of(Code code) {
  switch (code) {
    case Code::not_found: return 404;
    case Code::failed_precondition: return 412;
    case Code::resource_exhausted: return 429;
    case Code::unimplemented: return 501;
    case Code::unavailable: return 503;
    default: return 400;
  }
}

// Only a Refused gets from apply() to the server that has the client, so all errors are one.
[[noreturn]] inline void fail(const Failure& failure) {
  throw coracle::raft::Refused(to_string(failure.code), std::string(failure.prefix) + failure.text,
                               http_status_of(failure.code));
}

inline Code code_of(const coracle::raft::Refused& refused) {
  for (int code = 1; code <= static_cast<int>(Code::unauthenticated); ++code) {
    if (to_string(static_cast<Code>(code)) == refused.code()) return static_cast<Code>(code);
  }
  return Code::unknown;
}

}  // namespace etcd
