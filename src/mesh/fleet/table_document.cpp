#include "fleet/table_document.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

TableRows kind_of_rows(std::span<const TableRows> kinds, std::string_view member) {
  const auto found = std::ranges::find(kinds, member, &TableRows::member);
  return found == kinds.end() ? TableRows{member, "row"} : *found;
}

SkippedEntry entry_of_skipped(const TableRows& kind, const KeptValue& row) {
  return {std::string(kind.noun), row.key.empty() ? kind.name_of(row.value) : row.key, row.reason};
}

std::ptrdiff_t count_rows_named(const Value& table, const TableRows& kind, const std::string& name) {
  const Value& rows = table[kind.member];
  if (rows.is_object()) return std::ranges::count(rows.as_object(), name, &Member::first);
  if (!rows.is_array()) return 0;
  return std::ranges::count(rows.as_array(), name, [&](const Value& row) { return kind.name_of(row); });
}

}  // namespace

std::string SkippedEntry::text() const { return problem({}).reason; }

FeatureProblem SkippedEntry::problem(std::string_view kind) const {
  FeatureProblem found = make_problem(kind, ProblemCode::row_skipped, {title(), reason});
  if (noun == "runbook" || noun == "schedule") found.id.scope.runbook = name;
  if (noun == "receiver") found.id.scope.receiver = name;
  return found;
}

Result<void> TableDocument::parse(std::string_view text, const json::Limits& limits, void* table) const {
  const Result<Value> whole = json::parse(text, limits);
  if (!whole || !whole->is_object()) return fail(Errc::parse_error, "the table is damaged");
  Object members = whole->as_object();
  std::erase_if(members,
                [](const Member& each) { return each.first == "lineage"; });  // TableReplica holds it
  const Result<void> read = decode_document(type, DocumentForm::stored, std::move(members), table);
  return read ? read : fail(Errc::parse_error, "the table is damaged: " + read.error().message());
}

std::vector<SkippedEntry> TableDocument::skipped(const void* table) const {
  std::vector<SkippedEntry> entries;
  for (const auto& [member, row] : skipped_rows(type, table))
    entries.push_back(entry_of_skipped(kind_of_rows(kinds, member), *row));
  return entries;
}

bool TableDocument::remove_skipped(void* table, std::string_view title) const {
  std::size_t removed = 0;
  for (const DocumentField& field : fields_of(type)) {
    if (field.locate == nullptr || field.type->skipped == nullptr) continue;
    removed += std::erase_if(field.type->skipped(field.locate(table)), [&](const KeptValue& row) {
      return entry_of_skipped(kind_of_rows(kinds, field.name), row).title() == title;
    });
  }
  return removed > 0;
}

Result<void> TableDocument::check_edit(const void* before, const void* table) const {
  const std::vector<SkippedRow> rows = skipped_rows(type, table);
  if (rows.empty()) return {};
  const Value old = encode_document(type, DocumentForm::stored, before);
  const Value next = encode_document(type, DocumentForm::stored, table);
  for (const auto& [member, row] : rows) {
    const TableRows kind = kind_of_rows(kinds, member);
    const SkippedEntry entry = entry_of_skipped(kind, *row);
    const std::ptrdiff_t count = count_rows_named(next, kind, entry.name);
    if (count > 1 && count > count_rows_named(old, kind, entry.name))
      return fail(Errc::conflict,
                  entry.title() + ": this release cannot read the stored one; remove it first");
  }
  return {};
}

}  // namespace p2p
