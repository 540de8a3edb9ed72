// Field tables. Each document (document.hpp) defines its table in a .cpp file:
//
//   constexpr std::array note_fields{
//       field<&Note::name>("name").required().length(1, 56),
//       field<&Note::password>("password", "Never returned").secret(),
//       field<&Note::lifetime>("lifetime_ms", "0: forever").zero_or(1s, 24h).flag("--for"),
//       computed<&Note::summary>("summary").only_in_responses()};
//   constinit const DocumentType Note::document = document_type<Note>(note_fields, {.response_name = "Note"});
//
//   C++                                     JSON
//   bool, integers, double, std::string     the same
//   a duration                              an integer in the duration's own unit
//   WallTime                                RFC 3339
//   an enum                                 a string of `one_of`, in the order of the enumerators
//   std::optional                           null if empty; absent with `omit_empty`. Nest two to tell these apart
//   std::vector, RowList                    an array
//   std::map by string, RowMap              an object
//   another document                        an object; with `embedded`, its members among ours
//   Value                                   anything; describe it with `schema`
//   a type with a MemberCodec               whatever that writes
#pragma once

#include <array>
#include <functional>
#include <span>
#include <stdexcept>

#include "model/documents/member_type.hpp"

namespace p2p {

struct DocumentField {
  const char* name = "";  ///< empty: embedded
  const char* description = "";
  const DocumentType* owner = nullptr;
  const MemberType* type = nullptr;
  void* (*locate)(void* object) = nullptr;
  Value (*compute)(const DocumentField& self, DocumentForm form, const void* object) = nullptr;
  bool (*is_written)(const void* object) = nullptr;
  bool (*is_valid_text)(std::string_view text) = nullptr;
  const char *choices = nullptr, *expectation = nullptr, *flag_name = nullptr, *own_schema = nullptr;
  std::int64_t lowest = INT64_MIN, highest = INT64_MAX;  ///< of a number, or of a string's bytes
  std::uint32_t min_items = 0, max_items = UINT32_MAX;
  std::uint8_t forms = 7, required_forms = 0;  ///< bits of DocumentForm
  bool is_secret = false, omits_empty = false, accepts_zero = false, accepts_null = false, is_lenient = false;

 private:
  static constexpr std::uint8_t bits(std::same_as<DocumentForm> auto... each) {
    return static_cast<std::uint8_t>((static_cast<unsigned>(each) | ...));
  }
  template <class T>
  constexpr DocumentField with(T DocumentField::* member, std::type_identity_t<T> value) const {
    DocumentField changed = *this;
    changed.*member = value;
    return changed;
  }

 public:
  [[nodiscard]] constexpr bool is_in(DocumentForm form) const {
    return (forms & bits(form)) != 0 && !(is_secret && form == DocumentForm::response);
  }
  [[nodiscard]] constexpr bool is_required_in(DocumentForm form) const {
    return (required_forms & bits(form)) != 0;
  }
  [[nodiscard]] constexpr bool is_embedded() const { return *name == '\0'; }

  // Presence. Several fields may have the same name if they are in different forms.
  using enum DocumentForm;
  constexpr DocumentField required() const {
    return with(&DocumentField::required_forms, bits(request, stored, response));
  }
  /// Never written to a response.
  constexpr DocumentField secret() const { return with(&DocumentField::is_secret, true); }
  /// The node sets it.
  constexpr DocumentField read_only() const { return with(&DocumentField::forms, bits(stored, response)); }
  constexpr DocumentField not_stored() const { return with(&DocumentField::forms, bits(request, response)); }
  constexpr DocumentField only_in_requests() const { return with(&DocumentField::forms, bits(request)); }
  constexpr DocumentField only_in_storage() const { return with(&DocumentField::forms, bits(stored)); }
  constexpr DocumentField only_in_responses() const { return with(&DocumentField::forms, bits(response)); }
  /// Not written if it is null, false, 0, "", [] or {}; an optional only if it holds nothing.
  constexpr DocumentField omit_empty() const { return with(&DocumentField::omits_empty, true); }
  /// Written only if the predicate, a function or member of the document, is true.
  template <auto predicate>
  constexpr DocumentField when() const;
  /// Always written, but optional in the schema, because responses of older nodes are passed on.
  constexpr DocumentField absent_in_older_releases() const {
    return with(&DocumentField::is_written, [](const void*) { return true; });
  }
  /// Null is read as if the member were absent.
  constexpr DocumentField null_is_absent() const { return with(&DocumentField::accepts_null, true); }

  /// For a string or bool, without further checks, that a released route has never refused. A value of another type counts as
  /// ignored, and `required` affects only the schema.
  constexpr DocumentField lenient() const { return with(&DocumentField::is_lenient, true); }

