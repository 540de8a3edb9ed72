#include "access/documents/rules.hpp"

#include "access/documents/access_fields.hpp"
#include "fleet/broadcast_options.hpp"

namespace p2p {
namespace {

/// A misspelt restriction must not make a wider rule.
constexpr RequestRules rules_of_rule_requests{.unknown_text = "unknown member {0}", .null_is_absent = true};

constexpr std::array rule_request_fields{
    field<&RuleRequest::is_dry_run>("dry_run"),
    field<&RuleRequest::rule, &Rule::action>("action").required().expected(
        "a string, such as run or unit:nginx"),
    field<&RuleRequest::rule, &Rule::account>("as").expected("the name of a Unix account"),
    field<&RuleRequest::rule, &Rule::nodes>("nodes"),
    field<&RuleRequest::rule, &Rule::labels>("labels"),
    field<&RuleRequest::rule, &Rule::ports>("ports").items(0, Rule::max_terms).range(1, UINT16_MAX),
    field<&RuleRequest::user>("user").required().expected("the name of a user"),
    field<&RuleRequest::lifetime>("ttl_seconds", "Without it, the rule does not expire")
        .omit_empty()
        .flag("--expires")
        .range(std::chrono::seconds(1), std::chrono::days(3650))
        .expected("a time from 1 second to 3650 days")};

constexpr std::array rule_row_fields{
    field<&RuleRow::rule, &Rule::action>("action"),
    field<&RuleRow::rule, &Rule::nodes>("nodes"),
    field<&RuleRow::rule, &Rule::labels>("labels"),
    coded_field<StringOrNull, &RuleRow::rule, &Rule::account>("as"),
    field<&RuleRow::rule, &Rule::ports>("ports"),
    field<&RuleRow::rule, &Rule::id>("id"),
    field<&RuleRow::user>("user"),
    field<&RuleRow::rule, &Rule::group>("group", "The group whose members have this rule").omit_empty(),
    field<&RuleRow::rule, &Rule::created>("created"),
    field<&RuleRow::rule, &Rule::created_by>("created_by"),
    field<&RuleRow::rule, &Rule::expires>("expires"),
    field<&RuleRow::machine_count>("machine_count"),
    field<&RuleRow::warnings>("warnings"),
    field<&RuleRow::machines>("machines", "The machines that it selects now; absent only with `counts`")
        .when<&RuleRow::lists_machines>()};

constexpr std::array rule_list_fields{field<&RuleList::rules>("rules")};

constexpr std::array rule_change_fields{
    field<&RuleChange::row>("rule"),
    field<&RuleChange::is_added>("added").omit_empty(),
    field<&RuleChange::ended_tokens>("ended_tokens").omit_empty(),
    embedded<&RuleChange::confirmations>().when<&RuleChange::has_changed_table>(),
    field<&RuleChange::changes_expiry>("expiry_changed").omit_empty(),
    embedded<&RuleChange::impact>(),
    field<&RuleChange::digest>("digest", "Of the user, for `if_match`").omit_empty()};

constexpr std::array can_request_fields{
    field<&CanRequest::user>("user").omit_empty().expected("the name of a user"),
    field<&CanRequest::action>("action").required().expected("a string, such as run or unit:nginx"),
    field<&CanRequest::account>("as").expected("the name of a Unix account"),
    field<&CanRequest::port>("port").range(1, UINT16_MAX), field<&CanRequest::select>("select")};

constexpr std::array can_decision_fields{
    field<&CanDecision::node_id>("node_id"), field<&CanDecision::is_allowed>("allowed"),
    field<&CanDecision::rule>("rule"), field<&CanDecision::reason>("reason")};

constexpr std::array can_response_fields{
    field<&CanResponse::user>("user"), field<&CanResponse::action>("action"),
    field<&CanResponse::is_allowed>("allowed"), field<&CanResponse::nodes>("nodes")};

/// NodeSelector writes the members of a range as globs, such as web-1[0], which are hard to read in a list.
std::string without_single_digit_classes(std::string glob) {
  for (std::size_t at = glob.find('['); at != std::string::npos; at = glob.find('[', at + 1))
    if (at + 2 < glob.size() && glob[at + 1] >= '0' && glob[at + 1] <= '9' && glob[at + 2] == ']')
      glob.replace(at, 3, 1, glob[at + 1]);
  return glob;
}

}  // namespace

Result<Rule> checked_rule(Rule rule) {
  if (rule.is_cluster_wide() && rule.nodes.empty() && rule.labels.empty()) rule.nodes = {"*"};
  if (auto fits = rule.check_size(); !fits) return fail(fits.error());
  const NodeSelector names{.nodes = rule.nodes};
  if (auto valid = names.check(); !valid) return fail(Errc::invalid_params, valid.error().message());
  rule.nodes = names.resolved({}).nodes;
  for (std::string& glob : rule.nodes) glob = without_single_digit_classes(glob);
  if (auto fits = rule.check_size(); !fits) return fail(fits.error());
  if (auto checked = rule.check(); !checked) return fail(checked.error());
  return rule;
}

constinit const DocumentType RuleRequest::document =
    document_type<RuleRequest>(rule_request_fields, {.rules = rules_of_rule_requests});
constinit const DocumentType RuleRow::document =
    document_type<RuleRow>(rule_row_fields, {.response_name = "Rule"});
constinit const DocumentType RuleList::document = document_type<RuleList>(rule_list_fields);
constinit const DocumentType RuleChange::document = document_type<RuleChange>(rule_change_fields);
constinit const DocumentType CanRequest::document =
    document_type<CanRequest>(can_request_fields, {.rules = rules_of_rule_requests});
constinit const DocumentType CanDecision::document = document_type<CanDecision>(can_decision_fields);
constinit const DocumentType CanResponse::document = document_type<CanResponse>(can_response_fields);

}  // namespace p2p
