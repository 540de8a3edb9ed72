// Requests: the HTTP requests of one simulated node to others, with the limits and errors of PeerHttpClient.
//
// A message takes some milliseconds, and now and then some seconds. One that meets a cut, or a machine without power, is lost, and
// its request times out. A machine whose node has ended refuses it.
#pragma once

#include <map>
#include <string>

#include "fleet/peers.hpp"

namespace p2p::sim {

class Node;
struct Machine;

class Requests {
 public:
  explicit Requests(Node& node) : node_(node) {}

  void send(PeerHttpRequest request, Peers::TextDone done);
  /// Ends the requests to nodes that have died, left or restarted.
  void cluster_changed(const ClusterView& view);
  /// The kernel of that machine has closed its node's connections.
  void reset_connections_to(const Machine& other);
  /// Without calling back.
  void drop_all() { pending_.clear(); }

 private:
  struct Pending {
    std::string node, instance, purpose;
    Executor::TimerId timer = 0;
    Peers::TextDone done;
  };
  struct Message;

  [[nodiscard]] Result<void> admit(const PeerHttpRequest& request) const;
  static void arrive(const Message& message);
  static void respond(const Message& message, Result<std::string> response);
  void serve(const Message& message);
  void end(std::uint64_t number, Result<std::string> response);
  void end_later(std::uint64_t number, Result<std::string> response);

  Node& node_;
  std::map<std::uint64_t, Pending> pending_;
  std::uint64_t last_number_ = 0;
};

}  // namespace p2p::sim
