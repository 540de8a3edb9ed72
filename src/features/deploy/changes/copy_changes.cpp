#include "deploy/changes/copy_changes.hpp"

#include "deploy/changes/missing_variables.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/routes/deployment_page.hpp"
#include "model/documents/fields.hpp"
#include "service_layer/dry_run.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

/// No rule opens these routes, because they give up data.
constexpr RoutePolicy decide_on_data{.min_role = Role::admin, .scope = policies::deploy.scope};

void compare_copies(const Deployment& current, const Deployment& next, Differences& differences) {
  const auto summary = [](const Deployment& row) {
    const auto list = [](const std::vector<std::string>& ids) {
      return Value(Array(ids.begin(), ids.end()));
    };
    return Value{{"nodes", list(row.select.exact_ids())},
                 {"data_nodes", list(row.data_nodes)},
                 {"moved_from", list(row.moved_from)}};
  };
  differences.compare("deployment " + current.service, summary(current), summary(next));
}

/// The version that the moved copy would run.
std::string moved_package(const Deployment& current, const CopyMoveRequest& request,
                          const FleetNodes& nodes) {
  const Result<CopyChange> planned = plan_move(current, request.from, request.node, nodes);
  const bool is_canary = planned && planned->next.canaries.contains(request.node);
  return is_canary ? planned->next.canaries.at(request.node) : current.package;
}

template <class Body>
auto copy_change_handler(CopyChanges& changes, auto method) {
  return [&changes, method](const RouteChange<Body, DeploymentPage>& change) {
    std::invoke(method, changes, change.name().substr(0, 64), change.body(), *change.call().request.caller,
                [change](const Result<DeploymentPage>& page) {
                  if (page) page->differences.record_in(change.call().event.params);
                  finishing(change, page ? page->preview : nullptr)(page);
                });
  };
}

}  // namespace

constexpr std::array accepted_loss_fields{
    field<&AcceptedLoss::node>("node", "The machine whose data is given up")
        .required()
        .matching(&is_node_id, "the id of a node"),
    field<&AcceptedLoss::is_dry_run>("dry_run",
                                     "Return the deployment that would result, and change nothing")};
constinit const DocumentType AcceptedLoss::document = document_type<AcceptedLoss>(accepted_loss_fields);

constexpr std::array copy_move_fields{
    field<&CopyMoveRequest::node>("node", "The machine that gets the copy")
        .required()
        .matching(&is_node_id, "the id of a node"),
    field<&CopyMoveRequest::from>(
        "from", "The machine that has it. Default: the only one, or the only one that is off")
        .matching(&is_node_id, "the id of a node")
        .omit_empty(),
    field<&CopyMoveRequest::after_restore>("after_restore",
                                           "A backup is restored on that machine first. Otherwise a copy "
                                           "that is not stateful moves only to a folder that has files"),
    field<&CopyMoveRequest::is_dry_run>("dry_run",
                                        "Return the deployment that would result, and change nothing")};
constinit const DocumentType CopyMoveRequest::document = document_type<CopyMoveRequest>(copy_move_fields);

CopyChanges::CopyChanges(DeployContext& node, DeploymentStore& table, FleetView& fleet,
                         PackageReplicas& replicas)
    : node_(node), table_(table), fleet_(fleet), replicas_(replicas) {
  // clang-format off
  node.add_routes({
      change_route<AcceptedLoss, DeploymentPage>(
          {.verb = "POST", .pattern = "/deployments/{service}/accept-loss", .policy = decide_on_data, .needs_writer = true,
           .doc = {.id = "acceptDataLoss", .tag = "Administration",
                   .summary = "Accept the loss of a copy's data",
                   .description = "The cluster forgets that the machine had data of the service, so a stateful copy may start "
                                  "with an empty folder. No file is deleted.",
                   .parameters = {{"service", "deployed_service"}}, .example = R"({"node": "db-1"})",
                   .errors = {Errc::not_found, Errc::conflict}}},
          "deploy.accept_loss", copy_change_handler<AcceptedLoss>(*this, &CopyChanges::accept_loss)),
      change_route<CopyMoveRequest, DeploymentPage>(
          {.verb = "POST", .pattern = "/deployments/{service}/move", .policy = decide_on_data, .needs_writer = true,
           .doc = {.id = "moveStatefulCopy", .tag = "Administration",
                   .summary = "Move a copy to another machine that has or gets its data",
                   .description = "No data is copied. The copy starts when its new data folder has files, or the loss is "
                                  "accepted there. The former machine does not start it again.",
                   .parameters = {{"service", "deployed_service"}}, .example = R"({"node": "db-2"})",
                   .errors = {Errc::invalid_params, Errc::not_found, Errc::node_not_found, Errc::conflict}}},
          "deploy.move", copy_change_handler<CopyMoveRequest>(*this, &CopyChanges::move)),
  });
  // clang-format on
}

