#include "vars/var_request.hpp"

#include <algorithm>
#include <map>
#include <ranges>

#include <fmt/format.h>

#include "base/text/utf8.hpp"
#include "model/documents/fields.hpp"
#include "model/method_path.hpp"
#include "model/value_text.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

constexpr std::array var_setting_fields{
    field<&VarRequest::Setting::name>("name").required(),
    field<&VarRequest::Setting::value>("value", "Up to 64 KiB").required().secret(),
    field<&VarRequest::Setting::is_secret>("secret", "True if omitted")};

constexpr std::array var_source_fields{
    field<&VarRequest::Source::selection, &Selection::nodes>("nodes").items(0, Selection::max_terms),
    field<&VarRequest::Source::selection, &Selection::labels>("labels").items(0, Selection::max_terms)};

// The selection is not embedded, because null in place of a list must not select more machines.
constexpr std::array var_request_fields{
    field<&VarRequest::set>("set"),
    field<&VarRequest::keep>("keep",
                             "Names whose entries keep their stored values, and take the other members")
        .omit_empty(),
    field<&VarRequest::move>("move",
                             "Names whose entries keep their stored values, and get `nodes` and `labels`")
        .omit_empty(),
    field<&VarRequest::from>("from",
                             "The present selectors of the entries that `move` or `set` replaces; `move` "
                             "needs it only if a name has several")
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
    field<&VarRequest::replaces_services>(
        "replace_for", "Lets `for` leave out services that an entry has, unless a secret is overwritten")
        .omit_empty(),
    field<&VarRequest::batch>(
        "batch", "Machines per batch, as a number or a percentage; 25% if omitted, and 64 if null"),
    field<&VarRequest::healthy_for>("healthy_for_ms", "How long a batch must stay healthy; 5000 if omitted")
        .range(0s, 1h),
    field<&VarRequest::is_forced>("force", "Changes all machines at once, and is not undone"),
    field<&VarRequest::reloads>("reload", "Reloads the services, even if they have config_changed()")
        .omit_empty(),
    field<&VarRequest::accept>("accept",
                               "`data:NAME` overwrites a secret although `for` omits one of its services")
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

/// What the parts of a batch must have in common.
Value shared_var_members(VarRequest request) {
  request.set.clear();
  request.keep.clear();
  request.accept = {};
  if (request.services) request.services->clear();
  return to_request(request);
}

}  // namespace

constinit const DocumentType VarRequest::Setting::document = document_type<Setting>(var_setting_fields);
constinit const DocumentType VarRequest::Source::document =
    document_type<Source>(var_source_fields, {.rules = {.unknown_member = Errc::invalid_params}});
constinit const DocumentType VarRequest::document = document_type<VarRequest>(
    var_request_fields,
    {.request_name = "VariableRequest",
     .description = "Requires `set`, `keep`, `move` or `remove`, and `nodes` or `labels`",
     .rules = {.unknown_member = Errc::invalid_params,
               .unknown_text = "{0}: unknown field or invalid value; the fields are {1}"}});

Result<void> VarRequest::validate() {
  if (auto valid = selection.check(); !valid) return valid;
  if (!set.empty() && !remove.empty()) return invalid_var("set and remove: give only one of them");
  if (!keep.empty() && !remove.empty()) return invalid_var("keep and remove: give only one of them");
  if (!move.empty() && !remove.empty()) return invalid_var("move and remove: give only one of them");
  if (from) {
    if (!keep.empty() || !remove.empty()) return invalid_var("from: it applies only to set and move");
    if (auto valid = from->selection.check(); !valid) return invalid_var("from: " + valid.error().message());
    for (auto* terms : {&from->selection.nodes, &from->selection.labels}) sort_var_terms(*terms);
  }
  if (const std::size_t count = set.size() + keep.size() + move.size() + remove.size();
      count == 0 || count > max_entries)
    return invalid_var(fmt::format("set and remove: expected 1 to {} variables", max_entries));
  std::vector<std::string> readers = services.value_or(std::vector<std::string>());
  for (auto* terms : {&selection.nodes, &selection.labels, &readers}) sort_var_terms(*terms);
  for (const Setting& each : set)
    entries.push_back({each.name, selection, readers, each.value, each.is_secret});
  for (const std::string& name : keep) entries.push_back({name, selection, readers});
  for (const std::string& name : move) entries.push_back({name, selection, readers});
  for (const std::string& name : remove)
    entries.push_back({.name = name, .selection = selection, .services = readers, .is_removed = true});
  for (VarEntry& entry : entries) entry.reloads = reloads;
  std::ranges::sort(keep);
  return check_var_entries(entries);
}

