#include <coracle/net/tls/tls_core.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstring>
#include <optional>
#include <utility>

#include <coracle/net/core/back_end.h>
#include <coracle/net/tls/certificate.h>
#include <coracle/net/tls/tls_files.h>
#include <coracle/runtime/check.h>
#include <coracle/runtime/combinators.h>
#include <coracle/runtime/core/scope_guard.h>
#include <coracle/runtime/error.h>
#include <coracle/runtime/run/limit_reports.h>
#include <coracle/runtime/timeout.h>

namespace coracle::net {

using runtime_detail::ScopeGuard;

namespace {

// The largest record, and more: what one read of a busy connection takes.
constexpr std::size_t kInputBytes = std::size_t{64} << 10;
constexpr std::size_t kRecordBytes = std::size_t{16} << 10;
constexpr std::size_t kUnreadAnswersMax = std::size_t{256} << 10;
// How long a client that does not answer may keep others from beginning.
constexpr Duration kAdmissionTime = std::chrono::milliseconds(250);

// Where bytes arrive that are processed at once: one buffer for all connections of a thread.
std::span<std::byte> shared_input() {
  thread_local std::array<std::byte, kInputBytes> buffer;
  return buffer;
}

// SSL_get_error() requires that older errors are gone. ERR_clear_error() takes several hundred
// instructions even if there are none.
void forget_errors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

}  // namespace

// Connects OpenSSL's input and output to the core.
struct TlsBio {
  static TlsCore& core(BIO* bio) { return *static_cast<TlsCore*>(BIO_get_data(bio)); }

  static int read(BIO* bio, char* into, int size) {
    std::span<const std::byte>& input = core(bio).input_;
    BIO_clear_retry_flags(bio);
    if (input.empty()) {
      BIO_set_retry_read(bio);
      return -1;
    }
    const std::size_t bytes = std::min(input.size(), static_cast<std::size_t>(size));
    std::memcpy(into, input.data(), bytes);
    input = input.subspan(bytes);
    return static_cast<int>(bytes);
  }

  // Accepts everything: what does not fit into the kernel's buffer is kept. If the connection is
  // broken, the core reports it after the call. Only a peer that keeps asking for new keys, and
  // does not read the answers, could fill the memory.
  static int write(BIO* bio, const char* from, int size) {
    TlsCore& tls = core(bio);
    BIO_clear_retry_flags(bio);
    if (!tls.is_writing_ && tls.is_full_below()) {
      tls.unread_answers_ += static_cast<std::size_t>(size);
      if (tls.unread_answers_ > kUnreadAnswersMax) return -1;
    }
    const std::span<const char> bytes(from, static_cast<std::size_t>(size));
    tls.send_error_ = tls.send_below(std::as_bytes(bytes));
    return size;
  }

  static long control(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
    return command == BIO_CTRL_FLUSH ? 1 : 0;
  }

  static int create(BIO* bio) {
    BIO_set_init(bio, 1);
    return 1;
  }

  static BIO_METHOD* method();
};

BIO_METHOD* TlsBio::method() {
  static BIO_METHOD* const made = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "coracle");
    BIO_meth_set_read(method, read);
    BIO_meth_set_write(method, write);
    BIO_meth_set_ctrl(method, control);
    BIO_meth_set_create(method, create);
    return method;
  }();
  return made;
}

TlsCore::TlsCore(StreamCore& below, UniqueSsl ssl)
    : StreamCore(below.name()), StreamLayer(below), ssl_(std::move(ssl)) {
  CORACLE_CHECK(&below.transport() == &below, "a stream must be encrypted only once");
  BIO* bio = BIO_new(TlsBio::method());
  CORACLE_CHECK(bio != nullptr, "OpenSSL must have memory");
  BIO_set_data(bio, this);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_app_data(ssl_.get(), this);
  SSL_set_verify(ssl_.get(), SSL_get_verify_mode(ssl_.get()), on_verified);
  take_over();
}

TlsCore::~TlsCore() = default;

// --- errors ------------------------------------------------------------------------------------

int TlsCore::fail(TlsError reason, std::string details) {
  reason_ = reason;
  details_ = std::move(details);
  return EPROTO;
}

void TlsCore::throw_broken(int error, const char* operation) const {
  if (error != EPROTO || reason_ == TlsError{}) StreamCore::throw_broken(error, operation);
  throw Error(reason_, operation, details_.empty() ? name() : name() + " (" + details_ + ")");
}

