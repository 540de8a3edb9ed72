// A Rule as the access table stores it.
#include <charconv>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/documents/coded_field.hpp"
#include "model/rule.hpp"

namespace p2p {
namespace {

/// The action of a rule that expires is "until:SECONDS:ACTION". Earlier releases would drop a new member, and so make the rule
/// permanent. They keep an unknown action as it is, and it allows nothing there.
constexpr std::string_view rule_expiry_prefix = "until:";
constexpr std::int64_t max_rule_text = 512;

bool is_permanent_rule(const Rule& rule) { return !rule.expires; }

std::string stored_rule_action(const Rule& rule) {
  if (!rule.expires) return rule.action;
  return fmt::format("{}{}:{}", rule_expiry_prefix, UnixSeconds::write(*rule.expires).as_int(), rule.action);
}

void split_rule_expiry(Rule& rule) {
  if (!rule.action.starts_with(rule_expiry_prefix)) return;
  std::int64_t time = 0;
  const char* const end =
      std::from_chars(&rule.action[rule_expiry_prefix.size()], &rule.action[rule.action.size()], time).ptr;
  if (*end != ':' || time <= 0 || time > UnixSeconds::latest) return;
  rule.expires = WallTime(std::chrono::seconds(time));
  rule.action.erase(0, static_cast<std::size_t>(end + 1 - rule.action.data()));
}

constexpr std::array stored_rule_fields{
    field<&Rule::action>("action").required().when<&is_permanent_rule>(),
    computed<&stored_rule_action>("action").when<&Rule::expires>(),
    field<&Rule::nodes>("nodes").null_is_absent(),
    field<&Rule::labels>("labels").null_is_absent(),
    coded_field<StringOrNull, &Rule::account>("as"),
    field<&Rule::ports>("ports").range(1, UINT16_MAX).items(0, Rule::max_terms).null_is_absent(),
    field<&Rule::id>("id").required().length(1, max_rule_text),
    coded_field<UnixSeconds, &Rule::created>("created").required(),
    field<&Rule::created_by>("by").required().length(1, max_rule_text)};

}  // namespace

constinit const DocumentType Rule::document = document_type<Rule>(stored_rule_fields);

Result<void> Rule::check_size() const {
  if (nodes.size() > max_terms || labels.size() > max_terms)
    return fail(Errc::invalid_params,
                fmt::format("nodes and labels: expected lists of at most {} strings", max_terms));
  const std::string words = fmt::format("{} {} {} {} {}", stored_rule_action(*this), account,
                                        fmt::join(nodes, ","), fmt::join(labels, ","), fmt::join(ports, ","));
  if (words.size() > max_bytes)
    return fail(Errc::invalid_params,
                fmt::format("the rule is longer than {} bytes; select its machines with a glob or a label",
                            max_bytes));
  return {};
}

Result<void> Rule::validate() {
  split_rule_expiry(*this);
  return check_size();
}

}  // namespace p2p
