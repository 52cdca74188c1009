// The compiler settings that a program must share with the library that it links: C++20, the
// debug checks, and the layout of the standard library's types. Internal.
#pragma once

#if __cplusplus < 202002L
#error "Coracle needs C++20: compile with -std=c++20 or later"
#endif

// A program and the library must be compiled with the same CORACLE_ definitions, because a frame
// may be allocated by one and released by the other. CMake's targets and pkg-config pass them on.
// If you set your own flags and they differ, the program does not link, because the definitions are
// part of the symbol names: `coracle::built_with_debug_checks::...` in the linker's message shows
// which ones the program was compiled with.
#if defined(CORACLE_DEBUG_CHECKS) && defined(CORACLE_SANITIZED)
#define CORACLE_BUILD_MODE built_with_debug_checks_and_sanitizers
#elif defined(CORACLE_DEBUG_CHECKS)
#define CORACLE_BUILD_MODE built_with_debug_checks
#elif defined(CORACLE_SANITIZED)
#define CORACLE_BUILD_MODE built_with_sanitizers
#else
#define CORACLE_BUILD_MODE built_without_debug_checks
#endif

// The same for the macros of libstdc++ that change its containers and strings, which our types have
// as members. So each header with a container as a member includes this one.
#include <cstddef>
#if defined(_GLIBCXX_USE_CXX11_ABI) && _GLIBCXX_USE_CXX11_ABI == 0 && defined(_GLIBCXX_DEBUG)
#define CORACLE_LAYOUT_MODE with_GLIBCXX_DEBUG_and_GLIBCXX_USE_CXX11_ABI_0
#elif defined(_GLIBCXX_USE_CXX11_ABI) && _GLIBCXX_USE_CXX11_ABI == 0
#define CORACLE_LAYOUT_MODE with_GLIBCXX_USE_CXX11_ABI_0
#elif defined(_GLIBCXX_DEBUG)
#define CORACLE_LAYOUT_MODE with_GLIBCXX_DEBUG
#else
#define CORACLE_LAYOUT_MODE without_GLIBCXX_macros
#endif

namespace coracle::layout_detail::inline CORACLE_LAYOUT_MODE {

// The library defines it only for its own layout.
bool is_layout_of_library();

// So that the linker also notices a program without a coroutine.
#if defined(_GLIBCXX_DEBUG) || (defined(_GLIBCXX_USE_CXX11_ABI) && _GLIBCXX_USE_CXX11_ABI == 0)
inline const bool kIsChecked = is_layout_of_library();
#endif

}  // namespace coracle::layout_detail::inline CORACLE_LAYOUT_MODE
