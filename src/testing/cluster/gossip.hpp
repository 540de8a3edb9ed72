// Gossip: what one simulated node knows of the others. It has the effects of the real protocol, which src/testing simulates
// packet by packet elsewhere. Twice a second, the node hears of each other one that it reaches directly or through a third. One
// that stays silent is suspected, and then dead.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/cluster_view.hpp"

namespace p2p::sim {

class Node;
struct Machine;

class Gossip {
 public:
  explicit Gossip(Node& node) : node_(node) {}

  /// Before the features are installed: announces the node, and asks the others for their roster.
  void join();
  void start();

  [[nodiscard]] ClusterViewPtr members() const { return members_; }
  /// With the members of the cluster that this node has never heard of.
  [[nodiscard]] ClusterViewPtr machines() const { return machines_; }
  void set_tag(std::string_view key, std::string value);
  void send_event(const std::string& name);

 private:
  void listen_later();
  [[nodiscard]] bool hears(const Machine& other) const;
  /// These return whether the view has changed.
  bool listen_to_all();
  bool note_alive(const Machine& other);
  bool note_silent(const Machine& other);
  void publish();

  Node& node_;
  MemberTags tags_;
  std::map<std::string, ClusterMember> known_;
  std::vector<std::string> events_;
  ClusterViewPtr members_ = std::make_shared<const ClusterView>(), machines_ = members_;
};

}  // namespace p2p::sim
