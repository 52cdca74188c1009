// File operations on the real disk.
#pragma once

#include <coracle/runtime/core/file_request.h>

namespace coracle::runtime_detail::uv {

// Performs `call`, blocking this thread. Errors are in the result.
[[nodiscard]] FileResult perform_file(const FileCall& call) noexcept;

}  // namespace coracle::runtime_detail::uv
