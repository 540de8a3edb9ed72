#include "fleet/table_rows.hpp"

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

Value table_document(std::string_view text, std::size_t levels) {
  return json::parse(text, json::no_limits, levels).value_or(Value());
}

/// Empty without a function, and if the row is malformed.
std::string text_of_row(TableRows::Text text, const Value& row) try {
  return text == nullptr ? "" : text(row);
} catch (const Error&) {
  return "";
}

std::string digest_of_row(const Value& row) { return hex(as_text(sha256(json::dump(row)))).substr(0, 8); }

}  // namespace

std::string name_member(const Value& row) { return row["name"].as_string(); }

std::string TableRows::name_of(const Value& row) const {
  const std::string own = text_of_row(name, row);
  return own.empty() ? "unnamed_" + digest_of_row(row) : own;
}

LineageEntries entries_of_table(std::string_view text, std::span<const TableRows> kinds) {
  const Value document = table_document(text, 2);
  LineageEntries entries;
  for (const TableRows& kind : kinds) {
    const auto add = [&](const std::string& name, const Value& row) {
      std::string title = std::string(kind.noun) + ' ' + name;
      // A later release may tell two rows apart by a member that this one does not know.
      if (entries.contains(title)) title += ' ' + digest_of_row(row);
      const std::string content = text_of_row(kind.content, row);
      entries[title] = {row, text_of_row(kind.intent, row), content.empty() ? json::dump(row) : content};
    };
    if (document[kind.member].is_null()) continue;
    if (kind.name != nullptr)
      for (const Value& row : document[kind.member].as_array()) add(kind.name_of(row), row);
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
