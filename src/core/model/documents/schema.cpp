// The JSON Schema of a document, from its field table.
#include <algorithm>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

/// `schema` is JSON text or a name.
Value given_schema(std::string_view schema) {
  if (schema.starts_with('{')) return Value::from_json(schema);
  return {{"$ref", "#/components/schemas/" + std::string(schema)}};
}

Value schema_or_null(Value schema) {
  if (schema["type"].is_string() && schema["enum"].is_null())
    return schema.set("type", Value::array({schema["type"], "null"}));
  return {{"anyOf", Value::array({schema, Value{{"type", "null"}}})}};
}

class SchemaWriter {
 public:
  /// `is_shared`: the schema of a request also describes responses.
  SchemaWriter(DocumentForm form, Value& named, bool is_shared = false)
      : form_(form), named_(named), is_shared_(is_shared) {}

  Value of_document(const DocumentType& type) {
    const std::string_view name = is_request() ? type.request_name : type.response_name;
    if (name.empty()) return of_object(type);
    if (named_.find(name) == nullptr) {
      named_.set(name, {});  // a document may contain itself
      const bool is_shared = std::string_view(type.request_name) == type.response_name;
      named_.set(name,
                 SchemaWriter(is_shared ? DocumentForm::request : form_, named_, is_shared).of_object(type));
    }
    return given_schema(name);
  }

 private:
  [[nodiscard]] bool is_request() const { return form_ == DocumentForm::request; }

  Value of_object(const DocumentType& type) {
    Value schema{{"type", "object"}}, properties = Value::object();
    Array required;
    add_fields(type, properties, required);
    if (*type.description != '\0') schema.set("description", type.description);
    if (!required.empty()) schema.set("required", std::move(required));
    schema.set("properties", std::move(properties));
    // A later release may add members to a response.
    if (is_request() && !is_shared_ && !type.rules.ignores_unknown) schema.set("additionalProperties", false);
    return schema;
  }

  void add_fields(const DocumentType& type, Value& properties, Array& required) {
    for (const DocumentField& field : fields_of(type)) {
      if (!field.is_in(form_)) {
        if (is_shared_) add_read_only(field, properties);
        continue;
      }
      const bool is_always_written = !field.omits_empty && field.is_written == nullptr;
      if (field.is_embedded()) {
        Array not_required;
        add_fields(*field.type->document, properties, is_always_written ? required : not_required);
        continue;
      }
      properties.set(field.name, of_field(field));
      if (is_request() ? field.is_required_in(form_) : is_always_written) required.emplace_back(field.name);
    }
  }

  void add_read_only(const DocumentField& field, Value& properties) {
    if (!field.is_in(DocumentForm::response)) return;
    if (field.is_embedded()) {
      for (const DocumentField& inner : fields_of(*field.type->document)) add_read_only(inner, properties);
    } else if (properties.find(field.name) == nullptr) {
      properties.set(field.name,
                     SchemaWriter(DocumentForm::response, named_).of_field(field).set("readOnly", true));
    }
  }

  Value of_field(const DocumentField& field) {
    const bool is_absent_if_empty = field.type->kind == MemberType::Kind::optional && field.omits_empty;
    Value schema = field.own_schema != nullptr
                       ? given_schema(field.own_schema)
                       : of_value(field, is_absent_if_empty ? *field.type->item : *field.type);
    if (*field.description != '\0') schema.set("description", field.description);
    if (field.is_secret) schema.set("writeOnly", true);
    return schema;
  }

  Value of_value(const DocumentField& field, const MemberType& type) {
    using enum MemberType::Kind;
    switch (type.kind) {
      case boolean: return {{"type", "boolean"}};
      case integer:
      case duration:
        return of_number("integer", field.accepts_zero ? 0 : std::max(field.lowest, type.lowest),
                         field.highest);
      case real: return of_number("number", field.lowest, field.highest);
      case choice:
      case text: return of_string(field);
      case time: return {{"type", "string"}, {"format", "date-time"}};
      case optional: return schema_or_null(of_value(field, *type.item));
      case list: return of_list(field, type);
      case map: return {{"type", "object"}, {"additionalProperties", of_value(field, *type.item)}};
      case document: return of_document(*type.document);
      case custom: return given_schema(type.schema);
      case any: break;
    }
    return Value::object();
  }

  // Ranges are stated only for requests, because they are not checked in responses.
  [[nodiscard]] Value of_number(const char* type, std::int64_t lowest, std::int64_t highest) const {
    Value schema{{"type", type}};
    if (is_request() && lowest != INT64_MIN) schema.set("minimum", lowest);
    if (is_request() && highest != INT64_MAX) schema.set("maximum", highest);
    return schema;
  }

  [[nodiscard]] Value of_string(const DocumentField& field) const {
    Value schema{{"type", "string"}};
    if (const auto choices = choices_of(field); !choices.empty())
      schema.set("enum", Array(choices.begin(), choices.end()));
    if (is_request() && field.lowest > 0) schema.set("minLength", field.lowest);
    if (is_request() && field.highest != INT64_MAX) schema.set("maxLength", field.highest);
    return schema;
  }

  Value of_list(const DocumentField& field, const MemberType& type) {
    Value schema{{"type", "array"}, {"items", of_value(field, *type.item)}};
    if (is_request() && field.min_items > 0) schema.set("minItems", field.min_items);
    if (is_request() && field.max_items != UINT32_MAX) schema.set("maxItems", field.max_items);
    return schema;
  }

  const DocumentForm form_;
  Value& named_;
  const bool is_shared_;
};

}  // namespace

Value document_schema(const DocumentType& type, DocumentForm form, Value& named) {
  return SchemaWriter(form, named).of_document(type);
}

}  // namespace p2p
