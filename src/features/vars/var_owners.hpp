// What a user with rules for `own:` may see and change of the variables: the entries that only their services receive, on
// machines that their rules select.
//
// Pure. Threads: any.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "feature/variables.hpp"
#include "model/rule.hpp"
#include "vars/var_listing.hpp"
#include "vars/var_request.hpp"

namespace p2p {

class VarOwner {
 public:
  /// Of the entries that owners have set, including removed ones, so that administrators always have room.
  static constexpr std::size_t max_bytes_of_one = std::size_t{128} << 10,
                               max_bytes_of_all = VarTable::max_entry_bytes / 2;
  static constexpr std::chrono::minutes longest_trial{1};

  /// Both outlive it.
  VarOwner(std::span<const Rule> rules, std::span<const RuleMachine> machines)
      : rules_(rules), machines_(machines) {}

  /// The ids of the rules that allow the request; forbidden if it reaches further.
  [[nodiscard]] Result<std::vector<std::string>> admit(const VarRequest& request,
                                                       const VarTable& table) const;
  /// Whether the change touches only the user's own entries.
  [[nodiscard]] bool may_see(const VarChange& change) const;
  /// Leaves what the user's services receive on the user's machines.
  void narrow(VarListing& listing) const;

 private:
  [[nodiscard]] const Rule* rule_for(const std::string& service, const Selection& selection) const;
  [[nodiscard]] bool owns(const VarEntry& entry) const;
  [[nodiscard]] bool owns_on(const std::string& service, const RuleMachine& machine) const;

  std::span<const Rule> rules_;
  std::span<const RuleMachine> machines_;
};

/// too_large if the owners' entries take too much room once the last change of `table`, which `user` has made, is stored.
[[nodiscard]] Result<void> check_owners_room(const VarTable& table, const std::string& user);

/// The secrets among `entries`, which select `machine`, that are set for the service and also for others. One that
/// another entry overrides counts too, because an owner can remove their own entry again.
[[nodiscard]] std::vector<SharedSecret> secrets_shared_by(const VarEntries& entries,
                                                          const std::string& machine,
                                                          const std::string& service);

}  // namespace p2p
