#include "bridge/moving_services.hpp"

namespace p2p {

MovingServices::State MovingServices::state_of(std::string_view service) const {
  const auto all = all_.get();
  const auto found = all->find(service);
  return found == all->end() ? State() : found->second;
}

bool MovingServices::update(const std::map<std::string, bool>& exclusive, const CatalogueViewPtr& view,
                            Instant now) {
  if (exclusive.empty() && all_.get()->empty()) return false;
  bool has_changed = exclusive.size() < all_.get()->size();
  States next;
  for (const auto& [service, is_planned] : exclusive) {
    State state = state_of(service);
    const bool is_offered = view->services().contains(service);
    if (is_offered) state.offer = view;
    if (is_offered || state.offered_at == Instant{}) state.offered_at = now;
    const bool is_on_its_way = state.is_moving && !is_offered && !view->awaited.has_failed(service);
    state.is_moving = (is_planned || view->awaited.is_moving(service) || is_on_its_way) &&
                      now - state.offered_at < longest_move;
    if (std::exchange(state.is_planned, is_planned) != is_planned) has_changed = true;
    next.emplace(service, std::move(state));
  }
  all_.set(std::make_shared<const States>(std::move(next)));
  return has_changed;
}

}  // namespace p2p
