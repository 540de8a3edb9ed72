// LeaseLink: carries this node's requests for leases to the writer, all in one batch, and one batch at a time.
//
// Threads: the main loop.
#pragma once

#include "leases/lease_router.hpp"
#include "leases/lease_server.hpp"

namespace p2p {

class LeaseLink {
 public:
  /// `refusal` is empty if the lease was granted.
  using Responded = std::function<void(const LeaseGrant& grant, const std::string& refusal)>;

  LeaseLink(ClusterContext& node, LeaseServer& server) : node_(node), server_(server) {}
  /// Replaces a request for the same service that still waits. `deadline` is that of the LeaseHolder. `responded` runs only
  /// if a writer responds, and never inside this call.
  void send(const LeaseMessage& message, LeaseTime deadline, Responded responded);

 private:
  struct Waiting {
    Value message;
    LeaseTime deadline;
    Responded responded;

    /// False if `result` is not from a writer.
    [[nodiscard]] bool deliver(const Value& result) const;
  };
  using Batch = std::map<std::string, Waiting>;  // by service

  [[nodiscard]] std::vector<std::string> coordinators() const;
  void flush();
  void end_attempt(bool has_writer_responded);

  ClusterContext& node_;
  LeaseServer& server_;
  LeaseRouter router_;
  Batch waiting_, in_flight_;
  Executor::TimerId timer_ = 0;
};

}  // namespace p2p
