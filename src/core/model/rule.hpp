// Rule: allows one user one action on some machines, under one account. Rules add to the user's role and never deny.
// `Rule::allows` is the only function that decides whether a rule applies.
//
//   const Rule rule{.action = "unit:nginx", .labels = {"team=shop"}};
//   rule.allows({.action = Action::unit, .object = "nginx.service"}, {"web-1", {{"team", "shop"}}});
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "model/action.hpp"
#include "model/method_path.hpp"
#include "model/selection.hpp"

namespace p2p {

/// What a user wants to do.
struct WantedAction {
  Action action = Action::run;
  std::string object{};   ///< the unit, SERVICE/METHOD, the service to deploy or to own, or the runbook
  std::string account{};  ///< empty: the node's own
  std::uint16_t port = 0;
  /// It only returns to the user's own earlier work, such as a shell or a job, so the account does not matter. Whoever sets
  /// this must check that the work is hers.
  bool is_follow_up = false;

  /// "shell --as postgres", "unit:nginx"
  [[nodiscard]] std::string text() const;
  /// Reads an action as users write it: "run", "unit:nginx". invalid_params.
  [[nodiscard]] static Result<WantedAction> parse(std::string_view text);
};

struct Rule {
  /// Of the action, names, labels and ports together. Rules share the access table with revocations, which must always fit.
  static constexpr std::size_t max_bytes = 1024, max_terms = 128;

  std::string id{};
  std::string action{};               ///< as in WantedAction::parse; the unit and the method may be globs
  std::vector<std::string> nodes{};   ///< globs of node ids, of which one must match; `!` excludes
  std::vector<std::string> labels{};  ///< KEY=GLOB, which must all match
  std::string account{};
  std::vector<std::uint16_t> ports{};
  WallTime created{};
  std::string created_by{};
  std::optional<WallTime> expires{};  ///< each node then drops it from its Rights
  std::string group{};                ///< whose members it applies to; empty: it is a user's own. Not stored
  UnknownMembers unknown{};

  /// None for an action of a later release, which allows nothing here.
  [[nodiscard]] std::optional<Action> kind() const;
  [[nodiscard]] bool allows(const WantedAction& act, const RuleMachine& machine) const {
    return covers(act) && selects(machine);
  }
  /// The two halves of `allows`.
  [[nodiscard]] bool covers(const WantedAction& act) const;
  [[nodiscard]] bool selects(const RuleMachine& machine) const;

  /// Whether its action belongs to the whole cluster, so that it selects all machines.
  [[nodiscard]] bool is_cluster_wide() const { return kind() == Action::rights || kind() == Action::review; }
  /// The service of a rule for `own:`; otherwise empty.
  [[nodiscard]] std::string owned_service() const;

  /// Whether both allow the same in the same words.
  [[nodiscard]] bool is_like(const Rule& other) const;
  /// "--node db-* --label env=prod"
  [[nodiscard]] std::string selection_text() const;
  /// invalid_params unless an administrator may add this rule.
  [[nodiscard]] Result<void> check() const;
  /// Why it gives more than its words suggest.
  [[nodiscard]] std::vector<std::string> warnings() const;
  /// Whether its user can take over the node on the machines that it selects.
  [[nodiscard]] bool amounts_to_root() const;

  /// invalid_params if the access table could not store it.
  [[nodiscard]] Result<void> check_size() const;
  /// Part of reading its stored form, in which the expiry is a prefix of the action.
  [[nodiscard]] Result<void> validate();
  static const DocumentType document;
};

/// Up to 56 of a-z, 0-9, '_' and '-', beginning with a letter. With its prefix, that fits the name of an MCP tool.
[[nodiscard]] bool is_runbook_name(std::string_view name);

/// Whether this method of `system` belongs to an action of its own, so that no `call:` rule allows it.
[[nodiscard]] bool has_own_action(const MethodPath& path);

}  // namespace p2p
