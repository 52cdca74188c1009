// Sockets of a simulated process: the other implementation of net/core/back_end.h. Mechanism.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <coracle/net/core/back_end.h>
#include <coracle/net/sim/fabric.h>
#include <coracle/net/sim/sim_lookup.h>
#include <coracle/runtime/sim/sim_back_end.h>

namespace coracle::net::sim {

class SimStream;

using coracle::sim::Notice;
using coracle::sim::SimBackEnd;

class SimNet final : public BackEnd {
 public:
  SimNet(Fabric& fabric, SimBackEnd& below, Loop& loop);
  // The process has ended, normally or not: its kernel closes its open sockets.
  ~SimNet() override;

  [[nodiscard]] ConnectAttempt* connect(const Address& address,
                                        ConnectOperation& operation) override;
  [[nodiscard]] std::unique_ptr<ListenerCore> listen(Address& address,
                                                     const ListenOptions& options) override;
  [[nodiscard]] std::unique_ptr<UdpCore> bind_udp(const Address& address,
                                                  const UdpOptions& options) override;
  [[nodiscard]] std::unique_ptr<UdpCore> connect_udp(const Address& peer,
                                                     const UdpOptions& options) override;
  [[nodiscard]] StreamCore* connect_unix(const std::string& path, int& error) override;
  [[nodiscard]] std::unique_ptr<ListenerCore> listen_unix(
      const std::string& path, const UnixListenOptions& options) override;
  [[nodiscard]] Lookup* look_up(const std::string& host, ResolveOperation& operation) override;
  [[nodiscard]] bool busy() const override;
  [[nodiscard]] std::string busy_with() const override;

  [[nodiscard]] Fabric& fabric() const { return fabric_; }
  [[nodiscard]] Kernel& kernel() const { return kernel_; }
  [[nodiscard]] Loop& loop() const { return loop_; }
  [[nodiscard]] SimBackEnd& below() const { return below_; }

  void opened(const StreamCore& stream) { streams_.insert(&stream); }
  void opened(const UdpCore& socket) { udp_sockets_.insert(&socket); }
  void closed(const UdpCore& socket) { udp_sockets_.erase(&socket); }
  // Takes over a stream whose owner has destroyed it, and which is still sending.
  void linger(SimStream& stream) { lingering_.push_back(&stream); }
  // Takes over a closed stream. Destroys it at the next poll, because its functions may be running.
  void bury(SimStream& stream);
  void lookup_ended(SimLookup& lookup);

 private:
  class Burial final : public Notice {
   public:
    explicit Burial(SimNet& net) : net_(net) {}

   private:
    void arrived() override { net_.destroy_closed(); }
    SimNet& net_;
  };

  void destroy_closed();

  Fabric& fabric_;
  Kernel& kernel_;
  SimBackEnd& below_;
  Loop& loop_;
  std::set<const StreamCore*> streams_;  // these two only name what outlives the loop
  std::set<const UdpCore*> udp_sockets_;
  std::vector<SimStream*> lingering_;
  std::vector<SimStream*> closed_;
  std::list<std::unique_ptr<SimLookup>> lookups_;
  Burial burial_{*this};
};

}  // namespace coracle::net::sim