Result<VarRequest> VarRequest::joined(const std::vector<VarRequest>& parts) {
  VarRequest whole = parts.front();
  const Value shared = shared_var_members(whole);
  if (!whole.move.empty() || !whole.remove.empty() || whole.from)
    return invalid_var("move, from and remove: they cannot be part of a batch");
  // By name, which is the order of the table.
  std::map<std::string_view, std::pair<const VarEntry*, std::string_view>> all;
  whole.keep.clear();
  for (const VarRequest& part : parts) {
    if (shared_var_members(part) != shared)
      return invalid_var("the parts of a batch may differ only in set, keep, accept and the services in for");
    std::vector<std::string_view> digests;
    for (const auto digest : std::views::split(part.if_match, ','))
      digests.emplace_back(digest.begin(), digest.end());
    if (digests.size() != part.entries.size())
      return invalid_var("if_match: expected one digest for each name");
    for (std::size_t i = 0; i < digests.size(); ++i)
      if (!all.try_emplace(part.entries[i].name, &part.entries[i], digests[i]).second)
        return invalid_var(part.entries[i].name + " is given twice");
    whole.keep.insert(whole.keep.end(), part.keep.begin(), part.keep.end());
    whole.accept.add(part.accept);
  }
  if (all.size() > max_joined_entries)
    return invalid_var(fmt::format("a batch can have at most {} variables", max_joined_entries));
  std::ranges::sort(whole.keep);
  whole.entries.clear();
  whole.if_match.clear();
  for (const auto& [name, each] : all) {
    whole.if_match.append(whole.entries.empty() ? "" : ",").append(each.second);
    whole.entries.push_back(*each.first);
  }
  return whole;
}

bool VarRequest::keeps(const std::string& name) const {
  return std::ranges::binary_search(keep, name) || std::ranges::count(move, name) > 0;
}

Result<const VarEntry*> VarRequest::source_of(const VarEntry& entry, const VarEntries& stored) const {
  if (!from && std::ranges::count(move, entry.name) == 0) return nullptr;
  const VarEntry* source = nullptr;
  std::vector<std::string> selectors;
  for (const VarEntry& each : stored) {
    if (each.name != entry.name || each.is_removed) continue;
    selectors.push_back(each.selection.text());
    if (!from || each.selection == from->selection) source = &each;
  }
  if (source == nullptr)
    return fail(Errc::not_found, fmt::format("there is no entry {}{} to move; see `p2p_admin var ls`",
                                             entry.name, from ? ' ' + from->selection.text() : ""));
  if (!from && selectors.size() > 1)
    return fail(Errc::conflict,
                fmt::format("{} has several entries ({}); choose one with --from-node and --from-label",
                            entry.name, names_text(selectors)));
  if (source->selection == entry.selection) return nullptr;
  return source;
}

std::vector<Selection> VarRequest::selections_in(const VarEntries& stored) const {
  std::vector<Selection> all{selection};
  for (const VarEntry& entry : entries)
    if (const VarEntry* const source = source_of(entry, stored).value_or(nullptr);
        source != nullptr && std::ranges::count(all, source->selection) == 0)
      all.push_back(source->selection);
  return all;
}

std::string VarRequest::digests_in(const VarTable& table) const {
  std::string text;
  for (const VarEntry& entry : entries)
    text += (text.empty() ? "" : ",") + var_digest(table.entries, entry.name);
  return text;
}

bool any_selects(const std::vector<Selection>& selections, const RuleMachine& machine) {
  return std::ranges::any_of(selections, [&](const Selection& each) { return each.selects(machine); });
}

}  // namespace p2p
