// A client of the demo, whose requests the page shows.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include <coracle/raft/client.h>
#include <coracle/raft/service/flags/members_flag.h>
#include <coracle/raft/service/typed/definition.h>
#include <coracle/raft/service/view/live_view.h>

namespace coracle::raft::service_detail {

class DemoClient {
 public:
  //   Borrows    both for its lifetime.
  DemoClient(const Members& members, LiveView& view) : members_(members), view_(view) {}

  // Returns    a client of all servers that there are now.
  [[nodiscard]] std::shared_ptr<Client> get();

  // Shows `text` as a request, once `answering` has used the client, and then its answer.
  //   Returns    that answer, or the message of what it throws.
  [[nodiscard]] Task<std::string> show(std::string text, Task<std::string> answering);

  // Sends random commands, one after the other, 20 a second at most.
  //   Returns    why it cannot.
  //   Canceled   throws.
  //   Requires   a service with random_request().
  [[nodiscard]] Task<std::string> write_steadily(const Definition& service);

 private:
  void note_attempt(const net::HostPort& server, bool writes);

  const Members& members_;
  LiveView& view_;
  std::shared_ptr<Client> client_;
  std::size_t known_ = 0;  // members
  std::weak_ptr<ClientPicture> newest_;
};

}  // namespace coracle::raft::service_detail
