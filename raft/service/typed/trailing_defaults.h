// Makes a request readable for a server whose structs lack the fields that were added since.
#pragma once

#include <string_view>

#include <coracle/raft/service/typed/method.h>

namespace coracle::raft::service_detail {

// `refusal`: the words of the server's decoder, which are the same in all releases:
// `field "items": element 2: 1 more than the known fields`.
//   Returns    the request without those fields, wherever that struct occurs, if it still decodes
//              to the same value. Else, and for any other refusal, the request as it is.
[[nodiscard]] SharedBytes without_unknown_defaults(const SharedBytes& request, const Type& type,
                                                   std::string_view refusal);

}  // namespace coracle::raft::service_detail
