// OtherCopies: decides whether a copy on another node keeps an exclusive service from starting. A version that is not exclusive
// holds no lease, so the lease alone cannot tell:
//
//  1. A deployment turns `exclusive` on, and places the copy on web-2, which gets the lease at once.
//  2. web-2 asks the other nodes. web-1 reports that the earlier version is running, and then that it is stopping.
//  3. web-2 starts its copy when web-1 reports none, or is no longer alive.
//
// During a rollout, all live nodes are asked. At other times, only those whose catalogue has the service are.
//
// Pure. Threads: any. Lifetime: the wait for one start.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time/clock.hpp"

namespace p2p {

enum class CopyStage { none, starting, running, stopping };

class OtherCopies {
 public:
  /// A node learns of a rollout within this time. A copy that is still running then is not going to be stopped.
  static constexpr std::chrono::seconds longest_running{45};
  static constexpr std::chrono::milliseconds between_questions{200}, longest_answer_age{5000};

  /// Another live node.
  struct Node {
    std::string id;
    CopyStage listed = CopyStage::none;  ///< by its catalogue, which may be outdated
  };
  struct Verdict {
    std::string obstacle{};  ///< empty: the copy may start
    bool is_final = false;   ///< the start is to fail, and with it the rollout
    std::vector<std::string> to_ask{};
  };

  /// Call it repeatedly, and `note_answer` once for each node in `to_ask`.
  [[nodiscard]] Verdict judge(const std::vector<Node>& nodes, bool is_rolling, Instant now);
  /// `stage` is none if the node has not responded, or does not know the question.
  void note_answer(const std::string& node, std::optional<CopyStage> stage, Instant now);

 private:
  struct Known {
    bool is_asked = false, is_silent = false;
    std::optional<Instant> answered_at{};  // also if the request has failed
    CopyStage reported = CopyStage::none;  // the last time that it has responded
    Instant reported_since{};
  };
  [[nodiscard]] static CopyStage stage_of(const Node& node, const Known& known, bool is_rolling);

  std::map<std::string, Known> known_;
};

}  // namespace p2p
