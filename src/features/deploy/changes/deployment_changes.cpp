#include "deploy/changes/deployment_changes.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "deploy/changes/change_checks.hpp"
#include "deploy/changes/missing_variables.hpp"
#include "deploy/data/data_record.hpp"
#include "deploy/data/data_warnings.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/plans/deployment_rights.hpp"
#include "deploy/plans/deployment_risks.hpp"
#include "deploy/plans/inherited_copies.hpp"
#include "deploy/plans/new_settings.hpp"
#include "deploy/plans/program_plan.hpp"
#include "deploy/plans/rollback_plan.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/plans/update_gap.hpp"
#include "deploy/releases/release_plan.hpp"
#include "deploy/routes/deployment_page.hpp"
#include "deploy/table/deployment_definition.hpp"
#include "model/definition_digest.hpp"
#include "model/previous_release.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

Result<void> check_unchanged(const std::string& service, const Deployment* current,
                             const std::string& if_match) {
  if (if_match.empty()) return {};
  return check_match(if_match, deployment_digest(current), "deployment " + service);
}

/// A plan skips disabled copies, unless no other copy could try the version.
std::optional<std::string> disabled_copies_warning(const Deployment& next, const FleetNodes& nodes) {
  const Rollout& rollout = next.rollout;
  if (!next.is_rolling() || rollout.is_rolling_back || rollout.package.empty()) return std::nullopt;
  std::vector<std::string> disabled;
  for (const RolloutNode& part : rollout.nodes) {
    const FleetNode* const node = find_node(nodes, part.id);
    const ServiceReport* const report = node == nullptr ? nullptr : node->report(next.service);
    if (part.outcome == RolloutNode::Outcome::open && report != nullptr &&
        report->readiness() == Readiness::disabled)
      disabled.push_back(part.id);
  }
  if (disabled.empty()) return std::nullopt;
  const char* const ending = rollout.may_roll_back ? " and be rolled back" : " and stop";
  return fmt::format(
      "{0} is disabled on {1}; if it stays so, the rollout will fail there{2}; enable it first with "
      "`p2p_admin service enable {0} --node {3}`",
      next.service, fmt::join(disabled, ", "), ending, fmt::join(disabled, ","));
}

/// The package's own settings count if it has been uploaded, and otherwise those that the request quotes.
Result<void> check_offered_settings(const DeploymentRequest& request,
                                    const Result<PackageReplicas::Settings>& found) {
  if (!found) return check_service_toml(request.service_toml, request.service, request.file);
  if (!found->text) return fail(found->text.error());
  return check_service_toml(*found->text, request.service, request.file);
}

/// A node responds within a second, even if its look at the data folder takes longer. Before the first deployment, the
/// table cannot stand in for that look, so the nodes are asked up to `repeats` more times.
void ask_for_plan(FleetView& fleet, const std::string& service, int repeats, Job done) {
  auto next = [&fleet, service, repeats, done = std::move(done)]() mutable {
    const auto is_looking = [&](const FleetNode& node) {
      return node.responds() && !is_previous_release(node.row.level()) && !node.has_files(service);
    };
    if (repeats == 0 || std::ranges::none_of(fleet.nodes_for(service), is_looking)) return done();
    ask_for_plan(fleet, service, repeats - 1, std::move(done));
  };
  fleet.ask_all(service, std::move(next), service);
}

}  // namespace

