#include "deploy/routes/deployment_responses.hpp"

#include "model/documents/fields.hpp"
#include "model/value_text.hpp"

namespace p2p {

constexpr std::array rollout_page_fields{
    field<&RolloutPage::rollout, &Rollout::status>("status").one_of(rollout_statuses),
    field<&RolloutPage::rollout, &Rollout::package>("package"),
    field<&RolloutPage::rollout, &Rollout::step>("step", "0 until a release command has succeeded"),
    field<&RolloutPage::rollout, &Rollout::steps>("steps"),
    field<&RolloutPage::error>("error"),
    field<&RolloutPage::rollout, &Rollout::is_rolling_back>("rolling_back"),
    field<&RolloutPage::rollout, &Rollout::max_failures>("max_failures"),
    field<&RolloutPage::rollout, &Rollout::healthy_for>("healthy_for_ms"),
    computed<&RolloutPage::total_count>("total_count"),
    computed<&RolloutPage::failed_count>("failed_count"),
    field<&RolloutPage::rollout, &Rollout::is_canary>("canary"),
    field<&RolloutPage::rollout, &Rollout::removes>("removes",
                                                    "The nodes from which the rollout removes the service"),
    field<&RolloutPage::rollout, &Rollout::is_rollback>("is_rollback", "It restores an earlier deployment")
        .omit_empty(),
    field<&RolloutPage::rollout, &Rollout::is_on_trial>(
        "on_trial", "No copy has passed yet, so the rollout still fails if the version does")
        .omit_empty(),
    field<&RolloutPage::rollout, &Rollout::kept_nodes>(
        "kept_nodes",
        "The nodes that were not rolled back, because the previous version has failed on another")
        .omit_empty(),
    field<&RolloutPage::stalled>("stalled", "Why the coordinator cannot store the rollout's progress")};
constinit const DocumentType RolloutPage::document = document_type<RolloutPage>(rollout_page_fields);

constexpr std::array deployed_node_fields{
    field<&DeployedNode::node_id>("node_id"),
    field<&DeployedNode::wanted>("wanted"),
    field<&DeployedNode::running>("running"),
    field<&DeployedNode::state>("state").one_of(
        "waiting|fetching|starting|running|failed|rolled_back|removed"),
    field<&DeployedNode::error>("error"),
    field<&DeployedNode::is_pending>("pending",
                                     "The machine is off, and gets this deployment when it is back"),
    field<&DeployedNode::edits>("edits", "The files that were edited on the node"),
    field<&DeployedNode::is_ready>("ready"),
    field<&DeployedNode::unready_reason>("unready_reason"),
    field<&DeployedNode::is_silent>("unresponsive",
                                    "The node does not respond, but does not count as off yet"),
    field<&DeployedNode::why_shared>("why_shared", "Why a service that asks for an account has none")
        .omit_empty(),
    field<&DeployedNode::late_traffic>(
        "late_traffic",
        "A warning that the program's old version still got requests at the end of its `linger`")
        .omit_empty(),
    field<&DeployedNode::killed>("killed", "A warning that the stateful copy was killed at `timeouts.stop`")
        .omit_empty(),
    field<&DeployedNode::epoch>("epoch", "Of this copy; later placements have higher ones").omit_empty(),
    field<&DeployedNode::step>("step").omit_empty(),
    field<&DeployedNode::before>("before").when<&DeployedNode::step>(),
    field<&DeployedNode::rollout_error>(
        "rollout_error", "Why the last rollout failed on this node, even if the node has recovered since")
        .omit_empty(),
    field<&DeployedNode::output>("output",
                                 "The last lines of a program, on the first node on which it failed")
        .omit_empty()};
constinit const DocumentType DeployedNode::document = document_type<DeployedNode>(deployed_node_fields);

constexpr std::array deployed_copies_fields{field<&DeployedCopies::wanted>("wanted"),
                                            field<&DeployedCopies::running>("running"),
                                            field<&DeployedCopies::ready>("ready"),
                                            field<&DeployedCopies::replace_unhealthy>("replace_unhealthy_ms"),
                                            field<&DeployedCopies::select>("select"),
                                            field<&DeployedCopies::replace_after>("replace_after_ms"),
                                            field<&DeployedCopies::is_exclusive>("exclusive"),
                                            field<&DeployedCopies::failover>("failover_ms").omit_empty(),
                                            field<&DeployedCopies::shortfall>("shortfall")};
constinit const DocumentType DeployedCopies::document = document_type<DeployedCopies>(deployed_copies_fields);

constexpr std::array missing_variable_fields{field<&MissingVariable::name>("name"),
                                             field<&MissingVariable::nodes>("nodes")};
constinit const DocumentType MissingVariable::document =
    document_type<MissingVariable>(missing_variable_fields);

std::string MissingVariable::warning(const std::string& service) const {
  return service + " cannot start on " + names_text(nodes) + " while it has no value of the variable " +
         name + " there; set it with `p2p_admin var set`, or add the machines with `p2p_admin var move`";
}

constexpr std::array deployment_page_fields{
    field<&DeploymentPage::service>("service"),
    field<&DeploymentPage::package>(
        "package", "The package that should run; `null` if the service should not run on any node"),
    field<&DeploymentPage::previous>("previous"),
    field<&DeploymentPage::versions>("versions", "Previous packages, newest first"),
    field<&DeploymentPage::select>("select"),
    field<&DeploymentPage::copies>("copies"),
    field<&DeploymentPage::labels>("labels", "The labels by which the nodes were selected"),
    field<&DeploymentPage::uncovered>(
        "uncovered", "Machines that match those labels now, but are not part of the deployment"),
    field<&DeploymentPage::canaries>("canaries", "The package of each node that runs a canary"),
    field<&DeploymentPage::can_roll_back>("can_roll_back", "Whether a rollback without `to` is possible"),
    field<&DeploymentPage::by>("by"),
    field<&DeploymentPage::at>("at"),
    field<&DeploymentPage::rollout>("rollout"),
    field<&DeploymentPage::release>(
        "release", "The release command of this rollout, or of an earlier one if it may still be running")
        .omit_empty(),
    field<&DeploymentPage::nodes>("nodes"),
    field<&DeploymentPage::data_nodes>(
        "data_nodes",
        "The machines whose data folder has files, even if they are off or hold no copy any more")
        .omit_empty(),
    field<&DeploymentPage::proxy_problems>(
        "proxy_problems",
        "For a program with a port: each node whose proxies may lack its current endpoints, with the cause")
        .omit_empty(),
    field<&DeploymentPage::harm>("harm",
                                 "The copies of the last rollout that have lost data or state when they "
                                 "stopped. Clients fail if there are any")
        .omit_empty(),
    field<&DeploymentPage::unmet>(
        "unmet",
        "What has not happened of the last request, one sentence for each cause. The request has succeeded "
        "if its rollout has ended and this list is empty"),
    field<&DeploymentPage::definition>("definition",
                                       "What was asked for, as the members of a request that do not have "
                                       "their defaults. Absent if the service should not run on any node")
        .omit_empty()
        .schema(R"({"type": "object", "properties": {
          "package": {"type": "string"}, "copies": {"type": ["integer", "string"]}, "replace": {"type": "boolean"},
          "replace_after_ms": {"type": "integer"}, "replace_unhealthy_ms": {"type": "integer"},
          "failover_ms": {"type": "integer"},
          "select": {"type": "object", "additionalProperties": {"type": "array", "items": {"type": "string"}}}}})"),
    field<&DeploymentPage::digest>("digest", "Of the definition and the canaries, for `if_match`")
        .omit_empty(),
    field<&DeploymentPage::recent>("recent",
                                   "The last 20 deployments, newest first. Absent in the list of all "
                                   "deployments. A dry run is not among them")
        .omit_empty(),
    field<&DeploymentPage::is_recent_cut>("recent_is_cut",
                                          "Older entries of `recent` were dropped for lack of room")
        .omit_empty(),
    field<&DeploymentPage::is_dry_run>("dry_run", "Only in the response to a dry run").omit_empty(),
    field<&DeploymentPage::warnings>("warnings", "Only in the response to a change or a dry run")
        .omit_empty(),
    field<&DeploymentPage::notes>("notes", "With `warnings`: expected effects of the change").omit_empty(),
    field<&DeploymentPage::missing_vars>(
        "missing_vars", "With `warnings`: the variables that the service reads, and lacks on selected nodes")
        .omit_empty(),
    field<&DeploymentPage::rules>("rules", "The ids of the rules that allowed it").omit_empty(),
    embedded<&DeploymentPage::facts>()};
constinit const DocumentType DeploymentPage::document =
    document_type<DeploymentPage>(deployment_page_fields, {.response_name = "Deployment"});

constexpr std::array deployment_list_fields{
    field<&DeploymentList::deployments>("deployments"), computed<&DeploymentList::total>("total"),
    field<&DeploymentList::skipped>("skipped", "By service: why this node cannot read its deployment")
        .omit_empty()};
constinit const DocumentType DeploymentList::document = document_type<DeploymentList>(deployment_list_fields);

}  // namespace p2p
