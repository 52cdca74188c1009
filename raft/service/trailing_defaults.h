// Makes a request readable for a server whose structs lack the fields that were added since.
#pragma once

#include <coracle/raft/service/method.h>

namespace coracle::service_detail {

// Returns    the request without those last fields of each struct that have their defaults wherever
//            that struct occurs. It decodes to the same value.
[[nodiscard]] raft::SharedBytes without_trailing_defaults(const raft::SharedBytes& request,
                                                          const Type& type);

}  // namespace coracle::service_detail
