// GrantLink: carries a GrantRequest to the writer, and receives those of other nodes there. A node that does not reach the
// writer tries the other coordinators, which pass the request on.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include "jobs/grants/grant_writer.hpp"

namespace p2p {

class GrantLink {
 public:
  GrantLink(JobsContext& node, GrantWriter& writer);

  /// Makes one attempt. node_unreachable: there was no response, so the request may have had its effect.
  /// `done` may run inside the call.
  void send(const GrantRequest& request, std::chrono::milliseconds timeout, NodeDone done);

 private:
  void receive(const PeerCall& call, NodeDone reply);
  void serve(const std::string& from, const Value& body, NodeDone reply);

  JobsContext& node_;
  GrantWriter& writer_;
  std::vector<std::string> paths_;  // as from paths_to_writer
  std::size_t candidate_ = 0;       // among them
};

}  // namespace p2p
