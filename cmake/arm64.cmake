# The toolchain of the preset arm64: Debian's cross compiler, with libraries for ARM that are unpacked
# into build/packages. Programs find them there without any setting, so tests can start each other.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)

function(coracle_unpack folder)
  execute_process(COMMAND ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/unpack ${ARGN}
    OUTPUT_VARIABLE said OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(${folder} ${said} PARENT_SCOPE)
endfunction()

set(packages libuv1-dev libmsgpack-cxx-dev libspdlog-dev libxxhash-dev nlohmann-json3-dev
  libcli11-dev libgtest-dev librapidcheck-dev libsqlite3-dev libssl-dev zlib1g-dev prometheus-cpp-dev
  libtomlplusplus-dev libsimdjson-dev)
if(EXISTS /usr/include/llhttp.h)  # otherwise it is built from this machine's sources
  list(APPEND packages libllhttp-dev)
endif()
coracle_unpack(CMAKE_SYSROOT --for arm64 ${packages})
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(libraries ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${libraries}/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)

# Debian 12 has the C library in /lib. The old kind of rpath also applies to what libraries need.
string(APPEND libraries :${CMAKE_SYSROOT}/lib/aarch64-linux-gnu)
file(GLOB loader ${CMAKE_SYSROOT}/lib/aarch64-linux-gnu/ld-linux-aarch64.so.1
  ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/ld-linux-aarch64.so.1)
set(CMAKE_EXE_LINKER_FLAGS_INIT
  "-Wl,--dynamic-linker=${loader},-rpath=${libraries},-rpath-link=${libraries},--disable-new-dtags")

# Installed, qemu would register itself for the whole machine. Since Debian 13, the first package has
# only links to the second.
coracle_unpack(qemu qemu-user-static qemu-user)
set(CMAKE_CROSSCOMPILING_EMULATOR ${qemu}/usr/bin/qemu-aarch64-static)
