#include "vars/var_report.hpp"

#include <algorithm>

namespace p2p {

bool VarReport::may_read(const VarEntries& entries) const {
  return progress.kind == VarProgress::Kind::busy || std::ranges::any_of(uses, [&](const Use& use) {
           return std::ranges::count(entries, use.name, &VarEntry::name) > 0;
         });
}

Value VarReport::to_value() const {
  Array rows;
  for (const Use& use : uses)
    rows.push_back(
        {{"service", use.service}, {"name", use.name}, {"version", use.version}, {"problem", use.problem}});
  return {{"version", table_version},
          {"stamp", newest_stamp},
          {"busy", progress.kind == VarProgress::Kind::busy},
          {"failed", progress.kind == VarProgress::Kind::failed},
          {"note", progress.note},
          {"newer", Array(newer.begin(), newer.end())},
          {"uses", std::move(rows)}};
}

Result<VarReport> VarReport::read(const Value& document) try {
  using Kind = VarProgress::Kind;
  constexpr std::size_t max_note = 400;
  constexpr std::int64_t max_stamp = std::int64_t{1} << 42;  // in the year 2109
  const std::string& note = document["note"].as_string();
  VarReport report{document["version"].as_int(),
                   std::min(document["stamp"].as_int(), max_stamp),
                   {document["failed"].as_bool() ? Kind::failed
                    : document["busy"].as_bool() ? Kind::busy
                                                 : Kind::fine,
                    note.size() > max_note ? note.substr(0, max_note) + "..." : note}};
  for (const Value& use : document["uses"].as_array())
    report.uses.push_back({use["service"].as_string(), use["name"].as_string(), use["version"].as_int(),
                           use["problem"].as_string()});
  for (const Value& key : document["newer"].as_array()) report.newer.push_back(key.as_string());
  return report;
} catch (const Error&) {
  return fail(Errc::parse_error, "its report on variables is malformed");
}

}  // namespace p2p
