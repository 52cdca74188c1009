#include <coracle/raft/sim/message.h>

#include <variant>

namespace coracle::raft::sim {
namespace {

template <class Wire>
Message begin(const Wire& message) {
  return {.kind = Wire::kKind,
          .from = message.header.from,
          .to = message.header.to,
          .request = message.header.request,
          .term = message.term};
}

template <class Request>
Message describe_request(const Request& request) {
  Message described = begin(request);
  if constexpr (requires { request.last_log; }) described.log = request.last_log;
  if constexpr (requires { request.leadership_transfer; }) {
    described.transfer = request.leadership_transfer;
  }
  if constexpr (requires { request.trial; }) described.trial = request.trial.has_value();
  if constexpr (requires { request.is_trial; }) described.trial = request.is_trial.value_or(false);
  if constexpr (requires { request.entries; }) {
    described.log = request.previous;
    described.entries = request.entries.size();
    for (const Entry& entry : request.entries) described.bytes += entry.data.size();
    described.commit = request.commit;
    described.last_entry = request.previous;
    if (!request.entries.empty()) {
      described.last_entry = {.term = request.entries.back().term,
                              .index = request.previous.index + request.entries.size()};
    }
    described.read_round = request.read_round;
  }
  if constexpr (requires { request.position; }) {
    described.log = request.position;
    described.bytes = request.data.size();
  }
  return described;
}

template <class Reply>
Message describe_reply(const Reply& reply) {
  Message described = begin(reply);
  if constexpr (requires { reply.refusal; }) described.refusal = reply.refusal;
  if constexpr (requires { reply.granted; }) described.granted = reply.granted;
  if constexpr (requires { reply.success; }) described.granted = reply.success;
  if constexpr (requires { reply.accepted; }) described.granted = reply.accepted;
  if constexpr (requires { reply.matched; }) described.matched = reply.matched;
  if constexpr (requires { reply.read_round; }) described.read_round = reply.read_round;
  if constexpr (requires { reply.index; }) described.read_index = reply.index;
  return described;
}

}  // namespace

std::optional<MessageKind> parse_message_kind(std::string_view name) {
  std::optional<MessageKind> found;
  for_each_request([&]<class Request>(const Request&) {
    for (const MessageKind kind : {Request::kKind, Request::Reply::kKind}) {
      if (to_string(kind) == name) found = kind;
    }
  });
  return found;
}

std::string request_names() {
  std::string names;
  for_each_request([&]<class Request>(const Request&) {
    names.append(names.empty() ? "" : ", ").append(to_string(Request::kKind));
  });
  return names;
}

Message describe(RequestRef request) {
  return std::visit([](const auto* each) { return describe_request(*each); }, request);
}

Message describe(const AnyReply& reply) {
  return std::visit([](const auto& each) { return describe_reply(each); }, reply);
}

}  // namespace coracle::raft::sim
