// Loads each plugin on its command line, as Python loads its modules, and calls it: on a thread
// that is older than the plugin, and on a new one. Knows nothing of Coracle.
#include <dlfcn.h>

#include <cstdio>
#include <span>
#include <thread>

int main(int argc, char** argv) {
  for (const char* path : std::span(argv + 1, argv + argc)) {
    void* const plugin = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (plugin == nullptr) return std::puts(dlerror());
    const auto doubled = reinterpret_cast<int (*)(int)>(dlsym(plugin, "doubled"));
    std::printf("%d\n", doubled(1));
    std::thread([doubled] { std::printf("%d\n", doubled(21)); }).join();
    dlclose(plugin);
    if (dlopen(path, RTLD_NOW | RTLD_NOLOAD) == nullptr) std::puts("unloaded");
  }
}
