// Subscribers: which copy of which services gets an emitted event. Its index is rebuilt for the first event after the
// catalogue or this node's services have changed.
//
// Threads: the main loop.
#pragma once

#include "events/handler_calls.hpp"
#include "feature/feature.hpp"

namespace p2p {

class Subscribers {
 public:
  explicit Subscribers(NodeContext& node) : node_(node) {}

  /// One for each subscriber, sorted by service.
  [[nodiscard]] std::vector<EventHandler> choose(const std::string& event, std::string_view sender);

 private:
  /// Those of a service that subscribe to one event. During a rollout, others may not, or with another method.
  struct Copies {
    std::string local_method;                             // empty: none on this node
    std::map<std::string, std::set<std::string>> remote;  // the other nodes, by method
    std::string common_method;  // set if every copy with this method subscribes with it
  };
  void refresh();
  [[nodiscard]] std::string common_method(const std::string& service, const Copies& copies) const;
  [[nodiscard]] EventHandler choose_remote(const std::string& service, const Copies& copies) const;

  NodeContext& node_;
  CatalogueViewPtr catalogue_;
  std::uint64_t registry_version_ = 0;
  std::map<std::string, std::map<std::string, Copies>> by_event_;  // then by service
};

}  // namespace p2p
