// ProgramPorts: chooses the ports for `port = "auto"`.
//
// A proxy with an old list must not reach another program or version. So ports are given out in turn, also across
// restarts of the node, and stay reserved for ten minutes after their last use. A reservation is an abstract Unix
// socket, which the other nodes of the machine see. Only the version that served last gets its own port back.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class ProgramPorts {
 public:
  static constexpr std::chrono::minutes rest_time{10};
  /// The port is in use for as long as this exists.
  using Claim = std::shared_ptr<const std::uint16_t>;
  struct Hooks {
    std::function<std::string()> host;  ///< the address on which programs listen
    std::function<void(const std::string& text)> save;
  };

  /// `saved` is the last text given to `save`. Without one, `random` decides the first port.
  ProgramPorts(const Clock& clock, const std::string& saved, std::uint64_t random, Hooks hooks);

  [[nodiscard]] std::string host() const { return hooks_.host(); }
  /// `version` is one word that differs for other files, settings or variables.
  [[nodiscard]] Result<Claim> take(const std::string& service, const std::string& version);
  /// For a program that listens already.
  [[nodiscard]] Claim keep(std::uint16_t port);
  [[nodiscard]] bool served_last(const std::string& service, const std::string& version) const;
  void note_serving(const std::string& service, const std::string& version, std::uint16_t port);

 private:
  struct Reservation {
    UniqueFd socket{};
    std::weak_ptr<const std::uint16_t> claim{};
    Instant end = Instant::max();
  };
  struct Served {
    std::string version;
    std::uint16_t port = 0;
  };
  bool reserve(std::uint16_t port);
  void end_reservations();

  const Clock& clock_;
  const Hooks hooks_;
  std::uint64_t turn_;
  std::map<std::uint16_t, Reservation> reserved_;
  std::map<std::string, Served> served_;  // by service
};

}  // namespace p2p
