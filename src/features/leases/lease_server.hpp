// LeaseServer: answers requests for leases on the writer, and passes them to the writer on other coordinators.
//
// Threads: the main loop.
#pragma once

#include "leases/lease.hpp"
#include "leases/leases_context.hpp"

namespace p2p {

/// It exceeds the number of deployments, so all requests of a node fit into one batch.
inline constexpr std::size_t max_lease_batch = 1024;
inline constexpr PeerRoute lease_batch_route{.verb = "POST",
                                             .pattern = "/peer/leases/batch",
                                             .max_request = max_lease_batch * 512,
                                             .keeps_connection = true};

struct LeaseMessage {
  static constexpr std::size_t max_text = 128;

  std::string service, lock;
  LeaseRequest request;

  [[nodiscard]] Value to_value() const;
  [[nodiscard]] static Result<LeaseMessage> read(const Value& body);
};

class LeaseServer {
 public:
  explicit LeaseServer(LeasesContext& node);
  /// Answers a batch of the node `from`; with an empty object unless this node is the writer. `reply` may run inside this call.
  void decide(const std::string& from, const Value& body, NodeDone reply);
  /// Begins a new table if this node has become the writer.
  void follow_term();

 private:
  void serve(const std::string& from, const Value& body, NodeDone reply);
  [[nodiscard]] Value decide_one(LeaseTable& table, const std::string& from,
                                 const LeaseMessage& message) const;

  LeasesContext& node_;
  std::string store_term_, group_;
  LeaseTime in_group_since_{};
  std::optional<LeaseTable> table_;
};

}  // namespace p2p
