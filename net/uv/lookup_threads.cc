#include <coracle/net/uv/lookup_threads.h>
#include <coracle/runtime/core/thread_name.h>

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <clocale>
#include <cstring>
#include <thread>
#include <utility>

#include <coracle/net/resolve.h>
#include <coracle/net/uv/uv_net.h>

namespace coracle::net::uv {
namespace {

// How many names can be looked up at the same time, as in Go; further ones wait. So many, because a
// name that gets no answer keeps its thread even after its callers have given up.
constexpr std::size_t kThreadsMax = 500;

std::error_code to_error_code(int code, int system_error) {
  switch (code) {
    case 0: return {};
    case EAI_NONAME:
    case EAI_SERVICE: return ResolveError::unknown_name;
#ifdef EAI_NODATA
    case EAI_NODATA:
#endif
#ifdef EAI_ADDRFAMILY
    case EAI_ADDRFAMILY:
#endif
      return ResolveError::no_address;
    case EAI_AGAIN: return ResolveError::try_again;
    case EAI_MEMORY: return {ENOMEM, std::generic_category()};
    case EAI_SYSTEM: return {system_error, std::generic_category()};
    default: return ResolveError::failed;
  }
}

// Keeps the system's order, in which the addresses should be tried (RFC 6724), and removes
// duplicates.
std::vector<Address> to_addresses(const addrinfo* found) {
  std::vector<Address> addresses;
  for (; found != nullptr; found = found->ai_next) {
    if (found->ai_family != AF_INET && found->ai_family != AF_INET6) continue;
    sockaddr_storage storage{};
    std::memcpy(&storage, found->ai_addr, std::min<std::size_t>(found->ai_addrlen, sizeof storage));
    const Address address = from_system(storage);
    if (std::ranges::find(addresses, address) == addresses.end()) addresses.push_back(address);
  }
  return addresses;
}

LookupAnswer ask_system(const std::string& host) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;  // otherwise each address is listed once per socket type
#ifdef AI_IDN
  hints.ai_flags = AI_IDN;  // `bücher.example`
#endif
  addrinfo* found = nullptr;
  const int code = getaddrinfo(host.c_str(), nullptr, &hints, &found);
  LookupAnswer answer{.error = to_error_code(code, errno), .addresses = {}};
  if (code != 0) return answer;
  answer.addresses = to_addresses(found);
  freeaddrinfo(found);
  if (answer.addresses.empty()) answer.error = ResolveError::no_address;
  return answer;
}

}  // namespace

// Never destroyed: its threads may outlive main().
LookupThreads& LookupThreads::of_process() {
  static auto& threads = *new LookupThreads;
  return threads;
}

void LookupThreads::look_up(const std::string& host, std::weak_ptr<LookupWaiter> waiter) {
  forked();  // the loop notices a fork() only when the task that called it has suspended
  const std::lock_guard lock(mutex_);
  if (++asked_ > sweep_after_) sweep();
  auto question = std::ranges::find(questions_, host, &Question::host);
  const bool is_new = question == questions_.end();
  if (is_new) question = questions_.insert(question, {.host = host});
  question->waiting.push_back({current_loop_ref(), std::move(waiter)});
  if (!is_new || threads_ == kThreadsMax) return;
  try {
    start_thread();
  } catch (const std::system_error&) {
    if (threads_ > 0) return;  // an existing thread will do it later
    questions_.erase(question);
    throw;
  }
}

// While names get no answer, their callers may give up and ask again without end.
void LookupThreads::sweep() {
  asked_ = 0;
  sweep_after_ = kThreadsMax;
  questions_.remove_if([this](Question& question) {
    const bool is_wanted = question.forget_who_left();
    sweep_after_ += question.waiting.size();
    return !is_wanted && !question.begun;
  });
}

bool LookupThreads::Question::forget_who_left() {
  std::erase_if(waiting, [](const Waiting& each) { return each.waiter.expired(); });
  return !waiting.empty();
}

void LookupThreads::start_thread() {
  std::thread([this] { work(); }).detach();
  ++threads_;
}

void LookupThreads::forked() {
  const std::lock_guard lock(mutex_);
  if (std::exchange(forks_, forks()) == forks()) return;
  threads_ = 0;
  for (Question& question : questions_) question.begun = false;
  try {
    while (threads_ < std::min(kThreadsMax, questions_.size())) start_thread();
  } catch (const std::system_error&) {
    return;  // the next look_up() tries again
  }
}

void LookupThreads::work() {
  name_this_thread("coracle-lookup");
  // AI_IDN converts from the thread's locale, and names are UTF-8 whatever the program has set.
  static auto* const utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  if (utf8 != nullptr) uselocale(utf8);
  std::unique_lock lock(mutex_);
  for (;;) {
    const auto question = std::ranges::find(questions_, false, &Question::begun);
    if (question == questions_.end()) break;
    if (!question->forget_who_left()) {
      questions_.erase(question);
      continue;
    }
    question->begun = true;
    lock.unlock();
    const auto answer = std::make_shared<const LookupAnswer>(ask_system(question->host));
    lock.lock();
    const std::vector<Waiting> waiting = std::move(question->waiting);
    questions_.erase(question);
    lock.unlock();
    for (const Waiting& each : waiting) {
      each.loop.post([waiter = each.waiter, answer] {
        if (const auto present = waiter.lock()) present->answered(*answer);
      });
    }
    lock.lock();
  }
  --threads_;
}

}  // namespace coracle::net::uv
