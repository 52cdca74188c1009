#include <coracle/raft/service/demo/demo_client.h>

#include <coracle/raft/durable_state_machine.h>
#include <coracle/raft/service/text/data_texts.h>
#include <coracle/raft/service_client.h>
#include <coracle/runtime/sleep.h>

namespace coracle::raft::service_detail {
namespace {

Task<std::string> reply_as_text(std::shared_ptr<Client> client, const Method& method,
                                SharedBytes request) {
  const SharedBytes reply = co_await call_packed(*client, method, std::move(request));
  co_return text_of(reply, method.reply);
}

}  // namespace

std::shared_ptr<Client> DemoClient::get() {
  if (std::exchange(known_, members_.size()) == members_.size()) return client_;
  std::vector<net::HostPort> addresses;
  for (const auto& [id, address] : members_) addresses.push_back(address);
  ClientOptions options;
  options.timeout = std::chrono::seconds(5);
  options.attempt_timeout = options.timeout / 10;
  options.on_attempt = std::bind_front(&DemoClient::note_attempt, this);
  return client_ = std::make_shared<Client>(addresses, options);
}

void DemoClient::note_attempt(const net::HostPort& server, bool writes) {
  const std::shared_ptr<ClientPicture> request = newest_.lock();
  if (!request) return;
  request->writes = request->writes || writes;
  for (const auto& [id, address] : members_) {
    if (address == server) request->server = id;
  }
  view_.tell(*request);
}

Task<std::string> DemoClient::show(std::string text, Task<std::string> answering) {
  const auto request = std::make_shared<ClientPicture>();
  request->text = for_page(text);
  newest_ = request;
  const TimePoint began = now();
  try {
    text = co_await std::move(answering);
  } catch (const Canceled&) {
    view_.tell({.text = request->text,
                .answer = "none: it has stopped waiting",
                .elapsed = now() - began});
    throw;
  } catch (const std::exception& thrown) {
    text = thrown.what();
    request->has_failed = dynamic_cast<const Refused*>(&thrown) == nullptr;
  }
  request->answer = for_page(text.substr(0, text.find('\n')));
  request->elapsed = now() - began;
  if (request->server != kNobody || request->elapsed > std::chrono::seconds(1))
    view_.tell(*request);
  co_return text;
}

// The state is in other processes, so the commands are drawn for a new one.
Task<std::string> DemoClient::write_steadily(const Definition& service) try {
  constexpr int kQueriesMax = 1000;
  const std::unique_ptr<StateMachine> machine = service.make_machine("");
  if (auto* const durable = machine->as_durable()) co_await durable->load_progress();
  for (int queries = 0; queries < kQueriesMax; ++queries) {
    const ServiceRequest request = service.draw(*machine, rng());
    const Method* const method = service.find(*request.type);
    if (method == nullptr || method->kind != Method::Kind::command) continue;
    queries = 0;
    co_await show(text_of(*method, request.packed), reply_as_text(get(), *method, request.packed));
    co_await sleep_for(std::chrono::milliseconds(50));
  }
  co_return "random_request() makes no commands";
} catch (const std::exception& thrown) {
  co_return thrown.what();
}

}  // namespace coracle::raft::service_detail
