#include <algorithm>

#include <coracle/raft/service/server/interfaces.h>
#include <coracle/runtime/log.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {

// It looks every minute, because the files may be replaced, and the date may jump.
Task<> warn_of_expiry(const net::Encryption& encryption) {
  for (TimePoint next_warning = now();;) {
    const WallTime date = wall_time_now();
    const WallTime expires = encryption.expires();
    Duration pause = std::chrono::minutes(1);
    if (date >= expires) {
      log_error(
          "event=certificate_expired valid_until={} advice=\"new connections fail: renew the "
          "certificate of this server, or that of its CA\"",
          print_wall_time(expires));
    } else if (date >= encryption.renewal_due() && now() >= next_warning) {
      next_warning = now() + std::chrono::hours(1);
      log_warn(
          "event=certificate_expires valid_until={} advice=\"renew the certificate of this server, "
          "or that of its CA\"",
          print_wall_time(expires));
    }
    if (date < expires) pause = std::min<Duration>(pause, expires - date);
    co_await sleep_for(pause);
  }
}

}  // namespace coracle::raft::service_detail
