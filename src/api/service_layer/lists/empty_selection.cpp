#include "service_layer/lists/empty_selection.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace p2p {
namespace {

bool is_null_or_empty_list(const Value& value) { return value.is_null() || value == Value::array(); }

}  // namespace

/// An empty `among` is the exception: it matches no machine.
bool is_empty_selection(const Value& select) {
  if (!select.is_object()) return select.is_null();
  return select["among"].is_null() &&
         std::ranges::all_of(select.as_object(), &is_null_or_empty_list, &Member::second);
}

std::string empty_selection_warning(const Value& body) {
  const Value& select = body["select"];
  if (!is_empty_selection(select) || !is_null_or_empty_list(body["target_role"])) {
    if (select["nodes"] != Value::array()) return {};
    return "select.nodes: the list is empty, so all machines that match the other selectors are selected";
  }
  std::vector<std::string> given;
  if (select.is_object())
    for (const Member& member : select.as_object()) given.push_back("select." + member.first);
  if (given.empty() && body.find("select") != nullptr) given.emplace_back("select");
  if (body.find("target_role") != nullptr) given.emplace_back("target_role");
  if (given.empty()) return {};
  return fmt::format("{}: null or empty, so all machines{} are selected; if that is intended, leave it out",
                     fmt::join(given, ", "), body["runbook"].is_null() ? "" : " of the runbook");
}

void add_selection_warning(const std::string& warning, Value& response) {
  if (warning.empty()) return;
  Value warnings = response["warnings"];
  if (!warnings.is_array()) warnings = Value::array();
  warnings.push_back(warning);
  response.set("warnings", std::move(warnings));
}

}  // namespace p2p
