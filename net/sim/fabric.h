// All kernels, links and connections of a simulated network. Mechanism.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/net/address.h>
#include <coracle/net/sim/connection.h>
#include <coracle/net/sim/datagrams.h>
#include <coracle/net/sim/kernel.h>
#include <coracle/net/sim/network.h>
#include <coracle/net/sim/path.h>
#include <coracle/runtime/sim/simulation.h>

namespace coracle::net::sim {

class SimLookup;

using coracle::sim::Agenda;

class Fabric {
 public:
  explicit Fabric(coracle::sim::Simulation& world);
  Fabric(const Fabric&) = delete;
  Fabric& operator=(const Fabric&) = delete;
  ~Fabric();

  [[nodiscard]] Agenda& agenda() const { return world_.agenda(); }
  [[nodiscard]] Random& random() const { return world_.random(); }
  [[nodiscard]] Counters& counters() { return counters_; }
  void trace(std::string_view host, std::string_view event,
             std::initializer_list<coracle::sim::Fact> facts);

  // ---- Machines and links ----
  [[nodiscard]] Kernel& kernel_of(const coracle::sim::Host& host);
  // Returns    nullptr if no host has this address in 10.0.0.0/16.
  [[nodiscard]] Kernel* kernel_at(const Address& address);
  // Returns    the kernels of all hosts, in the order of the hosts.
  [[nodiscard]] std::vector<Kernel*> all_kernels();
  [[nodiscard]] Path& path(const Kernel& from, const Kernel* to);
  void set_default_link(const Link& link) { default_link_ = link; }

  // ---- Connections ----
  // Begins to connect; `socket` gets the events.
  //   Returns    our end; or nullptr with an errno value in `error`.
  [[nodiscard]] Endpoint* connect(Kernel& from, const Address& to, SocketEvents& socket,
                                  int& error);
  void destroy(Connection& connection);
  [[nodiscard]] const std::list<std::unique_ptr<Connection>>& connections() const {
    return connections_;
  }

  void set_certificates(std::function<Certificate(const Address&)> of) {
    certificates_ = std::move(of);
  }
  [[nodiscard]] Certificate certificate_at(const Address& address) const {
    return certificates_ ? certificates_(address) : Certificate();
  }

  // Returns    how many connections of Unix sockets there are on all machines.
  [[nodiscard]] std::size_t local_connections() const;

  // ---- Datagrams ----
  [[nodiscard]] Datagrams& datagrams() { return datagrams_; }

  // ---- Faults ----
  void cut(Kernel& from, Kernel& to);
  void heal();
  void reset(const Kernel& one, const Kernel& other);
  void forget(const Kernel& one, const Kernel& other);
  Address renumber(Kernel& kernel);
  void machine_stopped(const Kernel& kernel);

  // ---- Lookups ----
  // Returns    the addresses of a name, with port 0; empty if there is no such name.
  [[nodiscard]] std::vector<Address> addresses_of(const std::string& name);
  void set_addresses(const std::string& name, std::vector<Address> addresses) {
    names_[name] = std::move(addresses);
  }
  [[nodiscard]] Lookups lookups_of(const Kernel& kernel) const;
  void set_lookups(const Kernel& kernel, Lookups lookups);
  // Calls answer_later() once lookups of its host no longer hang.
  void add_hanging(SimLookup& lookup) { hanging_.push_back(&lookup); }
  void remove_hanging(SimLookup& lookup) { std::erase(hanging_, &lookup); }

 private:
  // Calls `act(connection)` for each connection, which may destroy it.
  template <class Act>
  void for_each_connection(Act act);

  coracle::sim::Simulation& world_;
  Counters counters_;
  Link default_link_;
  Link loopback_link_;
  std::vector<std::unique_ptr<Kernel>> kernels_;  // by the number of their host, from 1
  std::map<std::pair<std::uint32_t, std::uint32_t>, Path> paths_;
  std::vector<Kernel*> renumbered_;                    // to 10.0.254.1, 10.0.254.2, ...
  std::map<std::string, std::vector<Address>> names_;  // in addition to the names of the hosts
  std::map<std::uint32_t, Lookups> lookups_;
  std::function<Certificate(const Address&)> certificates_;
  std::vector<SimLookup*> hanging_;
  std::list<std::unique_ptr<Connection>> connections_;  // in the order of connecting
  Datagrams datagrams_{*this};
};

}  // namespace coracle::net::sim
