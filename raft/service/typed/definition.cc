#include <coracle/raft/service/typed/definition.h>

#include <algorithm>
#include <cerrno>

#include <coracle/net/json.h>
#include <coracle/raft/service/typed/struct_machine.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/quote.h>
#include <coracle/runtime/run/run_aside.h>

namespace coracle::raft::service_detail {

using runtime_detail::WorkerPool;

namespace {

// Packs into a buffer that is used again, unless it has become large.
template <class Write>
SharedBytes bytes_written_by(Write write) {
  constexpr std::size_t kKeptBytesMax = std::size_t{64} << 10;
  thread_local std::vector<std::byte> spare;
  std::vector<std::byte> buffer = std::move(spare);
  buffer.clear();
  net::Packer out(buffer);
  write(out);
  SharedBytes bytes(buffer);
  if (buffer.capacity() <= kKeptBytesMax) spare = std::move(buffer);
  return bytes;
}

// Another server would fail in the same way, so the client must not ask it.
[[noreturn]] void refuse_for(const std::exception& thrown) {
  if (const auto* refused = dynamic_cast<const Refused*>(&thrown)) throw Refused(*refused);
  throw Refused(kThrew, thrown.what(), 500);
}

// An Error is of this server's disk or database, so the client asks another.
[[noreturn]] void fail_query(const Definition& service, const Method& method, MachineCall* call,
                             const std::exception& thrown) {
  if (dynamic_cast<const Refused*>(&thrown) != nullptr) refuse_for(thrown);
  if (call != nullptr) ++call->exceptions[method.name];
  if (dynamic_cast<const Error*>(&thrown) != nullptr) throw;
  if (service.open_database)
    throw Error(EIO, "query", "the database (" + quote(thrown.what()) + ")");
  refuse_for(thrown);
}

}  // namespace

SharedBytes Value::packed() const {
  watch_for_loss(*this);
  return bytes_written_by([this](net::Packer& out) { type.pack(out, address); });
}

Task<SharedBytes> pack_aside(Value value) {
  constexpr std::size_t kPackedOnLoopBytesMax = std::size_t{256} << 10;
  watch_for_loss(value);
  try {
    co_return bytes_written_by([&value](net::Packer& out) {
      out.give_up_beyond(kPackedOnLoopBytesMax);
      value.type.pack(out, value.address);
    });
  } catch (const net::Packer::TooLong&) {  // NOLINT(bugprone-empty-catch): below
  }
  co_return co_await run_aside(WorkerPool::state, [&value] { return value.packed(); });
}

std::span<const std::byte> or_nil(std::span<const std::byte> reply) {
  static constexpr std::byte kNil{0xc0};
  return reply.empty() ? std::span(&kNil, 1) : reply;
}

void unpack_or_throw(std::span<const std::byte> bytes, const Type& type, void* value) {
  net::Unpacker in(or_nil(bytes));
  if (type.unpack(in, value)) return;
  const std::string title(type.shape().title);
  throw Error(EBADMSG, "decode", (title.empty() ? "a value" : title) + " (" + in.error() + ")");
}

Object object_in(std::span<const std::byte> bytes, const Type& type) {
  Object object = make_object(type);
  unpack_or_throw(bytes, type, object.get());
  return object;
}

Object checked_request(std::span<const std::byte> bytes, const Method& method) {
  Object request = make_object(method.request);
  net::Unpacker in = net::json_detail::wary_unpacker(or_nil(bytes), net::UnknownFields::refuse);
  if (!method.request.unpack(in, request.get())) throw Refused("bad_request", in.error(), 400);
  return request;
}

const Method* Definition::find(std::string_view method) const {
  const auto found = std::ranges::find(methods, method, &Method::name);
  return found == methods.end() ? nullptr : &*found;
}

// A type may have another address in each shared library.
const Method* Definition::find(const Type& request) const {
  for (const Method& method : methods) {
    if (&method.request == &request) return &method;
  }
  for (const Method& method : methods) {
    if (method.request.id == request.id) return &method;
  }
  return nullptr;
}

Task<SharedBytes> Definition::answer(const Method& method, StateMachine& machine,
                                     const void* request, const Caller& caller,
                                     MachineCall* call) const {
  BegunAnswer begun = co_await begin_answer(method, machine, request, caller, call);
  co_return co_await finish_answer(method, begun, call);
}

Task<BegunAnswer> Definition::begin_answer(const Method& method, StateMachine& machine,
                                           const void* request, const Caller& caller,
                                           MachineCall* call) const {
  if (call != nullptr) call->set_name(method.name.c_str());
  BegunAnswer begun;
  try {
    if (method.read) {
      begun.reply = co_await method.read(machine, request, caller);
      co_return begun;
    }
    const SharedBytes packed = Value(method.request, request).packed();
    const auto begin = [&] {
      begun.rest = method.begin_query(machine, object_in(packed, method.request).get(), caller);
    };
    if (!method.begin_query) {
      begun.reply = co_await static_cast<StructMachine&>(machine).query(method, packed, caller);
    } else if (runs_on_thread) {
      co_await run_aside(WorkerPool::state, begin);
    } else {
      begin();
    }
  } catch (const std::exception& thrown) {
    fail_query(*this, method, call, thrown);
  }
  co_return begun;
}

Task<SharedBytes> Definition::finish_answer(const Method& method, BegunAnswer& begun,
                                            MachineCall* call) const {
  if (!begun.rest) co_return std::exchange(begun.reply, {});
  try {
    co_return co_await run_aside(WorkerPool::state, [&] {
      const MachineCall::LongRead named(call, method.name.c_str());
      return std::exchange(begun.rest, nullptr)();  // its copies are freed here, too
    });
  } catch (const std::exception& thrown) {
    fail_query(*this, method, call, thrown);
  }
}

bool Definition::has_caller_rules() const {
  return restricts_clients() || std::ranges::any_of(methods, &Method::is_internal);
}

bool Definition::restricts_clients() const {
  return verify_token || permits_watch ||
         std::ranges::any_of(methods, [](const Method& each) { return each.permits != nullptr; });
}

bool Definition::lacks_watch_rule() const {
  return !permits_watch && std::ranges::any_of(methods, [](const Method& each) {
    return each.permits && each.kind == Method::Kind::query;
  });
}

bool Definition::may_watch(const Caller& caller, std::string_view prefix) const try {
  return !permits_watch || permits_watch(caller, prefix);
} catch (const std::exception& thrown) {
  refuse_for(thrown);
}

bool is_permitted(const Method& method, const Caller& caller, const void* request) try {
  return !method.permits || method.permits(caller, request);
} catch (const std::exception& thrown) {
  refuse_for(thrown);
}

const Caller& caller_in(const raft::Step& step) { return step.caller; }

// The caller comes last. Before cluster version 4, it is not read.
SharedBytes Definition::command_for(const Method& method, const void* request,
                                    const Caller& caller) const try {
  if (method.encode) return method.encode(request, caller);
  const bool has_caller = records_callers && caller != Caller();
  SharedBytes command = bytes_written_by([&](net::Packer& out) {
    out.array(has_caller ? 4 : 3);
    out.string(method.name);
    out.integer(method.since);
    method.request.pack(out, request);
    if (has_caller) out.string(caller.to_string());
  });
  // Every server would stop at a command that it cannot read.
  if (method.has_own_codec)
    static_cast<void>(object_in(Value(method.request, request).packed(), method.request));
  if (method.has_own_codec && has_caller && recorded_caller(command) != caller)
    throw std::logic_error("a Codec in the request has not written exactly one value");
  return command;
} catch (const std::exception& thrown) {
  refuse_for(thrown);
}

SharedBytes reply_for(const Method& method, SharedBytes result) {
  if (std::optional<Refused> refused = refusal_in(method, result)) throw *std::move(refused);
  if (!method.decode) return result;
  try {
    return method.decode(result);
  } catch (const std::exception& thrown) {
    refuse_for(thrown);
  }
}

}  // namespace coracle::raft::service_detail
