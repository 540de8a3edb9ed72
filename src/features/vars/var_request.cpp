#include "vars/var_request.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/text/utf8.hpp"
#include "model/documents/fields.hpp"
#include "model/method_path.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

constexpr std::array var_setting_fields{
    field<&VarRequest::Setting::name>("name").required(),
    field<&VarRequest::Setting::value>("value", "Up to 64 KiB").required().secret(),
    field<&VarRequest::Setting::is_secret>("secret", "True if omitted")};

// The selection is not embedded, because null in place of a list must not select more machines.
constexpr std::array var_request_fields{
    field<&VarRequest::set>("set"),
    field<&VarRequest::keep>("keep",
                             "Names whose entries keep their stored values, and take the other members")
        .omit_empty(),
    field<&VarRequest::remove>("remove"),
    field<&VarRequest::selection, &Selection::nodes>("nodes",
                                                     "Names or globs; for secrets, only known names or `*`")
        .items(0, Selection::max_terms),
    field<&VarRequest::selection, &Selection::labels>("labels").items(0, Selection::max_terms),
    field<&VarRequest::services>("for",
                                 "The services that read the values; if omitted, an entry keeps its list")
        .items(0, 64)
        .matching(&is_service_name, "the names of at most 64 services")
        .flag("--for")
        .omit_empty(),
    field<&VarRequest::replaces_services>("replace_for",
                                          "Lets `for` leave out services that an entry has, without `force`")
        .omit_empty(),
    field<&VarRequest::batch>(
        "batch", "Machines per batch, as a number or a percentage; 25% if omitted, and 64 if null"),
    field<&VarRequest::healthy_for>("healthy_for_ms", "How long a batch must stay healthy; 5000 if omitted")
        .range(0s, 1h),
    field<&VarRequest::is_forced>("force", "Changes all machines at once, and is not undone"),
    field<&VarRequest::reloads>("reload", "Reloads the services, so that their start tries the values")
        .omit_empty(),
    field<&VarRequest::is_dry_run>("dry_run")};

std::unexpected<Error> invalid_var(std::string message) {
  return fail(Errc::invalid_params, std::move(message));
}

void sort_var_terms(std::vector<std::string>& terms) {
  std::ranges::sort(terms);
  terms.erase(std::ranges::unique(terms).begin(), terms.end());
}

Result<void> check_var_entries(const VarEntries& entries) {
  for (const VarEntry& entry : entries) {
    if (!is_var_name(entry.name))
      return invalid_var(fmt::format("variable number {}: expected a name of {}", &entry - entries.data() + 1,
                                     var_name_rule));
    if (std::ranges::count(entries, entry.name, &VarEntry::name) > 1)
      return invalid_var(entry.name + " is given twice");
    if (entry.value.size() > VarEntry::max_value)
      return invalid_var(entry.name + ": the value is longer than 64 KiB");
    if (entry.value.contains('\0') || !is_utf8(entry.value))
      return invalid_var(entry.name + ": the value is not UTF-8 text; encode binary data with base64");
    if (entry.is_secret && entry.value.empty())
      return invalid_var(entry.name + ": a secret cannot be empty; nothing was changed");
  }
  return {};
}

}  // namespace

constinit const DocumentType VarRequest::Setting::document = document_type<Setting>(var_setting_fields);
constinit const DocumentType VarRequest::document = document_type<VarRequest>(
    var_request_fields,
    {.request_name = "VariableRequest",
     .description = "Requires `set`, `keep` or `remove`, and `nodes` or `labels`",
     .rules = {.unknown_member = Errc::invalid_params,
               .unknown_text = "{0}: unknown field or invalid value; the fields are {1}"}});

Result<void> VarRequest::validate() {
  if (auto valid = selection.check(); !valid) return valid;
  if (!set.empty() && !remove.empty()) return invalid_var("set and remove: give only one of them");
  if (!keep.empty() && !remove.empty()) return invalid_var("keep and remove: give only one of them");
  if (const std::size_t count = set.size() + keep.size() + remove.size(); count == 0 || count > max_entries)
    return invalid_var(fmt::format("set and remove: expected 1 to {} variables", max_entries));
  std::vector<std::string> readers = services.value_or(std::vector<std::string>());
  for (auto* terms : {&selection.nodes, &selection.labels, &readers}) sort_var_terms(*terms);
  for (const Setting& each : set)
    entries.push_back({each.name, selection, readers, each.value, each.is_secret});
  for (const std::string& name : keep) entries.push_back({name, selection, readers});
  for (const std::string& name : remove)
    entries.push_back({.name = name, .selection = selection, .services = readers, .is_removed = true});
  for (VarEntry& entry : entries) entry.reloads = reloads;
  return check_var_entries(entries);
}

bool VarRequest::keeps(const std::string& name) const { return std::ranges::count(keep, name) > 0; }

std::string VarRequest::digests_in(const VarTable& table) const {
  std::string text;
  for (const VarEntry& entry : entries)
    text += (text.empty() ? "" : ",") + var_digest(table.entries, entry.name);
  return text;
}

}  // namespace p2p
