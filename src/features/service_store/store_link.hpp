// StoreLink: carries the requests of this node's services to the writer, and receives those of other nodes there.
//
// A node sends one batch at a time, and first asks for a *ticket*, which is valid for one batch. Asking is safe to repeat, so
// requests wait through an election, and only writes that were under way get an unknown outcome. A batch that arrives twice, or
// after the next one, has no effect.
//
// Threads: the main loop.
#pragma once

#include "service_store/store_writer.hpp"

namespace p2p {

class StoreLink {
 public:
  /// Longer than an election.
  static constexpr std::chrono::seconds time_to_find_writer{8};

  StoreLink(NodeContext& node, StoreWriter& writer);

  void submit(QueuedStoreRequest request);
  void tick() { queue_.expire(node_.clock.now(), last_error_); }

 private:
  void resume_after(std::chrono::milliseconds pause);
  void resume();
  void ask_for_ticket();
  void send(const std::string& to, const Value& ticket);
  /// False if the request waits for another attempt.
  bool settle(QueuedStoreRequest request, Result<Value> result);
  void serve(const PeerCall& call, NodeDone reply);

  NodeContext& node_;
  StoreWriter& writer_;
  StoreQueue queue_;
  Error last_error_ = store_not_reached("the writer does not respond");
  std::size_t candidate_ =
      0;  // among the coordinators, which may have elected a writer that this node does not know yet
  bool is_busy_ = false;
  std::map<std::string, std::string> tickets_;  // by node
};

}  // namespace p2p
