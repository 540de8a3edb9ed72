#include "jobs/grants/grant_request.hpp"

#include <set>

#include <fmt/format.h>

#include "bridge/node_selector.hpp"
#include "jobs/runbooks/runbook.hpp"
#include "model/documents/fields.hpp"
#include "model/method_path.hpp"
#include "model/rule.hpp"

namespace p2p {
namespace {

constexpr RequestRules service_call_rules{.unknown_member = Errc::invalid_params, .null_is_absent = true};

constexpr std::array runbook_start_fields{
    field<&RunbookStart::name>("name").required().matching(&is_runbook_name, "the name of a runbook"),
    field<&RunbookStart::nodes>("nodes")
        .items(1, NodeSelector::max_terms)
        .length(1, 128)
        .expected("a list of 1 to 4,096 ids of machines; omit it for all machines of the runbook"),
    field<&RunbookStart::params>("params").items(0, Runbook::max_params).length(0, Runbook::max_value),
    field<&RunbookStart::key>("key").length(1, 255)};

constexpr std::array job_wait_fields{field<&JobWait::id>("id").required().length(1, 300),
                                     field<&JobWait::seconds>("wait")};

constexpr std::array grant_request_fields{
    field<&GrantRequest::verb>("verb").required().one_of("ticket|start|is_running|read"),
    field<&GrantRequest::folder>("folder").required().matching(&is_service_name, "the name of a service"),
    field<&GrantRequest::node>("node"),
    field<&GrantRequest::epoch>("epoch"),
    field<&GrantRequest::start>("start").omit_empty(),
    field<&GrantRequest::not_after>("not_after"),
    field<&GrantRequest::job>("job").length(0, 300),
    field<&GrantRequest::traceparent>("traceparent").length(0, 55)};

}  // namespace

constinit const DocumentType RunbookStart::document =
    document_type<RunbookStart>(runbook_start_fields, {.rules = service_call_rules});
constinit const DocumentType JobWait::document =
    document_type<JobWait>(job_wait_fields, {.rules = service_call_rules});
constinit const DocumentType GrantRequest::document =
    document_type<GrantRequest>(grant_request_fields, {.rules = service_call_rules});

JobSpec RunbookStart::spec() const {
  JobSpec job{.runbook = {name, Value::object()}};
  for (const auto& [param, value] : params) job.runbook.params.set(param, value);
  if (nodes) {
    const std::set<std::string> ids(nodes->begin(), nodes->end());
    job.select = Value{{"nodes", Array(ids.begin(), ids.end())}};
  }
  return job;
}

Result<void> JobWait::validate() const {
  if (seconds >= 0 && seconds <= max_seconds) return {};
  return fail(Errc::invalid_params, "wait: expected 0 to 3,600 seconds");
}

Value job_for_service(const JobSummary& job) {
  const auto or_null = [](const auto& member) { return member ? Value(*member) : Value(); };
  Value nodes = Value::array();
  for (const JobNodeRow& node : job.nodes)
    nodes.push_back(Value{{"id", node.id},
                          {"status", node.status},
                          {"outcome", or_null(node.outcome)},
                          {"return_code", or_null(node.return_code)},
                          {"error", or_null(node.error)},
                          {"last_line", or_null(node.last_line)}});
  return Value{{"id", job.id},
               {"runbook", job.work.options.runbook},
               {"status", job.status},
               {"running", job.is_running()},
               {"ok", !job.is_running() && job.success_count == job.total_count},
               {"nodes", std::move(nodes)}};
}

std::unexpected<Error> copy_not_placed(const GrantRequest& request) {
  return fail(Errc::forbidden,
              fmt::format("{} cannot use runbooks on {}: it is not deployed there, or this copy has been "
                          "replaced; see `p2p_admin deploy ls`",
                          request.folder, request.node),
              Value{{"reason", "not_placed"}});
}

}  // namespace p2p
