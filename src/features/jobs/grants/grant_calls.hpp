// GrantCalls: the methods `start_runbook` and `job` of `_node`, on the service's own node. They wait through an election.
//
// A start first asks for a ticket, which has no effect. So without a writer the start is never sent, and cannot happen later.
// Every start has a key, so it is sent again when its response is lost.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include "bridge/node_methods.hpp"
#include "jobs/grants/grant_link.hpp"

namespace p2p {

class GrantCalls {
 public:
  static constexpr std::chrono::seconds time_to_find_writer{10};  ///< longer than an election
  static constexpr int max_open_calls = 128;  ///< of a service; each may need a connection to the writer

  GrantCalls(JobsContext& node, GrantWriter& writer, NodeMethods& methods);

 private:
  struct OpenCall {
    GrantRequest request;
    NodeMethods::Reply reply;
    Instant began, deadline;  ///< the caller gives up shortly after the deadline
    Instant wait_until;       ///< for the end of the job
    bool may_have_started = false;
  };
  using CallPtr = std::shared_ptr<OpenCall>;

  void start_runbook(const NodeMethods::Call& call, NodeMethods::Reply reply);
  void job(const NodeMethods::Call& call, NodeMethods::Reply reply);
  void open(const NodeMethods::Call& call, GrantRequest request, std::chrono::nanoseconds wait,
            NodeMethods::Reply reply);
  void send(const CallPtr& call, GrantRequest::Verb verb);
  void send_later(const CallPtr& call, GrantRequest::Verb verb, std::chrono::nanoseconds pause);
  void on_result(const CallPtr& call, Value result);
  void on_error(const CallPtr& call, const Error& error);
  void finish(const CallPtr& call, Result<Value> result);

  JobsContext& node_;
  GrantLink link_;
  std::map<std::string, int> open_calls_;  // by folder
};

}  // namespace p2p
