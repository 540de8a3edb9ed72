// POST /batch/access: adds users without credentials, and rules, in one version of the access table.
#include <variant>

#include "access/access.hpp"
#include "access/route_checks.hpp"
#include "access/users/rule_plan.hpp"
#include "access/users/rule_routes.hpp"
#include "access/users/rule_texts.hpp"
#include "bridge/selector_checks.hpp"
#include "model/documents/fields.hpp"
#include "service_layer/batch_route.hpp"

namespace p2p {
namespace {

struct AccessAdditions {
  std::vector<BatchResult> results{};
  Confirmations confirmations{};
  static const DocumentType document;
};
constexpr std::array access_additions_fields{field<&AccessAdditions::results>("results", "One for each part"),
                                             embedded<&AccessAdditions::confirmations>()};
constinit const DocumentType AccessAdditions::document =
    document_type<AccessAdditions>(access_additions_fields, {.response_name = "AccessBatch"});

class AdditionBatch : public std::enable_shared_from_this<AdditionBatch> {
 public:
  AdditionBatch(const AccessContext& node, AccessControl& control, BatchParts parts, const ChangeCall& call)
      : node_(node), control_(control), parts_(parts), call_(call) {}

  [[nodiscard]] Result<void> read() {
    for (BatchPart& part : parts_)
      if (auto valid = part.path == "/admin/users" ? read_user(part) : read_rule(part); !valid) return valid;
    return {};
  }

  void start(const BatchDone& done) {
    if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
    const AccessTablePtr before = control_.table();
    for (std::size_t i = 0; i < parts_.size(); ++i) {
      const std::string& name = additions_[i].user;
      if (auto same = check_match(parts_[i].if_match, user_digest(*before, name), "user " + name); !same)
        return done(fail(same.error()));
    }
    const auto differences = std::make_shared<Differences>();
    control_.change(
        std::bind_front(&AdditionBatch::edit, this),
        [self = shared_from_this(), differences, done](const Result<Confirmations>& confirmations) {
          done(with_change_outcome(self->finish(confirmations, *differences)));
        },
        {}, differences);
  }

 private:
  struct Addition {
    std::string user{};
    std::variant<UserRequest, RuleRequest> request{};
    WallTime user_created{};
    BatchResult result{};
    Value recorded{};  ///< the parameters of its audit record, if the batch succeeds
  };

  Result<void> read_user(BatchPart& part) {
    const Result<UserRequest> request = part.read<UserRequest>("/admin/users");
    if (!request) return fail(request.error());
    if (request->invites)
      return fail(Errc::invalid_params, "invite: a batch issues no credentials; set it to false");
    if (!request->is_for_sso() && !request->claim_value.empty())
      return fail(Errc::invalid_params, "claim_value: applies only to users of single sign-on; remove it");
    part.event.action = "user.add";
    part.event.object = request->audit_object();
    additions_.push_back({request->name, *request});
    return {};
  }

  Result<void> read_rule(BatchPart& part) {
    if (auto valid = check_nodes_and_labels(part.body); !valid) return valid;
    const Result<RuleRequest> request = part.read<RuleRequest>("/admin/rules");
    if (!request) return fail(request.error());
    if (const Result<Rule> rule = checked_rule(request->rule); !rule) return fail(rule.error());
    part.event.action = "rule.add";
    part.event.object = request->audit_object();
    additions_.push_back({request->user, *request});
    return {};
  }

  Result<void> edit(AccessTable& next) {
    const ClusterViewPtr machines = node_.peers.machines();
    RuleDescriber describer(*machines);
    for (std::size_t i = 0; i < parts_.size(); ++i) {
      Addition& addition = additions_[i];
      const bool is_user = std::holds_alternative<UserRequest>(addition.request);
      const Result<std::string> object =
          is_user ? add_user(next, addition) : add_rule(next, addition, describer);
      if (!object) return fail(object.error());
      parts_[i].objects = {*object};
      addition.user_created = next.find_user(addition.user)->created;
      addition.result.digest = user_digest(next, addition.user);
    }
    return {};
  }

  /// Both return the object that they have added.
  Result<std::string> add_user(AccessTable& next, Addition& addition) {
    const Result<UserCredential> added =
        control_.enter_user(next, std::get<UserRequest>(addition.request), *call_.request.caller);
    if (!added) return fail(added.error());
    addition.result.warnings = added->warnings;
    addition.recorded = Value{{"role", role_name(added->role)}};
    return "user " + addition.user;
  }
  Result<std::string> add_rule(AccessTable& next, Addition& addition, RuleDescriber& describer) {
    Result<RulePlan> plan = plan_rule(next, std::get<RuleRequest>(addition.request), call_);
    if (!plan) return fail(plan.error());
    const std::vector<std::string> excess = excess_after(next, *plan);
    if (plan->rule.id.empty()) plan->rule.id = control_.new_rule_id(next);
    if (auto added = next.add_rule(addition.user, plan->rule); !added) return fail(added.error());
    RuleRow row = describer.row(plan->user, plan->rule, false);
    add_new_rule_warnings(node_, row);
    row.warnings.insert(row.warnings.end(), excess.begin(), excess.end());
    addition.result.warnings = row.warnings;
    addition.recorded = audited_rule(row);
    return "rule " + plan->rule.id;
  }

  Result<Value> finish(const Result<Confirmations>& confirmations, const Differences& differences) {
    if (!confirmations) return fail(confirmations.error());
    for (std::size_t i = 0; i < parts_.size(); ++i) parts_[i].event.params = additions_[i].recorded;
    record_batch_differences(parts_, differences);
    const AccessTablePtr now = control_.table();
    AccessAdditions response{.confirmations = *confirmations};
    for (const Addition& addition : additions_) {
      if (const User* const user = now->find_user(addition.user);
          user == nullptr || user->created != addition.user_created)
        return fail(partly_done(removed_meanwhile(addition.user).error(), "the other parts were applied"));
      response.results.push_back(addition.result);
    }
    return to_response(response);
  }

  const AccessContext& node_;
  AccessControl& control_;
  const BatchParts parts_;
  const ChangeCall& call_;
  std::vector<Addition> additions_;  // one for each part
};

}  // namespace

Route addition_batch_route(const AccessContext& node, AccessControl* control) {
  const auto read = [&node, control](BatchParts parts, ChangeCall& call) -> Result<BatchStart> {
    const auto batch = std::make_shared<AdditionBatch>(node, *control, parts, call);
    if (auto valid = batch->read(); !valid) return fail(valid.error());
    return BatchStart(std::bind_front(&AdditionBatch::start, batch));
  };
  // clang-format off
  return checked_first(needs_users(control), batch_route(
      {.verb = "POST", .pattern = "/batch/access", .policy = policies::manage_access, .needs_writer = true,
       .doc = {.id = "addUsersAndRules", .tag = "Access", .summary = "Add many users and rules, all or none",
               .description = "The parts are requests to `/admin/rules`, and to `/admin/users` for new users with `invite: false`.",
               .example = R"({"parts": [{"path": "/admin/users", "if_match": "absent", "body": {"name": "eve", "invite": false}}]})",
               .response_type = &AccessAdditions::document,
               .errors = {Errc::not_found, Errc::conflict, Errc::too_large, Errc::unavailable}}},
      read));
  // clang-format on
}

}  // namespace p2p
