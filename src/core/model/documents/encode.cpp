// Writes a document by its field table.
#include <algorithm>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

/// The accessors of a field table serve reading and writing; nothing here changes the object.
void* for_accessor(const void* object) { return const_cast<void*>(object); }

std::vector<MemberType::Item> held_items(const MemberType& type, const void* member) {
  std::vector<MemberType::Item> items;
  type.list_items(member, items);
  return items;
}

void insert_kept(const std::vector<KeptValue>& all, Object& members) {
  for (const KeptValue& kept : all) {
    const auto position = static_cast<std::ptrdiff_t>(std::min(kept.position, members.size()));
    members.insert(members.begin() + position, {kept.key, kept.value});
  }
}

Value encode_items(const DocumentField& field, const MemberType& type, DocumentForm form,
                   const void* member) {
  Object members;
  for (const auto& [key, item] : held_items(type, member))
    members.push_back({std::string(key), encode_member(field, *type.item, form, item)});
  if (type.skipped != nullptr && form == DocumentForm::stored)
    insert_kept(type.skipped(for_accessor(member)), members);
  if (type.kind == MemberType::Kind::map) return members;
  Array items;
  items.reserve(members.size());
  for (Member& each : members) items.push_back(std::move(each.second));
  return items;
}

bool is_empty_member(const DocumentField& field, const void* member, const Value& written) {
  if (field.type->kind == MemberType::Kind::optional)
    return member == nullptr ? written.is_null() : field.type->held(member) == nullptr;
  switch (written.kind()) {
    case Value::Kind::boolean: return !written.as_bool();
    case Value::Kind::integer:
    case Value::Kind::real: return written.as_double() == 0;
    case Value::Kind::string: return written.as_string().empty();
    default: return written.size() == 0;
  }
}

void encode_fields(const DocumentType& type, DocumentForm form, const void* object, Object& members) {
  for (const DocumentField& field : fields_of(type)) {
    if (!field.is_in(form) || (field.is_written != nullptr && !field.is_written(object))) continue;
    const void* const member = field.locate == nullptr ? nullptr : field.locate(for_accessor(object));
    if (field.is_embedded()) {
      encode_fields(*field.type->document, form, member, members);
      continue;
    }
    Value written = member == nullptr ? field.compute(field, form, object)
                                      : encode_member(field, *field.type, form, member);
    if (!field.omits_empty || !is_empty_member(field, member, written))
      members.push_back({field.name, std::move(written)});
  }
}

}  // namespace

Value encode_member(const DocumentField& field, const MemberType& type, DocumentForm form,
                    const void* member) {
  using enum MemberType::Kind;
  switch (type.kind) {
    case boolean: return *static_cast<const bool*>(member);
    case integer:
    case duration: return type.number(member);
    case choice: return choices_of(field).at(static_cast<std::size_t>(type.number(member)));
    case real: return *static_cast<const double*>(member);
    case text: return *static_cast<const std::string*>(member);
    case time: return rfc3339(*static_cast<const WallTime*>(member));
    case any: return *static_cast<const Value*>(member);
    case list:
    case map: return encode_items(field, type, form, member);
    case document: return encode_document(*type.document, form, member);
    case custom: return type.write(member);
    case optional: break;
  }
  const void* const held = type.held(member);
  return held == nullptr ? Value() : encode_member(field, *type.item, form, held);
}

Value encode_document(const DocumentType& type, DocumentForm form, const void* object) {
  Object members;
  members.reserve(type.field_count);
  encode_fields(type, form, object, members);
  if (type.unknown != nullptr && form == DocumentForm::stored)
    insert_kept(type.unknown(for_accessor(object)), members);
  return members;
}

void merge_unknown_members(UnknownMembers& own, const UnknownMembers& others) {
  for (const KeptValue& member : others)
    if (std::ranges::count(own, member.key, &KeptValue::key) == 0) own.push_back(member);
}

std::vector<SkippedRow> skipped_rows(const DocumentType& type, const void* table) {
  std::vector<SkippedRow> rows;
  for (const DocumentField& field : fields_of(type)) {
    if (field.locate == nullptr || field.type->skipped == nullptr) continue;
    for (const KeptValue& row : field.type->skipped(field.locate(for_accessor(table))))
      rows.push_back({field.name, &row});
  }
  return rows;
}

}  // namespace p2p
