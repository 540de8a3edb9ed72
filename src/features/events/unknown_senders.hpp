// UnknownSenders: reports the subscriptions of this node's services that name a sender which the cluster does not have,
// usually because of a typing mistake.
//
// Threads: the main loop.
#pragma once

#include "events/service_directory.hpp"

namespace p2p {

class UnknownSenders {
 public:
  /// Time to deploy a sender after its subscriber, or to replace its folder.
  static constexpr std::chrono::seconds grace_period{20};

  UnknownSenders(EventsContext& node, const ServiceDirectory& directory)
      : node_(node), directory_(directory) {}

  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  struct Suspect {
    Instant since;
    std::optional<FeatureProblem> problem{};  // once it has been reported
  };

  [[nodiscard]] bool may_exist(std::string_view sender) const;
  [[nodiscard]] FeatureProblem problem_of(const std::string& subscriber, const std::string& event) const;

  EventsContext& node_;
  const ServiceDirectory& directory_;
  std::map<std::pair<std::string, std::string>, Suspect> suspects_;  // by subscriber and event
};

}  // namespace p2p