// OpenSSL forgets a certificate that it has refused.
int TlsCore::on_verified(int is_good, X509_STORE_CTX* context) {
  if (is_good == 0) {
    const auto* ssl = static_cast<SSL*>(
        X509_STORE_CTX_get_ex_data(context, SSL_get_ex_data_X509_STORE_CTX_idx()));
    static_cast<TlsCore*>(SSL_get_app_data(ssl))->refused_certificate_ =
        describe(X509_STORE_CTX_get_current_cert(context), X509_STORE_CTX_get_error(context));
  }
  return is_good;
}

// The queue may begin with details from libcrypto, whose reasons have numbers of their own.
int TlsCore::fail_from_openssl() {
  const unsigned long oldest = ERR_peek_error();
  unsigned long code = ERR_get_error();
  while (code != 0 && ERR_GET_LIB(code) != ERR_LIB_SSL) code = ERR_get_error();
  forget_errors();
  switch (ERR_GET_REASON(code)) {
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      return fail(reason_of(SSL_get_verify_result(ssl_.get())), refused_certificate_);
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: return fail(TlsError::no_certificate, {});
    case SSL_R_HTTP_REQUEST: return fail(TlsError::not_tls, "it sent an HTTP request");
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
      if (!is_up_) return fail(TlsError::not_tls, {});
      break;
    default: break;
  }
  if (unread_answers_ > kUnreadAnswersMax) {
    return fail(TlsError::failed, "it asks for new keys, but does not read the answers");
  }
  const char* text = ERR_reason_error_string(code != 0 ? code : oldest);
  const int number = ERR_GET_REASON(code) - SSL_AD_REASON_OFFSET;  // general reasons have flags
  if (number < 0 || number > UCHAR_MAX) return fail(TlsError::failed, text == nullptr ? "" : text);
  // What the peer reports. OpenSSL's text names a version of the protocol, which only confuses.
  const std::string alert = SSL_alert_desc_string_long(number);
  return fail(TlsError::refused, alert != "unknown" || text == nullptr ? alert : text);
}

bool TlsCore::proves_name(std::string_view name) const {
  X509* certificate = SSL_get0_peer_certificate(ssl_.get());
  const bool is_verified = is_up_ && SSL_get_verify_mode(ssl_.get()) != SSL_VERIFY_NONE &&
                           SSL_get_verify_result(ssl_.get()) == X509_V_OK;
  constexpr unsigned int kExactly =
      X509_CHECK_FLAG_NO_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
  return certificate != nullptr && is_verified && is_exact_name(name) &&
         X509_check_host(certificate, name.data(), name.size(), kExactly, nullptr) == 1;
}

std::string TlsCore::protocol() const {
  const unsigned char* name = nullptr;
  unsigned int bytes = 0;
  SSL_get0_alpn_selected(ssl_.get(), &name, &bytes);
  return {reinterpret_cast<const char*>(name), bytes};
}

std::string TlsCore::peer_subject() const {
  const X509* certificate = SSL_get0_peer_certificate(ssl_.get());
  if (certificate != nullptr && subject_.empty()) subject_ = subject_of(certificate);
  return subject_;
}

// --- the handshake -----------------------------------------------------------------------------

// The steps of all connections take turns, because each computes for long.
Task<> TlsCore::shake_hands(bool is_client, bool is_urgent, HandshakeTurns* admissions,
                            Event* stopping) {
  using Step = HandshakeTurns::Step;
  HandshakeTurns& turns = BackEnd::current().handshake_turns();
  while (const std::size_t bytes = read_ahead(buffer_for_below())) arrived(bytes);
  if (!is_client && input_.empty()) co_await await_hello(stopping);
  if (stopping != nullptr && input_.empty() && has_ended_below_) co_return;
  if (!is_client) is_urgent = asks_to_be_first();
  std::optional<HandshakeTurns::Turn> admission;
  if (admissions != nullptr && !is_urgent) {
    const LimitWait wait("handshakes_max", name());
    admission.emplace(co_await admissions->take(Step::answer));
  }
  const TimePoint admitted_until = deadline_after(now(), kAdmissionTime);
  for (Step step = is_client ? Step::call : Step::answer;; step = Step::go_on) {
    start_reading_below();
    {
      const Step rank = is_urgent ? Step::urgent : step;
      const HandshakeTurns::Turn turn = co_await turns.take(rank);
      const bool has_left = step == Step::answer && has_ended_below_ && begins_with_hello();
      if (has_left && error_below_ == 0) fail(TlsError::cut_off, {});
      const bool is_over = has_left || continue_handshake();
      keep_input();
      if (is_over) break;
    }
    if (admission) co_await has_news_.wait_until(admitted_until);
    if (now() >= admitted_until) admission.reset();
    co_await news();
  }
  if (reason_ != TlsError{}) throw_broken(EPROTO, "encrypt");
  if (!is_up_) throw_broken(error_below_ != 0 ? error_below_ : send_error_, "encrypt");
  // A server of TLS 1.3 without tickets does not answer the last message of the handshake. A client
  // with Nagle's algorithm would hold back its request for the 40 ms of a delayed ACK.
  if (!is_client && input_.empty()) transport().acknowledge_now();
}