  // Values. In a list, map or optional these apply to the items.
  constexpr DocumentField range(std::int64_t low, std::int64_t high) const {
    return with(&DocumentField::lowest, low).with(&DocumentField::highest, high);
  }
  constexpr DocumentField range(std::chrono::nanoseconds low, std::chrono::nanoseconds high) const {
    const MemberType* inner = type;
    while (inner->kind != MemberType::Kind::duration) inner = inner->item;
    return range(low.count() / inner->unit_ns, high.count() / inner->unit_ns);
  }
  constexpr DocumentField zero_or(std::chrono::nanoseconds low, std::chrono::nanoseconds high) const {
    return range(low, high).with(&DocumentField::accepts_zero, true);
  }
  /// Of a string, in bytes.
  constexpr DocumentField length(std::int64_t low, std::int64_t high) const { return range(low, high); }
  constexpr DocumentField items(std::uint32_t low, std::uint32_t high) const {
    return with(&DocumentField::min_items, low).with(&DocumentField::max_items, high);
  }
  /// For an enum or a string: "failed|problem".
  constexpr DocumentField one_of(const char* words) const { return with(&DocumentField::choices, words); }
  constexpr DocumentField matching(bool (*is_valid)(std::string_view), const char* what) const {
    return with(&DocumentField::is_valid_text, is_valid).expected(what);
  }

  // Texts.
  /// Replaces what follows "expected" in its errors.
  constexpr DocumentField expected(const char* what) const { return with(&DocumentField::expectation, what); }
  /// The option of the command line, which errors name too.
  constexpr DocumentField flag(const char* option) const { return with(&DocumentField::flag_name, option); }
  /// Replaces the member's schema: JSON text, or the name of a schema in OpenAPI.
  constexpr DocumentField schema(const char* text) const { return with(&DocumentField::own_schema, text); }
};

[[nodiscard]] inline std::span<const DocumentField> fields_of(const DocumentType& type) {
  return {type.first_field, type.field_count};
}
[[nodiscard]] std::vector<std::string_view> choices_of(const DocumentField& field);
[[nodiscard]] Value encode_member(const DocumentField& field, const MemberType& type, DocumentForm form,
                                  const void* member);

// The class of a pointer to a member, or the parameter of a function.
template <class Owner, class T>
Owner field_owner(T Owner::*);
template <class Owner, class T>
Owner field_owner(T (*)(const Owner&));

template <auto predicate>
constexpr DocumentField DocumentField::when() const {
  using Owner = decltype(field_owner(predicate));
  if (owner != &Owner::document) throw std::logic_error("the predicate belongs to another document");
  return with(&DocumentField::is_written, [](const void* object) {
    return static_cast<bool>(std::invoke(predicate, *static_cast<const Owner*>(object)));
  });
}

/// A data member, or a member of one: `field<&Job::limits, &Limits::timeout>`.
template <auto member, auto... inner>
constexpr DocumentField field(const char* name, const char* description = "") {
  using Owner = decltype(field_owner(member));
  using T = std::remove_reference_t<decltype(((std::declval<Owner&>().*member).*....*inner))>;
  return {
      .name = name,
      .description = description,
      .owner = &Owner::document,
      .type = &member_type<T>,
      .locate = [](void* object) -> void* { return &((static_cast<Owner*>(object)->*member).*....*inner); }};
}

/// A data member that is a document, whose members appear directly in this one.
template <auto member>
constexpr DocumentField embedded() {
  return field<member>("");
}

/// The result of a member function, or of a function of the document. It is written, but never read.
template <auto function>
constexpr DocumentField computed(const char* name, const char* description = "") {
  using Owner = decltype(field_owner(function));
  using Returned = std::remove_cvref_t<std::invoke_result_t<decltype(function), const Owner&>>;
  using T = std::conditional_t<std::is_convertible_v<Returned, std::string_view>, std::string, Returned>;
  const auto compute = [](const DocumentField& self, DocumentForm form, const void* object) {
    const T result(std::invoke(function, *static_cast<const Owner*>(object)));
    return encode_member(self, *self.type, form, &result);
  };
  return DocumentField{.name = name,
                       .description = description,
                       .owner = &Owner::document,
                       .type = &member_type<T>,
                       .compute = compute}
      .read_only();
}

/// Define the result as `constinit`, so that a field of another struct, or of a base class, fails to compile.
template <class T>
constexpr DocumentType document_type(std::span<const DocumentField> fields, const DocumentInfo& info = {}) {
  for (const DocumentField& each : fields)
    if (each.owner != &T::document) throw std::logic_error("a field belongs to another document");
  DocumentType type{info, fields.data(), fields.size()};
  if constexpr (requires(T object) {
                  { object.unknown } -> std::same_as<UnknownMembers&>;
                })
    type.unknown = [](void* object) -> UnknownMembers& { return static_cast<T*>(object)->unknown; };
  if constexpr (requires(T object) { object.validate(); })
    type.validate = [](void* object) { return static_cast<T*>(object)->validate(); };
  return type;
}

}  // namespace p2p
