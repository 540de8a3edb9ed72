// What the feature `facts` reads: conditions, sets and reports from other nodes, facts.d, and the texts of the system.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <sstream>
#include <string>

#include "base/json/json.hpp"
#include "facts/collector.hpp"
#include "facts/fact_query.hpp"
#include "facts/fact_report.hpp"
#include "facts/system_texts.hpp"

namespace {

using namespace p2p;

/// The set arrives unchanged on a coordinator, which can answer questions about it.
void report_and_query(const Result<FactSetPtr>& set, const std::string& condition) {
  if (!set) return;
  const std::string sent = json::dump(make_fact_report({{FactSet::empty()}}, {{*set}}));
  const Result<AppliedReport> applied = apply_fact_report({}, json::parse(sent).value_or(Value()));
  if (!applied || applied->facts.parts[0]->text() != (*set)->text()) std::abort();
  const QueriedMachine machine{"a", "alive", applied->facts};
  for (const Value& where : {Value::array(), Value::array({condition})})
    if (const auto query = FactQuery::read({{"keys", "*"}, {"where", where}}))
      (void)query->answer({&machine, 1}, {});
}

FactMap facts_of_system(const std::string& text) {
  FactMap facts{{"units.failed", failed_units_in(text)}};
  std::istringstream status(text), table(text);
  std::set<int> ports;
  add_os_release(text, facts);
  add_rpm_packages(text, facts);
  DpkgPackages packages;
  apply_dpkg_status(status, packages);
  add_dpkg_packages(packages, facts);
  facts["updates.packages"] = name_list(updates_in_apt_policy(text, {"a"}).all);
  (void)newer_kernel("6.1.0-9-amd64", {&text, 1});
  add_udp_ports(table, ports);
  return facts;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  const std::string condition = input.substr(0, input.find('\n')), text = input.substr(input.find('\n') + 1);
  report_and_query(FactSet::parse(text), condition);
  report_and_query(FactSet::make(facts_of_system(text)), condition);
  if (const auto local = local_facts_in(text, "local.a")) report_and_query(FactSet::make(*local), condition);
  if (const auto document = json::parse(text)) {
    (void)apply_fact_report({}, *document);
    (void)FactQuery::read(*document);
  }
  for (const VersionRules rules : {VersionRules::dpkg, VersionRules::rpm})
    if ((compare_version_text(condition, text, rules) < 0) !=
        (compare_version_text(text, condition, rules) > 0))
      std::abort();
  return 0;
}
