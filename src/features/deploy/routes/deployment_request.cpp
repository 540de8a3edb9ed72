#include "deploy/routes/deployment_request.hpp"

#include <fmt/format.h>

#include "archive/settings_file.hpp"
#include "deploy/table/deployment.hpp"
#include "fleet/broadcast_options.hpp"
#include "hosting/settings/service_toml.hpp"
#include "model/documents/fields.hpp"
#include "model/method_path.hpp"

namespace p2p {

using namespace std::chrono_literals;

namespace {

bool is_lowercase_hex(std::string_view text) {
  return text.find_first_not_of("0123456789abcdef") == text.npos;
}

bool is_start_of_package_hash(std::string_view text) {
  return text.size() >= 7 && text.size() <= 64 && is_lowercase_hex(text);
}

}  // namespace

bool is_commit_hash(std::string_view text) {
  return (text.size() == 40 || text.size() == 64) && is_lowercase_hex(text);
}

constexpr std::array deployment_request_fields{
    field<&DeploymentRequest::service>("service", "The name under which the service is installed")
        .required()
        .matching(&is_service_name, "a service name that matches [a-z][a-z0-9_-]{0,63}"),
    field<&DeploymentRequest::package>("package")
        .required()
        .matching(
            &is_package_hash,
            "the hash of a package uploaded with PUT /packages/{hash} (64 lowercase hexadecimal digits)")
        .schema(R"({"type": "string", "pattern": "^[0-9a-f]{64}$"})"),
    field<&DeploymentRequest::select>("select",
                                      "Default: as in the current deployment, and at first all nodes"),
    field<&DeploymentRequest::batch>("batch", "Nodes per batch: `10` or `\"25%\"` (the default)"),
    field<&DeploymentRequest::max_failures>("max_failures",
                                            "Stop when more than this many nodes have failed"),
    field<&DeploymentRequest::healthy_for>(
        "healthy_for_ms", "How long the service must stay healthy before the next batch; default 10000")
        .range(0s, 1h),
    field<&DeploymentRequest::may_roll_back>("rollback",
                                             "`false`: do not roll back the nodes when the rollout stops"),
    field<&DeploymentRequest::replace>("replace", "Overwrite a manually installed copy; a backup is kept"),
    field<&DeploymentRequest::is_canary>("canary",
                                         "Update only the selected nodes and leave the others alone"),
    field<&DeploymentRequest::settings>("settings",
                                        "Top-level keys of the package's `service.toml`, so that a dry run "
                                        "before the upload can name nodes that are too old for them"),
    field<&DeploymentRequest::program>("program",
                                       "A summary of `[program]`, for a dry run before the upload. Otherwise "
                                       "the node reads it from the package")
        .omit_empty(),
    field<&DeploymentRequest::service_toml>("service_toml",
                                            "The text of the package's `service.toml`. The node checks it, "
                                            "and derives `settings` and `program` from it")
        .length(0, service_toml_limit)
        .secret(),
    field<&DeploymentRequest::file>(
        "file",
        "The file of the service's folder that is packed in place of "
        "`service.toml`. Once a service has one, each new package must name its own")
        .matching(&is_settings_file, settings_file_rule)
        .omit_empty(),
    field<&DeploymentRequest::copies>("copies",
                                      "Keep this many copies (1 to 1000) on the selected nodes, or "
                                      "`\"all\"`. Default: as in the current deployment")
        .omit_empty(),
    field<&DeploymentRequest::replace_after>(
        "replace_after_ms", "How long a node may be gone before its copy is replaced; at first 30000")
        .omit_empty()
        .range(1s, 24h)
        .flag("--replace-after")
        .expected("1 second to 24 hours"),
    field<&DeploymentRequest::replace_unhealthy>("replace_unhealthy_ms",
                                                 "How long a copy may be unhealthy before it is replaced: at "
                                                 "least 1000, or 0 for never. Later deployments keep it")
        .omit_empty()
        .zero_or(1s, 24h)
        .flag("--replace-unhealthy")
        .expected("1 second to 24 hours, or 0 to turn it off"),
    field<&DeploymentRequest::failover>("failover_ms",
                                        "How long the successor of an exclusive copy waits for a machine "
                                        "that has died; at first 40000. Later deployments keep it")
        .omit_empty()
        .range(shortest_failover, default_failover)
        .flag("--failover")
        .expected("10 to 40 seconds"),
    field<&DeploymentRequest::keeps_selection>(
        "same_nodes", "Fail unless there is a selection to keep; not with `select` or `canary`"),
    field<&DeploymentRequest::is_whole>(
        "whole",
        "Keep nothing of the current deployment, so that omitted members have their defaults. `select` may "
        "then name machines that have not joined yet")
        .omit_empty(),
    field<&DeploymentRequest::where>("select_where",
                                     "The conditions from which `select.among` was made, for `definition`. "
                                     "The node sets it from `select.where`")
        .items(0, NodeSelector::max_terms)
        .omit_empty(),
    field<&DeploymentRequest::is_stateful>(
        "stateful",
        "The package has `stateful = true`. A coordinator that would ignore that "
        "setting refuses this member")
        .omit_empty(),
    field<&DeploymentRequest::commit>("commit", "The git commit of the folder, for `recent`")
        .matching(&is_commit_hash, "40 or 64 lowercase hexadecimal digits")
        .omit_empty(),
    field<&DeploymentRequest::is_commit_dirty>("commit_is_dirty", "The folder has uncommitted changes")
        .omit_empty(),
    field<&DeploymentRequest::accept>("accept", "The risks that the request accepts, such as `removal:shop`")
        .omit_empty(),
    field<&DeploymentRequest::is_dry_run>("dry_run",
                                          "Return the deployment that would result, and change nothing")};
constinit const DocumentType DeploymentRequest::document = document_type<DeploymentRequest>(
    deployment_request_fields,
    {.request_name = "DeploymentRequest",
     .rules = {.unknown_member = Errc::invalid_params,
               .unknown_text = "{0}: unknown field or invalid value; the fields are {1}",
               .null_is_absent = true,
               .ignores_unknown_nulls = true}});

constexpr std::array deployment_rollback_fields{
    field<&DeploymentRollback::is_dry_run>("dry_run",
                                           "Return the deployment that would result, and change nothing")
        .expected("true or false"),
    field<&DeploymentRollback::batch>("batch",
                                      "Nodes per batch: `10` or `\"25%\"`. Default: as in the last "
                                      "deployment, but at most 25% if the service stops first")
        .omit_empty(),
    field<&DeploymentRollback::max_failures>("max_failures",
                                             "Stop when more than this many nodes have failed; default 0. "
                                             "With it, a rollback that has stopped is resumed")
        .omit_empty(),
    field<&DeploymentRollback::to>(
        "to",
        "The kept version to return to: its package, or at least the first 7 "
        "digits. Default: the previous deployment. It is required after a rollback")
        .matching(&is_start_of_package_hash,
                  "a version as `deploy ls NAME` prints it: 7 to 64 lowercase hexadecimal digits")
        .flag("--to")
        .omit_empty()};
constinit const DocumentType DeploymentRollback::document = document_type<DeploymentRollback>(
    deployment_rollback_fields, {.rules = {.invalid_value = Errc::invalid_request,
                                           .unknown_text = "{0}: unknown field; the fields are {1}"}});

Result<WantedCopies> MemberCodec<WantedCopies>::read(const Value& given) {
  if (given == Value("all")) return WantedCopies();
  if (given.kind() != Value::Kind::integer || given.as_int() < 1 || given.as_int() > Copies::max_count)
    return fail(Errc::invalid_params,
                fmt::format("copies: expected a number from 1 to {}, or 'all'", Copies::max_count));
  return WantedCopies{static_cast<std::size_t>(given.as_int())};
}

Result<void> DeploymentRequest::validate() const {
  if (service == "system")
    return fail(Errc::invalid_params, "service: 'system' is the built-in service; choose another name");
  if (is_commit_dirty && commit.empty())
    return fail(Errc::invalid_params, "commit_is_dirty: requires commit");
  if (keeps_selection && (is_canary || !select.empty()))
    return fail(
        Errc::invalid_params,
        "same_nodes (--same-nodes): cannot be combined with selectors or a canary; use only one of them");
  if (is_whole && (is_canary || keeps_selection))
    return fail(Errc::invalid_params, "whole: cannot be combined with canary or same_nodes");
  if (is_canary && (copies || replace_after))
    return fail(Errc::invalid_params,
                "canary: it updates existing copies; omit --copies and --replace-after");
  if (is_canary && replace_unhealthy)
    return fail(Errc::invalid_params, "canary: it updates existing copies; omit --replace-unhealthy");
  if (is_canary && failover)
    return fail(Errc::invalid_params, "canary: it updates existing copies; omit --failover");
  if (is_canary && select.empty())
    return fail(Error(Errc::invalid_params, "canary: no nodes are selected").with("hint", "add --node NAME"));
  return {};
}

}  // namespace p2p