void CopyChanges::accept_loss(const std::string& service, const AcceptedLoss& request, const Caller& by,
                              Done done) {
  const auto plan = [request](const Deployment& current, const FleetNodes& nodes) {
    return plan_accepted_loss(current, request.node, nodes);
  };
  change(service, request.is_dry_run, by, plan, std::move(done));
}

void CopyChanges::move(const std::string& service, const CopyMoveRequest& request, const Caller& by,
                       Done done) {
  using Settings = Result<PackageReplicas::Settings>;
  auto proceed = [this, service, request, by, done = std::move(done)](const Settings& settings) mutable {
    const auto plan = [this, request, settings](const Deployment& current,
                                                const FleetNodes& nodes) -> Result<CopyChange> {
      Result<CopyChange> planned =
          plan_move(current, request.from, request.node, nodes, request.after_restore);
      if (!planned || planned->next.select.nodes == current.select.nodes) return planned;
      if (!settings) {
        planned->warnings.push_back(current.service + ": it is not known whether " + request.node +
                                    " has its variables: " + settings.error().message());
        return planned;
      }
      const Result<void> checked = check_variables_for_move(current.service, *find_node(nodes, request.node),
                                                            settings->variables, nodes, *node_.vars);
      if (!checked) return fail(checked.error());
      return planned;
    };
    change(service, request.is_dry_run, by, plan, std::move(done));
  };
  const Deployment* const current = table_.snapshot().find(service);
  if (current == nullptr || current->package.empty()) return proceed(fail(no_deployment(service)));
  replicas_.read_settings(moved_package(*current, request, fleet_.nodes()), false, std::move(proceed));
}

void CopyChanges::change(const std::string& service, bool is_dry_run, const Caller& by, Plan plan,
                         Done done) {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  auto proceed = [this, service, is_dry_run, by, plan = std::move(plan), done = std::move(done)]() mutable {
    if (node_.peers.revocations().is_revoked(by)) return done(fail(Errc::unauthenticated, "revoked"));
    done(apply(service, is_dry_run, plan));
  };
  fleet_.ask_all({}, std::move(proceed), service);
}

Result<DeploymentPage> CopyChanges::apply(const std::string& service, bool is_dry_run, const Plan& plan) {
  const FleetNodes nodes = fleet_.nodes();
  std::vector<std::string> warnings;
  Differences differences;
  const auto edit = [&](DeploymentTable& table) -> Result<void> {
    if (auto readable = table.check_readable(service); !readable) return readable;
    Deployment* const current = table.find(service);
    if (current == nullptr) return fail(no_deployment(service));
    Result<CopyChange> planned = plan(*current, nodes);
    if (!planned) return fail(planned.error());
    differences = {};
    compare_copies(*current, planned->next, differences);
    stamp_moves(*current, planned->next, node_.clock.wall());
    warnings = std::move(planned->warnings);
    *current = std::move(planned->next);
    return {};
  };
  DeploymentTable tried = table_.snapshot();
  if (auto changed = is_dry_run ? edit(tried) : table_.commit(edit); !changed) return fail(changed.error());
  if (!is_dry_run) fleet_.ask_all({}, [] {});  // tells them the new version
  DeploymentPage page = deployment_page(*(is_dry_run ? tried : table_.snapshot()).find(service), nodes);
  page.is_dry_run = is_dry_run;
  page.warnings = std::move(warnings);
  if (is_dry_run) page.preview = std::make_shared<Differences>(differences);
  page.differences = std::move(differences);
  return page;
}

}  // namespace p2p
