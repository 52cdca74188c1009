#include <coracle/net/service_manager.h>

#include <coracle/net/core/back_end.h>

namespace coracle::net {

std::vector<PassedSocket> passed_sockets() { return BackEnd::current().passed_sockets(); }

void notify_service_manager(std::string_view state) {
  BackEnd::current().notify_service_manager(state);
}

}  // namespace coracle::net