// A client that has just connected gets as long as HTTP gives it for its first request.
Task<> TlsCore::await_hello(Event* stopping) {
  constexpr Duration kAfterStopping = std::chrono::seconds(1);
  if (stopping == nullptr) co_return co_await news();
  start_reading_below();
  co_await when_any(has_news_.wait(), stopping->wait());
  const bool has_spoken = co_await try_for(kAfterStopping, news());
  if (!has_spoken) throw TimedOut("encrypt", name() + " (silent, and the server stops)");
}

// A client that has left after its first message needs no answer.
bool TlsCore::begins_with_hello() const {
  constexpr std::byte kHandshakeRecord{22};
  return !input_.empty() && input_.front() == kHandshakeRecord;
}

// The first message is not encrypted. Parsing it would take a turn, and a wrong guess or a false
// claim changes only the order.
bool TlsCore::asks_to_be_first() const {
  const std::string_view hello(reinterpret_cast<const char*>(input_.data()), input_.size());
  return hello.find(kUrgentProtocol) != hello.npos;
}

Task<> TlsCore::news() {
  start_reading_below();
  co_await has_news_.wait();
  has_news_.reset();
}

bool TlsCore::continue_handshake() {
  forget_errors();
  const int result = SSL_do_handshake(ssl_.get());
  is_up_ = result == 1;
  if (send_error_ != 0) {
    is_up_ = false;
  } else if (!is_up_) {
    const bool waits = SSL_get_error(ssl_.get(), result) == SSL_ERROR_WANT_READ;
    if (waits && !has_ended_below_) return false;
    if (!waits) fail_from_openssl();
    const bool got_nothing =
        SSL_is_server(ssl_.get()) == 0 && BIO_number_read(SSL_get_rbio(ssl_.get())) == 0;
    if (waits && error_below_ == 0)
      fail(TlsError::cut_off, got_nothing ? "does the server use TLS?" : "");
  }
  return true;
}

// --- reading -----------------------------------------------------------------------------------

std::span<std::byte> TlsCore::buffer_for_below() {
  if (kept_ == nullptr || is_lingering_) return shared_input();
  return {kept_.get() + input_.size(), kInputBytes - input_.size()};
}

void TlsCore::arrived(std::size_t bytes) {
  if (is_lingering_) return;
  input_ = {kept_ == nullptr ? shared_input().data() : kept_.get(), input_.size() + bytes};
  if (!is_up_) has_news_.set();
  if (is_up_ && !waiting_buffer().empty()) decrypt();
  keep_input();
}

// The shared buffer belongs to the next connection from now on.
void TlsCore::keep_input() {
  if (waiting_buffer().empty()) reading_stopped();  // the next read must look at what is kept
  if (input_.empty()) {
    kept_.reset();
    return;
  }
  if (kept_ == nullptr) kept_ = std::make_unique_for_overwrite<std::byte[]>(kInputBytes);
  if (input_.data() != kept_.get()) std::memmove(kept_.get(), input_.data(), input_.size());
  input_ = {kept_.get(), input_.size()};
  if (input_.size() == kInputBytes) stop_reading_below();
}

void TlsCore::start_reading() {
  if (!is_lingering_ && (!input_.empty() || SSL_pending(ssl_.get()) > 0 || has_ended_below_)) {
    decrypt();
    keep_input();
  }
  if (is_lingering_ || !waiting_buffer().empty()) start_reading_below();
}

