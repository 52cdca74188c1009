// Canceled: the exception that an await throws after its scope was canceled.
#pragma once

namespace coracle {

namespace runtime_detail {
class Scope;
}

// Thrown only by the runtime. Not a std::exception, so that `catch (const std::exception&)` does
// not swallow it. If you catch it, rethrow it: the canceled scope catches it at its end.
class Canceled final {
 private:
  friend class runtime_detail::Scope;
  Canceled() = default;
};

}  // namespace coracle
