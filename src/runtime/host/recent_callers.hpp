// RecentCallers: the identities that have lately called a service's process, each with a number, its *ticket*. The
// process presents the ticket when it calls for a method that has ended, so it cannot name a user who never called it.
//
// Threads: the home loop.
// Limits:  beyond `capacity` identities, the one that was unused for longest is forgotten.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <unordered_map>

#include "model/caller.hpp"

namespace p2p {

class RecentCallers {
 public:
  static constexpr std::size_t capacity = 1024;  ///< each takes up to 1 KiB

  /// All calls with one access token and role get the same ticket.
  [[nodiscard]] std::int64_t ticket_for(const CallerPtr& caller);
  /// Null if the ticket is unknown.
  [[nodiscard]] CallerPtr find(std::int64_t ticket);

 private:
  struct Entry {
    std::int64_t ticket;
    CallerPtr caller;
  };
  struct IdentityOrder {
    bool operator()(const CallerPtr& left, const CallerPtr& right) const;
  };
  using Entries = std::list<Entry>;

  const Entry& mark_used(Entries::iterator entry);

  Entries entries_;  // the most recently used first
  std::map<CallerPtr, Entries::iterator, IdentityOrder> by_identity_;
  std::unordered_map<std::int64_t, Entries::iterator> by_ticket_;
  std::int64_t last_ticket_ = 0;
};

}  // namespace p2p
