// MovingServices: the exclusive services, and which of them are between two copies because of planned work. Their calls
// are held (held_call.hpp).
//
// A move begins when this node's table of deployments or another node's catalogue says so, whichever arrives first. It lasts
// until the service is offered again.
//
// Threads: `update` the home loop; the rest any.
#pragma once

#include "base/threads/published.hpp"
#include "bridge/catalogue_view.hpp"

namespace p2p {

class MovingServices {
 public:
  /// A service that has had no copy for this long is down, and its callers hear that at once.
  static constexpr std::chrono::seconds longest_move{60};

  /// `exclusive`: their names, and whether the table says that they move. Returns whether that has changed for one.
  bool update(const std::map<std::string, bool>& exclusive, const CatalogueViewPtr& view, Instant now);

  [[nodiscard]] bool is_exclusive(std::string_view service) const { return all_.get()->contains(service); }
  [[nodiscard]] bool is_moving(std::string_view service) const { return state_of(service).is_moving; }
  /// By the table alone, so that nodes do not repeat each other's announcements.
  [[nodiscard]] bool is_planned(std::string_view service) const { return state_of(service).is_planned; }
  /// The last catalogue that had the service; null if there was none.
  [[nodiscard]] CatalogueViewPtr last_offer(std::string_view service) const {
    return state_of(service).offer;
  }

 private:
  struct State {
    bool is_planned = false, is_moving = false;
    Instant offered_at{};
    CatalogueViewPtr offer{};
  };
  using States = std::map<std::string, State, std::less<>>;

  [[nodiscard]] State state_of(std::string_view service) const;

  Published<States> all_;
};

}  // namespace p2p
