// A document is a struct with one field table (fields.hpp). Reading, writing, masking and its JSON Schema follow from that
// table.
//
//   struct Note {
//     std::string name{}, text{};
//     UnknownMembers unknown{};                      // only in documents that are stored
//     Result<void> validate() const;                 // optional: rules across members; it may also normalise them
//     static const DocumentType document;
//   };
//
//   Result<Note> note = from_request<Note>(body);
//   Value row = to_stored(*note), shown = to_response(*note);
//
//   form       unknown members   ranges and `validate`   secrets
//   request    refused           checked                 included
//   stored     kept              checked                 included
//   response   ignored           not checked             omitted
//
// Errors name the member, also in their details `member` and `reason`, and never quote its value.
//
// Pure. Threads: any. Limits: size and depth are those of the JSON parser that made the Value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/result.hpp"

namespace p2p {

struct DocumentField;

enum class DocumentForm : std::uint8_t { request = 1, stored = 2, response = 4 };

/// A member or row that this release does not use, and writes back at its position. It may be a secret: never show `value`.
struct KeptValue {
  std::size_t position = 0;
  std::string key{};  ///< empty in an array
  Value value{};
  std::string reason{};  ///< why a row is skipped

  bool operator==(const KeptValue& other) const { return key == other.key && value == other.value; }
};

/// The member `unknown` of a stored document. A document without it cannot be read if it has unknown members.
using UnknownMembers = std::vector<KeptValue>;
/// Adds those that `own` lacks.
void merge_unknown_members(UnknownMembers& own, const UnknownMembers& others);

/// The rows of a table: an array, or an object by name. A row that cannot be read, or whose `min_level` is above this
/// release's protocol level, is in `skipped` instead, and the other rows remain usable.
template <class Container>
struct StoredRows : Container {
  std::vector<KeptValue> skipped{};

  bool operator==(const StoredRows&) const = default;
};
template <class Row>
using RowList = StoredRows<std::vector<Row>>;
template <class Row>
using RowMap = StoredRows<std::map<std::string, Row, std::less<>>>;

/// How a request is refused. The outermost document decides. New routes keep the defaults; the other values preserve what
/// released routes do.
struct RequestRules {
  Errc invalid_value = Errc::invalid_params;
  Errc unknown_member = Errc::invalid_request;
  /// A format with the member's path and the known members.
  const char* unknown_text = "unknown member {0}; expected {1}";
  bool ignores_unknown = false;
  bool null_is_absent = false;
  bool ignores_unknown_nulls = false;
  bool hints_at_members = false;  ///< the detail `hint` names the nearest known member, or else all
};

struct DocumentInfo {
  /// The names of its schemas in OpenAPI. Without a name, the schema is written wherever it is used. With equal names, one
  /// schema describes both forms, and the members that only responses have are `readOnly`.
  const char* response_name = "";
  const char* request_name = "";
  const char* description = "";
  RequestRules rules{};
};

/// Made by `document_type` in fields.hpp.
struct DocumentType : DocumentInfo {
  const DocumentField* first_field = nullptr;
  std::size_t field_count = 0;
  UnknownMembers& (*unknown)(void* object) = nullptr;
  Result<void> (*validate)(void* object) = nullptr;
};

/// Members that are absent keep the value that `object` has. `ignored` gets the paths of a request's ignored members.
[[nodiscard]] Result<void> decode_document(const DocumentType& type, DocumentForm form, const Value& given,
                                           void* object, std::vector<std::string>* ignored = nullptr);
/// See `readable_part`.
void decode_readable_part(const DocumentType& type, const Value& given, void* object);
/// Members are in the order of the field table.
[[nodiscard]] Value encode_document(const DocumentType& type, DocumentForm form, const void* object);
/// Returns the JSON Schema, or a reference to it. The named schemas that it needs are added to the object `named`.
[[nodiscard]] Value document_schema(const DocumentType& type, DocumentForm form, Value& named);

struct SkippedRow {
  std::string_view member;  ///< of the table
  const KeptValue* row;
};
/// Those of all StoredRows among a table's members.
[[nodiscard]] std::vector<SkippedRow> skipped_rows(const DocumentType& type, const void* table);

template <class T>
[[nodiscard]] Result<T> from_form(DocumentForm form, const Value& given) {
  T object{};
  if (auto read = decode_document(T::document, form, given, &object); !read)
    return fail(std::move(read.error()));
  return object;
}
template <class T>
[[nodiscard]] Result<T> from_request(const Value& given) {
  return from_form<T>(DocumentForm::request, given);
}
/// parse_error.
template <class T>
[[nodiscard]] Result<T> from_stored(const Value& given) {
  return from_form<T>(DocumentForm::stored, given);
}
/// For what another node has sent, which may run another release. parse_error.
template <class T>
[[nodiscard]] Result<T> from_response(const Value& given) {
  return from_form<T>(DocumentForm::response, given);
}

/// Like `from_response`, but a member of an unexpected type does not keep the others from being read. Use it to decide about
/// another node's response, and pass on the original.
template <class T>
[[nodiscard]] T readable_part(const Value& given) {
  T object{};
  decode_readable_part(T::document, given, &object);
  return object;
}

template <class T>
[[nodiscard]] Value to_request(const T& object) {
  return encode_document(T::document, DocumentForm::request, &object);
}
template <class T>
[[nodiscard]] Value to_stored(const T& object) {
  return encode_document(T::document, DocumentForm::stored, &object);
}
template <class T>
[[nodiscard]] Value to_response(const T& object) {
  return encode_document(T::document, DocumentForm::response, &object);
}

/// Specialise this for a member's type that has a JSON form of its own, such as "a number or a percentage":
///
///   static Result<T> read(const Value& given);   // may also take the member's name; its error is passed on unchanged
///   static Value write(const T& object);
///   static constexpr const char* schema = ...;   // JSON text, or a name in openapi/schemas.json
template <class T>
struct MemberCodec;

}  // namespace p2p
