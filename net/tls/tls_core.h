// The TLS protocol between a connection and its Stream. Mechanism; users read tls.h.
#pragma once

#include <openssl/bio.h>
#include <openssl/ssl.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <coracle/net/core/handshake_turns.h>
#include <coracle/net/core/stream_core.h>
#include <coracle/net/tls.h>
#include <coracle/runtime/event.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

struct SslDeleter {
  void operator()(SSL* ssl) const { SSL_free(ssl); }
};
using UniqueSsl = std::unique_ptr<SSL, SslDeleter>;

// Decrypts only for a read that waits, and directly into its buffer. OpenSSL reads the encrypted
// bytes from `input_`, and sends through the connection below, which buffers what the kernel does
// not take.
class TlsCore final : public StreamCore, private StreamLayer {
 public:
  // Takes over a connection, and destroys itself with it.
  TlsCore(StreamCore& below, UniqueSsl ssl);
  ~TlsCore() override;

  // Agrees on keys, and checks certificates. `is_client`: this program has made the connection.
  // With `admissions`, a client that is not urgent needs one of them first. `stopping` is
  // that of a server, or nullptr.
  //   Throws     Error.
  [[nodiscard]] Task<> shake_hands(bool is_client, bool is_urgent, HandshakeTurns* admissions,
                                   Event* stopping);

  [[nodiscard]] SSL* ssl() const { return ssl_.get(); }
  [[nodiscard]] bool is_up() const { return is_up_; }
  [[nodiscard]] bool proves_name(std::string_view name) const override;
  [[nodiscard]] std::string peer_subject() const override;
  [[nodiscard]] std::string protocol() const override;
  void accept_end_without_mark() override { needs_end_mark_ = false; }
  [[nodiscard]] StreamCore& transport() override { return below().transport(); }
  void set_user_timeout(Duration span) override { below().set_user_timeout(span); }

 private:
  friend struct TlsBio;

  // --- what the Stream's part asks for ---
  void start_reading() override;
  void stop_reading() override { stop_reading_below(); }
  std::ptrdiff_t try_write(std::span<const std::byte> bytes) override;
  void flush(std::span<const std::byte> bytes) override;
  void shut_down() override;
  std::ptrdiff_t unacknowledged() override { return unacknowledged_below(); }
  void close(bool with_reset) override;
  void linger_begins() override;
  [[nodiscard]] bool must_send_end() const override { return is_up_; }
  [[nodiscard]] std::size_t buffered_below() const override { return below().unsent_bytes(); }
  [[noreturn]] void throw_broken(int error, const char* operation) const override;

  // --- what the connection reports ---
  std::span<std::byte> buffer_for_below() override;
  void arrived(std::size_t bytes) override;
  void ended_below(int error) override;
  void flushed_below(int error) override;
  void finished_below(int error) override { shut_down_done(error); }

  [[nodiscard]] Task<> news();
  [[nodiscard]] Task<> await_hello(Event* stopping);
  [[nodiscard]] bool begins_with_hello() const;
  [[nodiscard]] bool asks_to_be_first() const;
  // Returns    whether it has ended; see is_up_.
  bool continue_handshake();
  void send_end_mark();
  void decrypt();
  void keep_input();
  // What a failed call of OpenSSL means for reading: nothing yet, or the end.
  void end_reading(int reason);
  [[nodiscard]] bool is_between_records() const;
  // Remembers why TLS has failed.
  //   Returns    the errno value that stands for it.
  int fail(TlsError reason, std::string details);
  int fail_from_openssl();
  static int on_verified(int is_good, X509_STORE_CTX* context);

  UniqueSsl ssl_;
  Event has_news_;             // for the handshake
  bool is_up_ = false;         // the handshake has succeeded
  bool is_lingering_ = false;  // whatever arrives is dropped
  bool needs_end_mark_ = true;
  TlsError reason_{};
  std::string details_;
  std::string refused_certificate_;
  mutable std::string subject_;  // a service asks for it with each call

  std::span<const std::byte> input_;   // encrypted bytes that OpenSSL has not read yet
  std::unique_ptr<std::byte[]> kept_;  // begins with them while nobody processes them
  bool has_ended_below_ = false;
  int error_below_ = 0;

  int send_error_ = 0;
  bool is_writing_ = false;         // for the user, not as an answer of the protocol
  std::size_t unread_answers_ = 0;  // bytes that the peer has caused, but does not read
  std::span<const std::byte> unflushed_;
  bool is_finishing_ = false;
};

}  // namespace coracle::net