void DeploymentChanges::deploy(const DeploymentRequest& wanted, const std::string& if_match, const Caller& by,
                               Done done) {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  if (auto readable = table_.snapshot().check_readable(wanted.service); !readable)
    return done(fail(readable.error()));
  const auto may_deploy = [&](const Deployment& other) {
    const std::vector<std::string> its_nodes = affected_nodes(
        &other, {.service = other.service, .package = {}, .rollout = {.status = RolloutStatus::done}},
        fleet_.nodes());
    return node_.peers.rights()
        .admit(std::make_shared<const Caller>(by), {.action = Action::deploy, .object = other.service},
               its_nodes)
        .has_value();
  };
  if (by.role != Role::admin &&
      is_package_of_other_service(table_.snapshot(), wanted.service, wanted.package, may_deploy))
    return done(
        fail(Errc::forbidden,
             "package: the same files were already deployed as another service, so deploying them "
             "under this name requires the admin role, or the right to deploy that service too; ask an "
             "administrator to deploy them"));
  auto start = [this, request = wanted, if_match, by,
                done = std::move(done)](const Result<void>& secured) mutable {
    if (!secured) return done(fail(secured.error()));
    if (!request.service_toml.empty()) {
      for (std::string& key : new_settings_of(request.service_toml))
        request.settings.push_back(std::move(key));
      request.program = ProgramFacts::of(request.service_toml);
    }
    replicas_.read_settings(
        request.package, !request.is_dry_run,
        [this, request, if_match, by,
         respond = std::move(done)](const Result<PackageReplicas::Settings>& found) mutable {
          if (auto valid = check_offered_settings(request, found); !valid)
            return respond(fail(valid.error()));
          // Placing copies requires the settings, which say whether the service is exclusive. Other deployments may begin
          // before their package has arrived.
          const Deployment* const current = table_.snapshot().find(request.service);
          if (!found && !request.is_dry_run &&
              (request.program || request.copies || (current != nullptr && current->copies)))
            return respond(fail(found.error()));
          if (found) {
            request.settings.insert(request.settings.end(), found->keys.begin(), found->keys.end());
            request.program = found->program;
          }
          respond = checking_variables(request.package,
                                       found ? found->variables : variables_of(request.service_toml),
                                       std::move(respond));
          OfferedVersion version{request.package, "its settings cannot be read yet; upload it first"};
          if (found)
            version = {request.package, found->owner_obstacle, found->variables};
          else if (request.is_dry_run && request.service_toml.empty() && request.program)
            version.obstacle.clear();  // an earlier client says no more; the deployment itself is checked
          else if (request.is_dry_run)
            version = {request.package, obstacle_to_owner_in(request.service_toml),
                       variables_of(request.service_toml)};
          version.settings = request.settings;
          plan_and_start(request, version, if_match, by, std::move(respond));
        });
  };
  if (wanted.is_dry_run) return start({});
  if (std::ranges::count(wanted.settings, large_package_setting) > 0)
    return replicas_.secure_large(wanted.package, std::move(start));
  replicas_.secure(wanted.package, std::move(start));
}

void DeploymentChanges::plan_and_start(const DeploymentRequest& request, const OfferedVersion& version,
                                       const std::string& if_match, const Caller& by, Done done) {
  const auto respond = std::make_shared<Done>(std::move(done));
  auto begin = [this, request, version, if_match, by, respond](const ServiceReport& own) {
    if (auto readable = table_.snapshot().check_readable(request.service); !readable)
      return (*respond)(fail(readable.error()));
    const FleetNodes nodes = fleet_.nodes(&own);
    const Author author{by.subject, rfc3339(node_.clock.wall())};
    Result<DeploymentPage> page = change(
        request.service, nodes, request.is_dry_run, by,
        [&](const Deployment* current) -> Result<Deployment> {
          if (auto same = check_unchanged(request.service, current, if_match); !same)
            return fail(same.error());
          Result<Deployment> next = plan_deployment(current, request, nodes, author);
          if (next && by.role != Role::admin && !next->copies) pin_to_planned_nodes(*next);
          return next;
        },
        version, request);
    (*respond)(std::move(page));
  };
  constexpr int repeats_for_slow_looks = 4;
  const Deployment* const known = table_.snapshot().find(request.service);
  ask_for_plan(fleet_, request.service,
               known == nullptr || known->was_first_undone() ? repeats_for_slow_looks : 0,
               [this, service = request.service, next = std::move(begin)]() mutable {
                 own_reports_.report_one(service, std::move(next));
               });
}

void DeploymentChanges::roll_back(const std::string& service, const DeploymentRollback& request,
                                  const Caller& by, Done done) {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  done = checking_variables(std::move(done));
  fleet_.ask_all(
      {},
      [this, service, request, by, done = std::move(done)]() mutable {
        if (auto readable = table_.snapshot().check_readable(service); !readable)
          return done(fail(readable.error()));
        const Plan plan = [this, service, request, by](const Deployment* current) -> Result<Deployment> {
          if (current == nullptr) return fail(no_deployment(service));
          const FleetNodes nodes = fleet_.nodes();
          Result<Deployment> next =
              plan_rollback(*current, nodes, {by.subject, rfc3339(node_.clock.wall())}, request);
          if (next && by.role != Role::admin &&
              selector_value(next->select) != selector_value(current->select))
            pin_to_selected_nodes(*next, nodes);
          return next;
        };
        read_offered(service, by, plan,
                     [this, service, request, by, plan,
                      done = std::move(done)](const OfferedVersion& version) mutable {
                       done(change(service, fleet_.nodes(), request.is_dry_run, by, plan, version));
                     });
      },
      service);
}