// Fills the waiting read's buffer as far as possible.
void TlsCore::decrypt() {
  const std::span<std::byte> buffer = waiting_buffer();
  std::size_t filled = 0;
  int result = 1;
  forget_errors();
  while (filled < buffer.size()) {
    std::size_t bytes = 0;
    result = SSL_read_ex(ssl_.get(), buffer.data() + filled, buffer.size() - filled, &bytes);
    if (result != 1) break;
    filled += bytes;
    if (input_.empty() && SSL_pending(ssl_.get()) == 0) break;
  }
  const int reason = SSL_get_error(ssl_.get(), result);  // a layer above may write at once
  if (filled > 0) complete_read(filled);
  if (result != 1) end_reading(reason);
  if (result == 1 && has_ended_below_ && !waiting_buffer().empty()) decrypt();
}

bool TlsCore::is_between_records() const {
  constexpr std::string_view kReadsHeader = "RH";
  return SSL_has_pending(ssl_.get()) == 0 && SSL_rstate_string(ssl_.get()) == kReadsHeader;
}

void TlsCore::end_reading(int reason) {
  switch (reason) {
    case SSL_ERROR_WANT_READ:
      if (!has_ended_below_) return;
      if (!needs_end_mark_ && is_between_records()) return ended(error_below_);
      ended(error_below_ != 0 ? error_below_ : fail(TlsError::cut_off, {}));
      return;
    case SSL_ERROR_ZERO_RETURN: ended(0); return;
    default: ended(fail_from_openssl()); return;
  }
}

// If nobody reads, the end is still noticed, unless there is data before it.
void TlsCore::ended_below(int error) {
  has_ended_below_ = true;
  error_below_ = error;
  if (is_lingering_) {
    ended(error);
    return;
  }
  if (!is_up_) return has_news_.set();
  if (!waiting_buffer().empty()) {
    decrypt();
  } else {
    std::byte first{};
    forget_errors();
    const int result = SSL_peek(ssl_.get(), &first, 1);
    if (result <= 0) end_reading(SSL_get_error(ssl_.get(), result));
  }
  keep_input();
}

// --- writing -----------------------------------------------------------------------------------

std::ptrdiff_t TlsCore::try_write(std::span<const std::byte> bytes) {
  is_writing_ = true;
  const ScopeGuard at_end([this] { is_writing_ = false; });
  std::size_t taken = 0;
  forget_errors();
  while (taken < bytes.size() && !is_full_below()) {
    std::size_t written = 0;
    const std::size_t part = std::min(bytes.size() - taken, kRecordBytes);
    if (SSL_write_ex(ssl_.get(), bytes.data() + taken, part, &written) != 1) {
      return reason_ != TlsError{} ? -EPROTO : -fail_from_openssl();
    }
    if (send_error_ != 0) return -send_error_;
    taken += written;
  }
  return static_cast<std::ptrdiff_t>(taken);
}

void TlsCore::flush(std::span<const std::byte> bytes) {
  CORACLE_CHECK(is_full_below(), "only a full connection has bytes to flush later");
  unflushed_ = bytes;
}

void TlsCore::flushed_below(int error) {
  unread_answers_ = 0;
  if (unflushed_.empty()) {
    if (error != 0 && is_finishing_) shut_down_done(error);
    return;
  }
  const std::ptrdiff_t taken = error != 0 ? -error : try_write(unflushed_);
  unflushed_ = taken < 0 ? std::span<const std::byte>()
                         : unflushed_.subspan(static_cast<std::size_t>(taken));
  if (unflushed_.empty()) flushed(taken < 0 ? static_cast<int>(-taken) : 0);
}

// The mark distinguishes an orderly end from a connection that was cut off.
void TlsCore::send_end_mark() {
  if (!is_up_ || reason_ != TlsError{} || std::exchange(is_finishing_, true)) return;
  SSL_shutdown(ssl_.get());
  forget_errors();
}

void TlsCore::shut_down() {
  send_end_mark();
  is_finishing_ = true;
  finish_below();
}

void TlsCore::close(bool with_reset) {
  if (!with_reset && !Loop::current().tearing_down() && !is_inherited()) send_end_mark();
  close_below(with_reset);
}

void TlsCore::linger_begins() {
  is_lingering_ = true;
  input_ = {};
  kept_.reset();
  linger_below();
}

}  // namespace coracle::net
