// FactCopies: keeps the facts on all coordinators equal, so that a change of writer loses none. A coordinator reads what has
// changed on each of the others, as reports (fact_report.hpp), and keeps those with a higher version than its own.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it, and it outlives the loop's work.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "facts/fact_store.hpp"
#include "fleet/peers.hpp"

namespace p2p {

class FactCopies {
 public:
  struct Hooks {
    std::function<std::vector<std::string>()> others;  ///< the other coordinators that are running
    std::function<bool(const std::string& machine)> belongs;
  };
  /// `instance` differs after each start of this node.
  FactCopies(Peers& peers, FactStore& store, std::string instance, Hooks hooks);

  /// When `done` runs, this node and each other coordinator that responds have what either had before. It may run inside the call.
  void exchange(Job done);
  /// Reads again the facts of machines that this node did not know when it read them. Call it now and then.
  void revisit_strangers();
  /// Whether this node has read all facts of another coordinator since its start.
  [[nodiscard]] bool has_compared() const noexcept { return has_compared_; }

 private:
  struct Cursor {
    std::string instance;
    std::uint64_t after = 0;
    bool has_strangers = false;
  };

  void begin_round();
  /// `request`: with `head`, the other node first reads from this one; with `want`, it sends these parts whole.
  void read_from(const std::string& node, Value request, NodeDone done);
  /// Returns the parts that are missing here, by machine.
  [[nodiscard]] Value take_page(const Value& page, Cursor& cursor);
  void serve(const PeerCall& call, NodeDone reply);
  [[nodiscard]] Value page_for(const Value& request) const;

  Peers& peers_;
  FactStore& store_;
  const std::string instance_;
  const Hooks hooks_;
  std::map<std::string, Cursor> cursors_;
  std::vector<Job> waiting_;  // for the next round
  bool is_exchanging_ = false, has_compared_ = false;
};

}  // namespace p2p
