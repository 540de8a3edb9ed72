// NodeDrain: drains and resumes this node. A drain first lets the writer move the node's copies, and then refuses calls.
//
// Threads: the main loop.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "fleet/availability.hpp"
#include "fleet/reservation.hpp"

namespace p2p {

class NodeDrain {
 public:
  /// A copy that this node has held during its current drain.
  struct Move {
    std::string service;
    std::vector<std::string> nodes;  ///< that hold the service now
    std::string obstacle{};          ///< why it cannot move
    bool is_moving = false;
    bool is_needed = false;    ///< its replacement is not ready yet
    bool is_stopping = false;  ///< a program is stopping, within its own time limit
    bool is_program = false;
  };
  struct DrainOptions {
    Acceptance accept{};  ///< the drain is given up if it would cause any other outage
    std::chrono::milliseconds longest_wait = std::chrono::minutes(10);  ///< for other copies to become ready
    bool is_impatient = false;  ///< it does not wait for services whose outage is accepted
    bool is_lasting = false;    ///< an operator's drain: it survives restarts, and only `resume` ends it
  };
  /// The state of the services that stay on this node during its drain.
  struct DrainStatus {
    bool is_asking = false;  ///< the node asks the writer whether they may stop serving
    std::string waits_for{};
    std::optional<Error> refusal{};  ///< why the drain was given up; the node accepts calls
    std::vector<std::string> warnings{};
    std::string unsaved{};            ///< why a lasting drain would not survive a restart
    bool is_lingering = false;        ///< the node is drained, and its programs finish their requests
    bool has_failed_proxies = false;  ///< they still send requests here; a warning names them
  };
  /// Refuses or accepts calls at once, until the node restarts. It does not end a lasting drain.
  virtual void set_drained(bool is_drained) = 0;
  /// Drains this node as soon as none of its copies is needed. Resuming cancels that.
  virtual void drain_after_moves(const DrainOptions& options) = 0;
  /// Ends any drain. It fails, and changes nothing, if the record of a lasting drain cannot be deleted.
  [[nodiscard]] virtual Result<void> resume() = 0;
  [[nodiscard]] virtual std::vector<Move> moves() const = 0;
  [[nodiscard]] virtual DrainStatus drain_status() const = 0;
  [[nodiscard]] bool is_moving() const {
    const DrainStatus status = drain_status();
    return status.is_asking || status.is_lingering || std::ranges::any_of(moves(), &Move::is_moving);
  }

 protected:
  ~NodeDrain() = default;
};

}  // namespace p2p
