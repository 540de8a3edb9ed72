#include "vars/var_entry.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/definition_digest.hpp"
#include "model/documents/fields.hpp"
#include "model/var_name.hpp"
#include "vars/var_commands.hpp"

namespace p2p {
namespace {

/// Keys sort as their names do, because the space after the name sorts before all of its characters.
auto vars_named(const VarEntries& entries, const std::string& name) {
  return std::ranges::equal_range(entries, name, {}, &VarEntry::name);
}

std::string var_selection_text(const VarEntry& entry) { return entry.selection.text(); }
WallTime var_set_at(const VarEntry& entry) { return WallTime(std::chrono::milliseconds(entry.stamp)); }
std::optional<std::string> shown_var_value(const VarEntry& entry) {
  if (entry.is_secret || entry.is_removed || entry.is_withheld) return std::nullopt;
  return entry.value;
}

Error unshared_var_error(const VarEntry& entry, const std::string& service) {
  if (service.empty())
    return {Errc::not_found, fmt::format("the variable {} was set by the owner of a service, so no job gets "
                                         "it; use --in, or set a variable with another name",
                                         entry.name)};
  std::vector<std::string> services = entry.services;
  services.push_back(service);
  return {
      Errc::not_found,
      fmt::format(
          "the variable {0} has no value for {1}; to share that of {2}, add {1} to --for: `{3} --for {4}`",
          entry.name, service, entry.key(), var_move_command(entry, entry.selection),
          fmt::join(services, ","))};
}

/// Nothing outranks an exact name, so one of two such entries has to give the machine up.
Error ambiguous_var_error(const VarEntries& entries, const VarEntry& first, const VarEntry& second,
                          const std::string& machine, const std::string& service) {
  std::string advice = fmt::format("set it for that machine: `p2p_admin var set {} --node {}{}{}`",
                                   first.name, machine, service.empty() ? "" : " --for " + service,
                                   first.is_secret || second.is_secret ? "" : " --plain");
  if (std::ranges::count(first.selection.nodes, machine) > 0)
    advice = "withdraw the earlier one from that machine: `" +
             var_withdrawal_command(entries, first.stamp < second.stamp ? first : second, {machine}) + '`';
  return {Errc::conflict,
          fmt::format("the variable {} is ambiguous on {}: it is set with {} and with {}; {}", first.name,
                      machine, first.selection.text(), second.selection.text(), advice)};
}

constexpr std::int64_t latest_var_stamp = std::int64_t{1} << 43;  // in the year 2248; WallTime ends in 2262

constexpr std::array var_entry_fields{
    field<&VarEntry::name>("name").required(),
    embedded<&VarEntry::selection>(),
    computed<&var_selection_text>("selection", "The selectors as command-line options"),
    field<&VarEntry::services>("for").null_is_absent(),
    field<&VarEntry::is_secret>("secret").required(),
    field<&VarEntry::value>("value").required().secret(),
    computed<&shown_var_value>("value", "Null for a secret, and in a change").only_in_responses(),
    field<&VarEntry::is_removed>("removed").required(),
    field<&VarEntry::version>("version", "`change_id` of the change that set it").required(),
    field<&VarEntry::set_by>("set_by").required(),
    computed<&var_set_at>("set_at"),
    field<&VarEntry::stamp>("stamp").required().range(0, latest_var_stamp).only_in_storage(),
    field<&VarEntry::is_withheld>("withheld").required().only_in_storage(),
    field<&VarEntry::reloads>("reload").omit_empty().only_in_storage(),
    field<&VarEntry::is_by_owner>("by_owner", "An owner has set it, so jobs do not get it").omit_empty()};

constexpr std::array var_reader_fields{field<&VarRow::Reader::service>("service"),
                                       field<&VarRow::Reader::applies>("applies"),
                                       field<&VarRow::Reader::reason>("reason")};

constexpr std::array var_row_fields{
    embedded<&VarRow::entry>(),
    field<&VarRow::machines>("machines", "How many machines it selects").omit_empty(),
    field<&VarRow::readers>("readers", "With `node`: whether it applies to each service, and to jobs (null)")
        .omit_empty(),
    field<&VarRow::digest>("digest", "In the list: of all entries of this name, for `if_match`")
        .omit_empty()};

}  // namespace

constinit const DocumentType VarEntry::document = document_type<VarEntry>(var_entry_fields);
constinit const DocumentType VarRow::Reader::document = document_type<Reader>(var_reader_fields);
constinit const DocumentType VarRow::document = document_type<VarRow>(
    var_row_fields,
    {.response_name = "Variable", .description = "One entry, identified by its name and its selectors"});

bool VarEntry::is_for(std::string_view service) const {
  return !is_removed && (service.empty() || std::ranges::count(services, service) > 0);
}

int VarEntry::rank_on(const std::string& machine) const {
  if (std::ranges::count(selection.nodes, machine) > 0) return 3;
  return selection.labels.empty() && std::ranges::count(selection.nodes, "*") > 0 ? 1 : 2;
}

Value stored_vars(const VarEntries& entries) {
  Value all = Value::array();
  for (const VarEntry& entry : entries) all.push_back(to_stored(entry));
  return all;
}

std::vector<std::string> skipped_var_names(const RowList<VarEntry>& rows) {
  std::vector<std::string> names;
  for (const KeptValue& row : rows.skipped) {
    const Value& name = row.value["name"];
    names.push_back(name.is_string() && is_var_name(name.as_string()) ? name.as_string() : "*");
  }
  return names;
}

bool is_var_skipped(const std::vector<std::string>& names, const std::string& name) {
  return std::ranges::any_of(names, [&](const std::string& each) { return each == name || each == "*"; });
}

Error skipped_var_error(const std::string& name) {
  return {Errc::conflict,
          "the variable " + name +
              " may have an entry that this release cannot read; `p2p_admin status` names it"};
}

std::string var_names_text(const VarEntries& entries) {
  std::string text;
  for (const VarEntry& entry : entries)
    if (entry.is_removed == entries.front().is_removed) text += (text.empty() ? "" : ",") + entry.name;
  return entries.empty() ? text : text + ' ' + entries.front().selection.text();
}

std::vector<std::string> unknown_secret_names(const VarEntry& entry,
                                              const std::vector<RuleMachine>& machines) {
  std::vector<std::string> unknown;
  for (const std::string& term : entry.selection.nodes)
    if (term != "*" && !term.starts_with('!') && std::ranges::count(machines, term, &RuleMachine::id) == 0)
      unknown.push_back(term);
  return unknown;
}

const VarEntry* find_var(const VarEntries& entries, const VarEntry& like) {
  for (const VarEntry& entry : vars_named(entries, like.name))
    if (entry.selection == like.selection) return &entry;
  return nullptr;
}

std::string var_digest(const VarEntries& entries, const std::string& name) {
  Array all;
  for (const VarEntry& entry : vars_named(entries, name))
    if (!entry.is_removed)
      all.push_back(Value{{"key", entry.key()},
                          {"for", Array(entry.services.begin(), entry.services.end())},
                          {"value", entry.is_secret ? Value() : Value(entry.value)}});
  return all.empty() ? std::string(absent_digest) : definition_digest(Value(std::move(all)));
}

void put_var(VarEntries& entries, VarEntry entry) {
  if (const VarEntry* const old = find_var(entries, entry)) {
    entries[static_cast<std::size_t>(old - entries.data())] = std::move(entry);
    return;
  }
  const auto place = std::ranges::upper_bound(entries, entry.key(), {}, &VarEntry::key);
  entries.insert(place, std::move(entry));
}

Result<const VarEntry*> choose_var(const VarEntries& entries, const std::string& machine,
                                   const std::string& name, const std::string& service) {
  const VarEntry *best = nullptr, *rival = nullptr;
  for (const VarEntry& entry : vars_named(entries, name)) {
    if (!entry.is_for(service) || (service.empty() && entry.is_by_owner)) continue;
    const int lead = best == nullptr ? 1 : entry.rank_on(machine) - best->rank_on(machine);
    if (lead >= 0) rival = lead == 0 ? &entry : nullptr;
    if (lead > 0) best = &entry;
  }
  for (const VarEntry& entry : vars_named(entries, name))
    if (best == nullptr && !entry.is_removed) return fail(unshared_var_error(entry, service));
  if (best == nullptr || (best->is_withheld && rival == nullptr))
    return fail(Errc::not_found,
                fmt::format("the variable {0} has no value on {1}; if `var ls` lists it for other machines, "
                            "add {1} with `label` or "
                            "`var move`; otherwise set it with `p2p_admin var set {0} --node {1}{2}`",
                            name, machine, service.empty() ? "" : " --for " + service));
  if (rival != nullptr) return fail(ambiguous_var_error(entries, *best, *rival, machine, service));
  return best;
}

VarEntries vars_for_services(const VarEntries& entries, const std::string& machine) {
  VarEntries sent;
  for (const VarEntry& entry : entries) {
    const bool is_read = std::ranges::any_of(entry.services, [&](const std::string& service) {
      return choose_var(entries, machine, entry.name, service).value_or(nullptr) == &entry;
    });
    sent.push_back(entry);
    sent.back().is_withheld = !is_read;
    if (!is_read) sent.back().value.clear();
    // They may be secrets that are not meant for the machine.
    std::erase_if(sent.back().unknown, [](const KeptValue& member) { return member.key != "min_level"; });
  }
  return sent;
}

}  // namespace p2p