void DeploymentChanges::read_offered(const std::string& service, const Caller& by, const Plan& plan,
                                     std::move_only_function<void(const OfferedVersion&)> done) {
  if (by.role == Role::admin) return done({});
  const Deployment* const current = table_.snapshot().find(service);
  const Result<Deployment> next = plan(current);
  const std::string package = next ? package_offered_by(current, *next) : "";
  if (package.empty()) return done({});
  replicas_.read_settings(
      package, true,
      [package, done = std::move(done)](const Result<PackageReplicas::Settings>& found) mutable {
        if (!found) return done({package, "its settings cannot be read (" + found.error().message() + ')'});
        done({package, found->owner_obstacle, found->variables, found->keys});
      });
}

void DeploymentChanges::remove(const std::string& service, bool is_dry_run, const std::string& if_match,
                               const Caller& by, Done done) {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  fleet_.ask_all(
      {},
      [this, service, is_dry_run, if_match, by, done = std::move(done)]() mutable {
        const Result<void> readable = table_.snapshot().check_readable(service);
        // Rules apply to nodes, and those of a skipped row are unknown.
        if (!readable && by.role != Role::admin)
          return done(fail(Error(readable.error()).with("hint", "removing it requires the admin role")));
        const Author author{by.subject, rfc3339(node_.clock.wall())};
        const FleetNodes nodes = fleet_.nodes();
        done(change(service, nodes, is_dry_run, by, [&](const Deployment* current) -> Result<Deployment> {
          if (auto same = check_unchanged(service, current, if_match); !same) return fail(same.error());
          if (!readable) return plan_skipped_removal(service, nodes, author);
          if (current != nullptr) return plan_removal(*current, nodes, author);
          const Deployment undeployed = undeployed_row(service);
          if (inherited_holders(undeployed, nodes).empty()) return fail(no_deployment(service));
          return plan_removal(undeployed, nodes, author);
        }));
      },
      service);
}

DeploymentChanges::Done DeploymentChanges::checking_variables(std::string package,
                                                              std::vector<std::string> names, Done done) {
  return [this, package = std::move(package), names = std::move(names),
          done = std::move(done)](Result<DeploymentPage> page) mutable {
    if (page && !names.empty()) add_missing_variables(*page, package, names, fleet_.nodes(), *node_.vars);
    done(std::move(page));
  };
}

DeploymentChanges::Done DeploymentChanges::checking_variables(Done done) {
  return [this, done = std::move(done)](Result<DeploymentPage> page) mutable {
    if (!page || !page->package) return done(std::move(page));
    const std::string package = *page->package;
    replicas_.read_settings(
        package, false,
        [this, package, made = *std::move(page),
         respond = std::move(done)](const Result<PackageReplicas::Settings>& found) mutable {
          if (found) add_missing_variables(made, package, found->variables, fleet_.nodes(), *node_.vars);
          respond(std::move(made));
        });
  };
}

Result<DeploymentPage> DeploymentChanges::change(const std::string& service, const FleetNodes& nodes,
                                                 bool is_dry_run, const Caller& by, const Plan& plan,
                                                 const OfferedVersion& version,
                                                 const DeploymentRequest& request) {
  if (node_.peers.revocations().is_revoked(by)) return fail(Errc::unauthenticated, "revoked");
  const Result<Deployment> planned = plan(table_.snapshot().find(service));
  if (!planned) return fail(planned.error());
  const Result<CallerPtr> admitted = node_.peers.rights().admit(
      std::make_shared<const Caller>(by), {.action = Action::deploy, .object = service},
      affected_nodes(table_.snapshot().find(service), *planned, nodes));
  if (!admitted) return fail(admitted.error());
  const std::string of_owner = node_.peers.rights().is_admitted_as_owner(**admitted)
                                   ? package_offered_by(table_.snapshot().find(service), *planned)
                                   : "";
  if (!of_owner.empty()) {
    if (of_owner != version.package)
      return fail(Errc::conflict, "deployment " + service + ": has changed meanwhile; repeat the command");
    if (auto allowed = check_owners_version(node_, by, *planned, version, nodes); !allowed)
      return fail(allowed.error());
  }
  const Result<Remarks> remarks = review(*planned, request, nodes, is_dry_run);
  if (!remarks) return fail(remarks.error());
  const auto page_of = [&](const Deployment& deployment) {
    DeploymentPage page = deployment_page(deployment, nodes);
    add_recent_deployments(table_.snapshot().find(service), page);
    page.is_dry_run = is_dry_run;
    page.warnings = remarks->warnings;
    page.notes = remarks->notes;
    if (!is_dry_run) page.rules = (*admitted)->rules;
    return page;
  };
  if (is_dry_run) {
    if (auto checked = check_relay_is_free(*planned, table_.snapshot()); !checked)
      return fail(checked.error());
    DeploymentPage page = page_of(*planned);
    page.preview = std::make_shared<Differences>();
    compare_deployments(table_.snapshot().find(service), *planned, *page.preview);
    return page;
  }
  // An unreadable row can only be removed; other changes have been refused earlier.
  const bool was_skipped = !table_.snapshot().check_readable(service);
  if (auto raised = planned->copies ? table_.raise_format() : Result<void>(); !raised)
    return fail(raised.error());
  Differences differences;
  const auto edit = [&](DeploymentTable& table) -> Result<void> {
    if (was_skipped) remove_skipped(table, "deployment " + service);
    Deployment* const current = table.find(service);
    Result<Deployment> next = plan(current);  // another node of this machine may have changed the table
    if (!next) return fail(next.error());
    if (auto checked = check_relay_is_free(*next, table); !checked) return checked;
    next->credential = (*admitted)->credential;
    note_owners_package(current, of_owner, *next);
    if (next->copies && !next->rollout.is_canary && !next->rollout.is_rolling_back)
      next->copies->credential =
          by.role == Role::admin ? std::nullopt : std::optional(next->credential.value_or(TokenOrigin()));
    differences = {};
    compare_deployments(current, *next, differences);
    record_request(current, *next, request.commit, request.is_commit_dirty, node_.clock.wall());
    if (current == nullptr) return table.add(*std::move(next));
    record_reported_data(*current, nodes, *next);
    const bool is_first = current->package.empty() && !next->package.empty();
    *current = *std::move(next);
    // `export` follows the order of the rows. An attempt that has failed for lack of another service must not keep its place.
    if (is_first) std::rotate(current, current + 1, &table.deployments.back() + 1);
    return {};
  };
  if (auto changed = table_.commit(edit); !changed)
    return fail(changed.error().code(),
                changed.error().message() + (is_store_error(changed.error()) ? "" : "; no node was changed"),
                changed.error().detail());
  fleet_.ask_all({}, [] {});  // tells them the new version
  DeploymentPage page = page_of(*table_.snapshot().find(service));
  page.differences = std::move(differences);
  return page;
}

