// StandbyReceiver: on a standby, tells the writer which positions of the stores are on this node's disk. It first saves the commit that
// comes with the request or, if that does not fit, fetches what it lacks. It also knows whether the writer has handed over.
//
// Threads: the main loop.
#pragma once

#include <deque>

#include "feature/store_recovery.hpp"
#include "service_store/store_follower.hpp"

namespace p2p {

class StandbyReceiver final : public StoreRecovery {
 public:
  StandbyReceiver(ClusterContext& node, StoreFiles& files, StoreFollower& follower);

  void tick();
  [[nodiscard]] Risks recovery_risks() const override;

 private:
  struct Commit {
    std::string name, head;
    StoreImage changes;
  };
  struct Waiting {
    Value positions;
    std::optional<Commit> commit;
    NodeDone reply;
    Instant deadline;
    bool has_fetched = false;
  };
  struct Response {
    std::string serial;
    Instant at;
  };
  struct Handover {
    Value positions;
    std::string instance;  // of the writer
    Instant until;
  };

  [[nodiscard]] static Result<std::optional<Commit>> read_commit(const Value& sent);
  void serve(const PeerCall& call, NodeDone reply);
  void advance();
  void respond_to_first(const std::string& failure);
  /// Those that are on this node's disk.
  [[nodiscard]] Value saved(const Value& positions) const;
  [[nodiscard]] std::string writers_instance() const;
  [[nodiscard]] std::string why_writes_may_be_lost() const;

  ClusterContext& node_;
  StoreFiles& files_;
  StoreFollower& follower_;
  std::deque<Waiting> waiting_;
  std::optional<Response> last_response_;  // none once a later request has arrived
  std::optional<Handover> handover_;
  Executor::TimerId timer_ = 0;
};

}  // namespace p2p
