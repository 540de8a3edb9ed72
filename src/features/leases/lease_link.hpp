// LeaseLink: carries requests for leases to the writer, and answers them there.
//
// Threads: the main loop.
#pragma once

#include "feature/feature.hpp"
#include "leases/lease.hpp"

namespace p2p {

class LeaseLink {
 public:
  /// One of the two is empty.
  using Responded = std::function<void(const std::string& term, const std::string& refusal)>;

  explicit LeaseLink(NodeContext& node);
  /// `responded` runs only if a writer responds, and never inside this call.
  void send(const std::string& service, const std::string& lock, const LeaseRequest& request,
            const Responded& responded);
  /// Begins a new table if this node has become the writer.
  void follow_term();

 private:
  void serve(const std::string& from, const Value& body, NodeDone reply);

  NodeContext& node_;
  std::string store_term_;
  std::optional<LeaseTable> table_;
};

}  // namespace p2p
