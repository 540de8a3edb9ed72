// Rights: the rules of all users, as one version of the access table has them. Ask it when a caller's role is not enough:
//
//   const Result<CallerPtr> by = rights.admit(caller, {.action = Action::logs}, {"web-1", "web-2"});
//   if (!by) return refuse(by.error());
//   start_work(*by);
//
// The admitted caller has the same role as before. It names the deciding rules, so that audit records show them and its
// work ends when one of them is removed. Being admitted once permits nothing else: every node and every call asks again.
//
// Threads: immutable; `FindMachines` decides which loop may use it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "model/caller.hpp"
#include "model/rule.hpp"

namespace p2p {

class Rights {
 public:
  struct Holder {
    std::int64_t user_id = 0;  ///< as in Caller
    std::vector<Rule> rules{};
  };
  using Holders = std::map<std::string, Holder, std::less<>>;
  using Nodes = std::vector<std::string>;
  /// One machine for each id, in the same order. An unknown one has no labels.
  using FindMachines = std::function<std::vector<RuleMachine>(const Nodes& ids)>;

  Rights() = default;
  Rights(Holders holders, FindMachines find) : holders_(std::move(holders)), find_(std::move(find)) {}

  /// Empty unless the caller is a user with her own credential.
  [[nodiscard]] std::span<const Rule> rules_of(const Caller& caller) const;
  /// The actions that the caller may do on some machine by a rule.
  [[nodiscard]] Actions actions_held(const Caller& caller) const;
  /// Whether the caller may read all that `export` shows: as an administrator, or by a rule for `review`.
  [[nodiscard]] bool may_review(const Caller& caller) const;
  /// Whether `admit` has relied on a rule for `own:`. Such work must stay within the service's own account.
  [[nodiscard]] bool is_admitted_as_owner(const Caller& admitted) const;
  /// The services that the user of this name owns on a machine.
  [[nodiscard]] std::vector<std::string> owned_services(std::string_view user, const std::string& node) const;

  [[nodiscard]] const Holders& holders() const noexcept { return holders_; }

  /// Admits an administrator, and a user whose rules allow `act` on each of `nodes`. Without nodes, any rule that covers `act`
  /// will do. Otherwise forbidden, with the nodes that are beyond her rights.
  [[nodiscard]] Result<CallerPtr> admit(const CallerPtr& caller, const WantedAction& act,
                                        const Nodes& nodes) const;
  /// Admits a caller who has `role`, or owns the service on each of `nodes`.
  [[nodiscard]] Result<CallerPtr> admit_to_service(const CallerPtr& caller, Role role,
                                                   const std::string& service, const Nodes& nodes) const;
  /// The same as `admit` for a call of a method that needs the role `needed`, which the caller lacks. Scopes are not checked.
  [[nodiscard]] Result<CallerPtr> admit_call(const CallerPtr& caller, const MethodPath& path,
                                             const Value& params, Role needed, const Nodes& nodes) const;
  /// The same for a job: a command under `account`, or `reboot`, which is that member of the job's request.
  [[nodiscard]] Result<CallerPtr> admit_job(const CallerPtr& caller, const std::string& account,
                                            const Value& reboot, const Nodes& nodes) const;
  /// For work that the coordinator has admitted on `credential`: whether a rule that it names allows `act` on `node`.
  [[nodiscard]] bool confirms(const TokenOrigin& credential, const WantedAction& act,
                              const std::string& node) const;

 private:
  Holders holders_;
  FindMachines find_;
};

/// Whether `caller` is the user who is described by the other two, and not someone else who had or has her name.
[[nodiscard]] inline bool is_same_user(const Caller& caller, std::string_view subject, std::int64_t user_id) {
  return user_id != 0 && caller.user_id == user_id && caller.subject == subject;
}

}  // namespace p2p
