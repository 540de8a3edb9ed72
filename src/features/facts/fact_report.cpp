#include "facts/fact_report.hpp"

#include <vector>

namespace p2p {
namespace {

Value report_of_part(const FactSet& base, const FactSet& current) {
  std::vector<std::string> changes = base.changes_to(current);
  if (changes.size() > current.size()) return report_of_part(FactSet(), current);
  return {{"digest", current.digest()},
          {"base", base.digest()},
          {"changes", Array(changes.begin(), changes.end())}};
}

/// Null when the changes are for another set than `stored`.
Result<FactSetPtr> apply_part(const FactSetPtr& stored, const Value& part) {
  const auto malformed = [] {
    return fail(Errc::invalid_params,
                "the coordinator refused a machine's facts, because the message that carried them is "
                "malformed; check that both nodes run the same release");
  };
  if (!part["digest"].is_string() || !part["base"].is_string() || !part["changes"].is_array())
    return malformed();
  const std::string &digest = part["digest"].as_string(), &base = part["base"].as_string();
  if (stored != nullptr && stored->digest() == digest) return stored;
  if (!base.empty() && (stored == nullptr || stored->digest() != base)) return nullptr;
  std::vector<std::string_view> changes;
  for (const Value& line : part["changes"].as_array()) {
    if (!line.is_string()) return malformed();
    changes.emplace_back(line.as_string());
  }
  Result<FactSetPtr> changed = (base.empty() ? FactSet::empty() : stored)->changed_by(changes);
  if (changed && (*changed)->digest() != digest) return malformed();
  return changed;
}

}  // namespace

Value make_fact_report(const MachineFacts& base, const MachineFacts& current) {
  Value report = Value::object();
  for (std::size_t i = 0; i < current.parts.size(); ++i)
    if (const FactSetPtr& part = current.parts[i]; part != nullptr)
      report.set(MachineFacts::part_names[i], report_of_part(base.parts[i] ? *base.parts[i] : *part, *part));
  return report;
}

Result<AppliedReport> apply_fact_report(MachineFacts stored, const Value& report) {
  AppliedReport applied{std::move(stored), {}};
  for (std::size_t i = 0; i < applied.facts.parts.size(); ++i) {
    const Value& part = report[MachineFacts::part_names[i]];
    if (part.is_null() && i != MachineFacts::general) continue;
    Result<FactSetPtr> changed = apply_part(applied.facts.parts[i], part);
    if (!changed) return fail(std::move(changed.error()));
    if (*changed == nullptr) applied.resend.emplace_back(MachineFacts::part_names[i]);
    applied.facts.parts[i] = *std::move(changed);
  }
  return applied;
}

}  // namespace p2p
