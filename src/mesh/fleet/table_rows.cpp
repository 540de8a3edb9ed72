#include "fleet/table_rows.hpp"

#include "base/json.hpp"

namespace p2p {
namespace {

Value table_document(std::string_view text, std::size_t levels) {
  return json::parse(text, json::no_limits, levels).value_or(Value());
}

}  // namespace

LineageEntries entries_of_table(std::string_view text, std::span<const TableRows> kinds) {
  const Value document = table_document(text, 2);
  LineageEntries entries;
  for (const TableRows& kind : kinds) {
    const auto add = [&](const std::string& name, const Value& row) {
      entries[std::string(kind.noun) + ' ' + name] = {
          row, kind.intent != nullptr ? kind.intent(row) : "",
          kind.content != nullptr ? kind.content(row) : json::dump(row)};
    };
    if (kind.name != nullptr)
      for (const Value& row : document[kind.member].as_array()) add(kind.name(row), row);
    else
      for (const auto& [name, row] : document[kind.member].as_object()) add(name, row);
  }
  return entries;
}

std::string table_with_entries(std::string_view text, std::span<const TableRows> kinds,
                               const LineageEntries& entries) {
  Value document = table_document(text, 1);
  for (const TableRows& kind : kinds) {
    const std::string prefix = std::string(kind.noun) + ' ';
    Value rows = kind.name != nullptr ? Value::array() : Value::object();
    for (const auto& [name, entry] : entries) {
      if (!name.starts_with(prefix)) continue;
      if (rows.is_array())
        rows.push_back(entry.value);
      else
        rows.set(name.substr(prefix.size()), entry.value);
    }
    document.set(kind.member, std::move(rows));
  }
  return json::dump(document);
}

Result<Lineage> lineage_of_table(std::string_view text, std::uint64_t version) {
  const Value document = table_document(text, 1);
  return document["lineage"].is_string() ? Lineage::parse(document["lineage"].as_string()) : Lineage(version);
}

/// As a string, so that it counts as one value against the limits of the table's parser.
std::string table_with_lineage(std::string text, const Lineage& lineage) {
  if (lineage.is_recorded()) text.insert(text.size() - 1, R"(,"lineage":)" + json::dump(lineage.text()));
  return text;
}

}  // namespace p2p
