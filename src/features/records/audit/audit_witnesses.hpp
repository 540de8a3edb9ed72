// AuditWitnesses: tells a few other nodes the head of this node's audit log, and asks them what they remember
// (POST /peer/audit, audit/audit_heads.hpp).
//
// The witnesses are the coordinator and three live nodes, chosen by a hash of both names, so that each node has about three
// to remember. A node that records nothing sends nothing. The first of the three that works gets a new head at once. In a large
// cluster the others get it at different times within their spacing, because after a command on the whole fleet all nodes have one.
//
// Threads:  the main loop. The log is searched on the pool.
// Lifetime: everything that `Parts` refers to outlives it, and it outlives the pool.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "audit/audit_chain.hpp"
#include "audit/audit_heads.hpp"
#include "base/log/log.hpp"
#include "base/secrets/digest.hpp"
#include "base/threads/executor.hpp"
#include "fleet/peers.hpp"

namespace p2p {

/// What the witnesses remember of this node.
struct AuditTestimony {
  std::vector<WitnessedHead> heads{};
  std::vector<std::string> witnesses{};    ///< those that remember a head
  std::vector<std::string> unreachable{};  ///< witnesses that are off or did not respond
  bool has_other_nodes = false;
  bool knows_earlier_installation = false;  ///< another machine had this name, with a log of its own
};

class AuditWitnesses {
 public:
  static constexpr std::size_t count = 3;
  /// So many are asked, because earlier witnesses move down the order when the cluster grows.
  static constexpr std::size_t asked = 8;
  /// Between two reports to a witness; longer in a large cluster. The newest records of this time are not protected.
  static constexpr std::chrono::milliseconds spacing{900};
  static constexpr std::chrono::seconds timeout{3};
  static constexpr std::chrono::milliseconds stop_timeout{300};
  static constexpr PeerRoute route{
      .verb = "POST", .pattern = "/peer/audit", .timeout = timeout, .keeps_connection = true};

  struct Parts {
    Executor& executor;
    Log& log;
    Peers& peers;
    std::string installation;
    std::function<AuditLink()> head;                 ///< the last record that is on disk
    std::function<bool(const AuditLink&)> contains;  ///< blocks
    std::function<std::uint64_t()> last_urgent{};    ///< as in AuditLog
  };

  explicit AuditWitnesses(Parts parts) : parts_(std::move(parts)) {}
  AuditWitnesses(const AuditWitnesses&) = delete;
  AuditWitnesses& operator=(const AuditWitnesses&) = delete;
  ~AuditWitnesses() = default;

  /// Call it once a second.
  void tick();
  /// Reports the last head before the node stops. `done` is called after `stop_timeout` at the latest.
  void flush(std::function<void()> done);
  /// `done` is called after `timeout` at the latest, perhaps inside this call.
  void ask(std::function<void(AuditTestimony)> done);
  /// The witnesses may drop these heads.
  void settle(const std::vector<AuditLink>& links);

 private:
  struct Witness {
    std::string instance;  // of its process
    AuditHeads heads;      // in its last response
    AuditHeads settled, searched;
    AuditLink told;
    Instant not_before{}, told_at{};
    std::uint64_t timeouts = 0;  // in a row
    bool has_failed = false;     // the last request
    bool is_planned = false;     // `not_before` includes the delay for the head that it lacks
    bool is_requesting = false, has_responded = false, is_of_older_release = false;
    std::vector<std::function<void()>> waiting;  // for the response
  };

  void follow_cluster();
  /// The coordinator and the first `wanted` of the others; `with_missing`: also of the machines that are off.
  [[nodiscard]] std::vector<std::string> choose(std::size_t wanted, bool with_missing);
  [[nodiscard]] bool has_news(const Witness& witness) const;
  [[nodiscard]] std::chrono::milliseconds spacing_for(const ClusterMember& witness) const;
  [[nodiscard]] std::chrono::milliseconds delay_for(const ClusterMember& witness) const;
  void report(const std::string& id);
  void send(const std::string& id, const AuditReport& report);
  void take_response(const std::string& id, const AuditLink& told, const Result<Value>& body);
  void search_log(const std::string& id);
  void take_search_result(const std::string& id, const AuditHead& head, bool is_found);
  void when_responded(const std::vector<std::string>& ids, std::function<void()> done);
  [[nodiscard]] AuditTestimony testimony(const std::vector<std::string>& ids);

  Parts parts_;
  std::map<std::string, Witness, std::less<>> witnesses_;
  AuditHeads missing_;  // heads that a witness remembers and the log lacks
  ClusterViewPtr ranked_view_ = std::make_shared<const ClusterView>();  // the view that `ranked_` points into
  std::vector<Digest> hashes_;  // they decide the rank; one for each member of that view
  std::vector<const ClusterMember*> ranked_;
};

}  // namespace p2p