Result<DeploymentChanges::Remarks> DeploymentChanges::review(const Deployment& planned,
                                                             const DeploymentRequest& request,
                                                             const FleetNodes& nodes, bool is_dry_run) {
  const DeploymentTable& table = table_.snapshot();
  if (auto checked = check_program(table, planned); !checked) return fail(checked.error());
  const Deployment* const current = table.find(planned.service);
  FleetNodes claimed = nodes;
  reservations_.mark(claimed, node_.clock.now());
  if (!request.package.empty())
    if (auto accepted = request.accept.check(deployment_risks(current, request, planned, claimed)); !accepted)
      return fail(accepted.error());
  std::vector<std::string> warnings = warn_of_copies(planned, claimed), notes;
  if (std::optional<UpdateGap> gap = update_gap(current, planned, claimed))
    notes.push_back(std::move(gap->text));
  if (planned.rollout.is_rollback && replicas_.is_lost(planned.package))
    warnings.push_back(fmt::format(
        "this coordinator has no complete copy of {}, and has found none on another node, so the rollback "
        "fails wherever that version is not installed already; deploy its files again instead",
        short_hash(planned.package)));
  if (auto discarded = discarded_versions_note(current, planned)) notes.push_back(*std::move(discarded));
  if (auto permitted = permit_failover(node_, table, planned, is_dry_run); !permitted)
    return fail(permitted.error());
  add_failover_notes(node_, planned, notes);
  if (auto late = late_replacement_warning(planned)) warnings.push_back(*std::move(late));
  if (auto account = new_account_note(planned, nodes)) notes.push_back(*std::move(account));
  if (auto types = new_types_note(planned, nodes)) notes.push_back(*std::move(types));
  if (auto account = returned_account_warning(planned, nodes)) warnings.push_back(*std::move(account));
  return Remarks{std::move(warnings), std::move(notes)};
}

std::vector<std::string> DeploymentChanges::warn_of_copies(const Deployment& next,
                                                           const FleetNodes& nodes) const {
  const Deployment* const current = table_.snapshot().find(next.service);
  std::vector<std::string> all;
  if (auto disabled = disabled_copies_warning(next, nodes)) all.push_back(*std::move(disabled));
  std::ranges::move(release_warnings(next, nodes), std::back_inserter(all));
  if (auto data = removed_data_warning(current, next, nodes)) all.push_back(*std::move(data));
  std::ranges::move(stateful_warnings(next), std::back_inserter(all));
  std::ranges::move(program_warnings(next, nodes), std::back_inserter(all));
  std::ranges::move(port_warnings(next, table_.snapshot()), std::back_inserter(all));
  std::ranges::move(proxy_problems(next, nodes), std::back_inserter(all));
  return all;
}

}  // namespace p2p
