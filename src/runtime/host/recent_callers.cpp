#include "host/recent_callers.hpp"

#include <algorithm>
#include <tuple>

namespace p2p {

bool RecentCallers::IdentityOrder::operator()(const CallerPtr& left, const CallerPtr& right) const {
  const auto key = [](const Caller& caller) {
    const WallTime issued =
        caller.credential ? caller.credential->issued : WallTime();  // a token need not have an id
    return std::pair(
        std::tie(caller.jti, caller.subject, caller.role, caller.amr, caller.entry_node, caller.rules),
        issued);
  };
  if (const auto order = key(*left) <=> key(*right); order != 0) return order < 0;
  return std::ranges::lexicographical_compare(left->scopes, right->scopes, {}, &Scope::text, &Scope::text);
}

std::int64_t RecentCallers::ticket_for(const CallerPtr& caller) {
  if (!entries_.empty() && entries_.front().caller == caller) return entries_.front().ticket;
  if (const auto known = by_identity_.find(caller); known != by_identity_.end())
    return mark_used(known->second).ticket;
  if (entries_.size() == capacity) {
    by_identity_.erase(entries_.back().caller);
    by_ticket_.erase(entries_.back().ticket);
    entries_.pop_back();
  }
  entries_.push_front({++last_ticket_, caller});
  by_identity_.emplace(caller, entries_.begin());
  by_ticket_.emplace(last_ticket_, entries_.begin());
  return last_ticket_;
}

CallerPtr RecentCallers::find(std::int64_t ticket) {
  const auto known = by_ticket_.find(ticket);
  return known == by_ticket_.end() ? nullptr : mark_used(known->second).caller;
}

const RecentCallers::Entry& RecentCallers::mark_used(Entries::iterator entry) {
  entries_.splice(entries_.begin(), entries_, entry);
  return *entry;
}

}  // namespace p2p
