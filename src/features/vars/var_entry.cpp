#include "vars/var_entry.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <p2p/convert.hpp>

namespace p2p {
namespace {

/// Keys sort as their names do, because the space after the name sorts before all of its characters.
auto vars_named(const VarEntries& entries, const std::string& name) {
  return std::ranges::equal_range(entries, name, {}, &VarEntry::name);
}

}  // namespace

bool VarEntry::is_for(std::string_view service) const {
  return !is_removed && (service.empty() || std::ranges::count(services, service) > 0);
}

int VarEntry::rank_on(const std::string& machine) const {
  if (std::ranges::count(selection.nodes, machine) > 0) return 3;
  return selection.labels.empty() && std::ranges::count(selection.nodes, "*") > 0 ? 1 : 2;
}

Value VarEntry::describe() const {
  return {{"name", name},
          {"nodes", Array(selection.nodes.begin(), selection.nodes.end())},
          {"labels", Array(selection.labels.begin(), selection.labels.end())},
          {"selection", selection.selection_text()},
          {"for", Array(services.begin(), services.end())},
          {"secret", is_secret},
          {"value", is_secret || is_removed ? Value() : Value(value)},
          {"removed", is_removed},
          {"version", version},
          {"set_by", set_by},
          {"set_at", rfc3339(WallTime(std::chrono::milliseconds(stamp)))}};
}

Value stored_vars(const VarEntries& entries) {
  Value all = Value::array();
  for (const VarEntry& entry : entries)
    all.push_back(entry.describe()
                      .set("value", entry.value)
                      .set("stamp", entry.stamp)
                      .set("withheld", entry.is_withheld));
  return all;
}

VarEntries read_stored_vars(const Value& stored) {
  using Texts = std::vector<std::string>;
  VarEntries all;
  for (const Value& row : stored.as_array())
    all.push_back({.name = row["name"].as_string(),
                   .selection = {.nodes = row["nodes"].get<Texts>(), .labels = row["labels"].get<Texts>()},
                   .services = row["for"].get<Texts>(),
                   .value = row["value"].as_string(),
                   .is_secret = row["secret"].as_bool(),
                   .is_removed = row["removed"].as_bool(),
                   .version = row["version"].as_int(),
                   .stamp = row["stamp"].as_int(),
                   .set_by = row["set_by"].as_string(),
                   .is_withheld = row["withheld"].as_bool()});
  return all;
}

std::string var_names_text(const VarEntries& entries) {
  std::string text;
  for (const VarEntry& entry : entries) text += &entry == &entries.back() ? entry.key() : entry.name + ',';
  return text;
}

const VarEntry* find_var(const VarEntries& entries, const VarEntry& like) {
  for (const VarEntry& entry : vars_named(entries, like.name))
    if (entry.selection.is_like(like.selection)) return &entry;
  return nullptr;
}

void put_var(VarEntries& entries, VarEntry entry) {
  if (const VarEntry* const old = find_var(entries, entry))
    entries.erase(entries.begin() + (old - entries.data()));
  const auto place = std::ranges::upper_bound(entries, entry.key(), {}, &VarEntry::key);
  entries.insert(place, std::move(entry));
}

Result<const VarEntry*> choose_var(const VarEntries& entries, const std::string& machine,
                                   const std::string& name, const std::string& service) {
  const VarEntry *best = nullptr, *rival = nullptr;
  for (const VarEntry& entry : vars_named(entries, name)) {
    if (!entry.is_for(service)) continue;
    const int lead = best == nullptr ? 1 : entry.rank_on(machine) - best->rank_on(machine);
    if (lead >= 0) rival = lead == 0 ? &entry : nullptr;
    if (lead > 0) best = &entry;
  }
  for (const VarEntry& entry : vars_named(entries, name))
    if (best == nullptr && !entry.is_removed)
      return fail(Errc::not_found,
                  fmt::format("the variable {0} has no value for {1}; set {2} again, and add {1} to --for",
                              name, service, entry.key()));
  if (best == nullptr || (best->is_withheld && rival == nullptr))
    return fail(
        Errc::not_found,
        fmt::format("the variable {0} has no value on {1}; set it with `p2p_admin var set {0} --node {1}{2}`",
                    name, machine, service.empty() ? "" : " --for " + service));
  if (rival != nullptr)
    return fail(Errc::conflict, fmt::format("the variable {0} is ambiguous on {1}: it is set with {2} and "
                                            "with {3}; remove one, or set it with --node {1}",
                                            name, machine, best->selection.selection_text(),
                                            rival->selection.selection_text()));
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
  }
  return sent;
}

}  // namespace p2p
