#include "vars/var_warnings.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "base/secrets/secret_mask.hpp"
#include "model/absent_machines.hpp"
#include "model/value_text.hpp"
#include "model/var_type.hpp"

namespace p2p {
namespace {

bool is_like_common_word(std::string_view value) {
  constexpr std::size_t longest_word = 10;
  return value.size() >= SecretMask::min_size && value.size() <= longest_word &&
         (value.find_first_not_of("abcdefghijklmnopqrstuvwxyz") == value.npos ||
          value.find_first_not_of("0123456789") == value.npos);
}

/// With the invisible characters that are copied from web pages.
constexpr std::string_view secret_blanks[] = {" ", "\t", "\r", "\n", "\u00A0", "\u200B", "\uFEFF"};

/// Nobody can see a stored secret. A file of several lines, such as a key, usually has one line end after the last.
std::optional<std::string> blank_secret_warning(const VarEntry& entry) {
  std::string_view value = entry.value;
  const bool has_lines = value.substr(0, value.find_last_not_of(" \t\r\n")).contains('\n');
  if (has_lines && value.ends_with('\n')) value.remove_suffix(value.ends_with("\r\n") ? 2 : 1);
  const auto warning = [&entry](std::string_view what) {
    return fmt::format("{} {}, which is part of the secret; if that is unintended, set it again without",
                       entry.name, what);
  };
  if (value.ends_with('\n') || value.ends_with('\r')) return warning("ends with a line end or an empty line");
  for (const std::string_view blank : secret_blanks) {
    if (value.ends_with(blank)) return warning("ends with a space or another blank");
    if (value.starts_with(blank)) return warning("begins with a blank or an empty line");
  }
  return std::nullopt;
}

std::set<std::string> inherited_text_warnings(const std::vector<ChangedVarUse>& uses) {
  std::set<std::string> warnings;
  for (const ChangedVarUse& each : uses)
    if (const auto type = var_type_named(each.use.replaces))
      warnings.insert(
          fmt::format("{} gets {} as text, as in release 1.5.0, although its [config] has the type {}; "
                      "upgrade its machine if necessary, and deploy it again",
                      each.use.service, each.use.name, var_type_name(*type)));
  return warnings;
}

}  // namespace

VarRemarks var_remarks(const VarEntries& changed, const VarTable& after,
                       const std::vector<ChangedVarUse>& uses, const VarRequest::Cluster& cluster) {
  std::map<std::string, std::vector<std::string>> machines, noted;  // by finding
  bool selects_any = false;
  for (const RuleMachine& machine : cluster.machines) {
    if (!changed.front().selection.selects(machine)) continue;
    selects_any = true;
    const VarEntries own = after.entries_on(machine);
    for (const VarEntry& entry : changed) {
      const auto chosen =
          choose_var(own, machine.id, entry.name, entry.services.empty() ? "" : entry.services.front());
      if (!chosen && chosen.error().code() == Errc::conflict)
        machines[entry.name + " is ambiguous"].push_back(machine.id);
      if (chosen && !entry.is_removed && (*chosen)->version != entry.version)
        noted[(*chosen)->key() + " takes precedence"].push_back(machine.id);
      if (!entry.is_removed && entry.services.empty() && may_read_vars(machine.id, {entry}, cluster.reports))
        noted["without --for, this " + entry.name + " does not reach the services"].push_back(machine.id);
    }
  }
  std::vector<std::string> warnings, notes;
  for (const VarEntry& entry : changed)
    if (entry.is_secret && !entry.is_removed && !SecretMask().add(entry.value))
      warnings.push_back(fmt::format(
          "{} or one of its lines is too short to mask (under {} bytes), so output and logs may show it",
          entry.name, SecretMask::min_size));
  for (const VarEntry& entry : changed)
    if (auto warning = entry.is_secret ? blank_secret_warning(entry) : std::nullopt)
      warnings.push_back(*std::move(warning));
  std::ranges::copy(inherited_text_warnings(uses), std::back_inserter(warnings));
  std::vector<std::string> words, unread;
  for (const VarEntry& entry : changed) {
    if (entry.is_secret && is_like_common_word(entry.value)) words.push_back(entry.name);
    if (!entry.is_removed && !entry.services.empty() && !is_var_in_use(entry, cluster.reports))
      unread.push_back(entry.name);
  }
  if (!words.empty())
    notes.push_back(names_text(words) +
                    ": a short word or number is masked wherever it occurs in logs; use --plain for "
                    "values that are not secret");
  if (!unread.empty())
    notes.push_back("no running service in --for reads " + names_text(unread) +
                    ", so no copy tries the value");
  for (std::string& warning : unknown_node_warnings(changed.front().selection.nodes, cluster.machines))
    warnings.push_back(std::move(warning));
  if (!selects_any) warnings.emplace_back("no machine matches the selectors at present");
  for (const auto& [finding, ids] : machines) warnings.push_back(finding + " on " + names_text(ids));
  for (const auto& [finding, ids] : noted) notes.push_back(finding + " on " + names_text(ids));
  return {std::move(warnings), std::move(notes)};
}

}  // namespace p2p
