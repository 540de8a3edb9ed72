// Reads a document by its field table.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <p2p/detail/nearest.hpp>

#include "base/time/calendar_time.hpp"
#include "base/time/units.hpp"
#include "model/documents/fields.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_quoted_key = 64;  // bytes of a member's name in an error

/// Where a value is in its document. It becomes text only for an error.
struct MemberPath {
  const MemberPath* parent = nullptr;
  std::string_view key{};
  std::optional<std::size_t> index{};

  [[nodiscard]] std::string text() const {
    const std::string outer = parent == nullptr ? "" : parent->text();
    if (index) return fmt::format("{}[{}]", outer, *index);
    return fmt::format("{}{}{}{}", outer, outer.empty() ? "" : ".", key.substr(0, max_quoted_key),
                       key.size() > max_quoted_key ? "..." : "");
  }
};

std::string expected_number(const DocumentField& field, const MemberType& type) {
  const std::int64_t low = std::max(field.lowest, type.lowest), high = std::min(field.highest, type.highest);
  if (high == INT64_MAX)
    return low == INT64_MIN ? "an integer" : fmt::format("an integer of at least {}", low);
  if (type.kind == MemberType::Kind::integer) return fmt::format("an integer from {} to {}", low, high);
  const std::chrono::nanoseconds unit(type.unit_ns);
  return fmt::format("{} to {}, as an integer from {} to {}", duration_text(low * unit),
                     duration_text(high * unit), low, high);
}

std::string expected_value(const DocumentField& field, const MemberType& type) {
  using enum MemberType::Kind;
  if (field.expectation != nullptr) return field.expectation;
  const bool has_range = field.highest != INT64_MAX;
  const std::string count = field.max_items == UINT32_MAX
                                ? ""
                                : fmt::format(" of {} to {} items", field.min_items, field.max_items);
  switch (type.kind) {
    case boolean: return "true or false";
    case integer:
    case duration: return expected_number(field, type);
    case real:
      return has_range ? fmt::format("a number from {} to {}", field.lowest, field.highest) : "a number";
    case choice:
    case text:
      if (field.choices != nullptr) return fmt::format("one of {}", fmt::join(choices_of(field), ", "));
      return has_range ? fmt::format("a string of {} to {} bytes", field.lowest, field.highest) : "a string";
    case time: return "a time such as 2026-01-31T08:00:00Z";
    case optional: return expected_value(field, *type.item);
    case list: return "a list" + count;
    case map:
    case document: return "an object" + count;
    case any:
    case custom: break;
  }
  return "a value";
}

void add_member_names(const DocumentType& type, DocumentForm form, std::vector<std::string_view>& names) {
  for (const DocumentField& field : fields_of(type)) {
    if (!field.is_in(form)) continue;
    if (field.is_embedded())
      add_member_names(*field.type->document, form, names);
    else
      names.emplace_back(field.name);
  }
}

class DocumentDecoder {
 public:
  DocumentDecoder(const RequestRules& rules, DocumentForm form, std::vector<std::string>* ignored)
      : rules_(rules), form_(form), ignored_(ignored) {}

  Result<void> read_object(const DocumentType& type, const Value& given, void* object,
                           const MemberPath& path) {
    if (!given.is_object()) return refuse("invalid_value", path, "expected an object");
    if (auto usable = check_level(given, path); !usable) return usable;
    if (auto known = sort_out_unknown(type, given.as_object(), object, path); !known) return known;
    return read_fields(type, given, object, path);
  }

  bool skips_unreadable = false;

 private:
  [[nodiscard]] bool is_request() const { return form_ == DocumentForm::request; }
  [[nodiscard]] bool checks_values() const { return form_ != DocumentForm::response; }

  std::unexpected<Error> refuse(const char* reason, const MemberPath& path, std::string_view what,
                                const char* flag = nullptr) const {
    std::string subject = path.text();
    if (flag != nullptr && is_request()) subject += fmt::format(" ({})", flag);
    return fail(Error(is_request() ? rules_.invalid_value : Errc::parse_error,
                      fmt::format("{}{}{}", subject, subject.empty() ? "" : ": ", what),
                      {{"reason", reason}, {"member", path.text()}}));
  }

  /// For the errors of `validate` and of a MemberCodec.
  [[nodiscard]] Result<void> classified(Result<void> checked) const {
    if (checked) return checked;
    Error error(is_request() ? checked.error().code() : Errc::parse_error, checked.error().message(),
                checked.error().detail());
    if (error.detail()["reason"].is_null()) error.with("reason", "invalid_value");
    return fail(std::move(error));
  }

  [[nodiscard]] Result<void> check_level(const Value& given, const MemberPath& path) const {
    const Value* const level = form_ == DocumentForm::stored ? given.find("min_level") : nullptr;
    if (level == nullptr) return {};
    if (level->kind() != Value::Kind::integer)
      return refuse("invalid_value", {&path, "min_level"}, "expected an integer");
    if (level->as_int() <= protocol_level) return {};
    return refuse("later_release", path,
                  fmt::format("it requires a later release (protocol level {})", level->as_int()));
  }

  Result<void> sort_out_unknown(const DocumentType& type, const Object& members, void* object,
                                const MemberPath& path) {
    if (form_ == DocumentForm::response) return {};
    std::vector<std::string_view> known;
    add_member_names(type, form_, known);
    for (std::size_t position = 0; position < members.size(); ++position) {
      const auto& [key, value] = members[position];
      if (std::ranges::find(known, key) != known.end()) continue;
      const MemberPath member{&path, key};
      if (!is_request()) {
        if (type.unknown == nullptr) return refuse("unknown_member", member, "unknown member");
        type.unknown(object).push_back({position, key, value});
      } else if (!rules_.ignores_unknown && !(rules_.ignores_unknown_nulls && value.is_null())) {
        const std::string names = known.empty() ? "no members" : fmt::to_string(fmt::join(known, ", "));
        Error error(rules_.unknown_member,
                    fmt::format(fmt::runtime(rules_.unknown_text), member.text(), names),
                    {{"reason", "unknown_member"}, {"member", member.text()}});
        if (rules_.hints_at_members) {
          const std::string close = nearest(key, known);
          error.with("hint", close.empty() ? "expected " + names : "did you mean " + close + "?");
        }
        return fail(std::move(error));
      } else if (ignored_ != nullptr) {
        ignored_->push_back(member.text());
      }
    }
    return {};
  }

  Result<void> read_fields(const DocumentType& type, const Value& given, void* object,
                           const MemberPath& path) {
    for (const DocumentField& field : fields_of(type)) {
      if (!field.is_in(form_) || field.locate == nullptr) continue;
      Result<void> read =
          field.is_embedded()
              ? read_fields(*field.type->document, given, field.locate(object), path)
              : read_field(field, given.find(field.name), field.locate(object), {&path, field.name});
      if (!read && !skips_unreadable) return read;
    }
    return type.validate != nullptr && checks_values() ? classified(type.validate(object)) : Result<void>();
  }

  Result<void> read_field(const DocumentField& field, const Value* given, void* member,
                          const MemberPath& path) {
    const bool holds_null = field.type->kind == MemberType::Kind::optional;
    if (field.is_lenient) {
      if (given == nullptr || given->is_null() || read_value(field, *field.type, *given, member, path))
        return {};
      if (holds_null) field.type->clear(member);
      if (ignored_ != nullptr) ignored_->push_back(path.text());
      return {};
    }
    const bool null_is_absent =
        field.accepts_null || (is_request() ? rules_.null_is_absent : !checks_values() && !holds_null);
    if (given != nullptr && !(given->is_null() && null_is_absent)) {
      // This optional stands for an absent member, so null is a matter for the type inside it.
      if (holds_null && field.omits_empty && (checks_values() || field.type->item->kind == field.type->kind))
        return read_value(field, *field.type->item, *given, field.type->add(member, {}), path);
      return read_value(field, *field.type, *given, member, path);
    }
    if (!field.is_required_in(form_)) return {};
    return refuse("missing_member", path,
                  "expected " + expected_value(field, *field.type) + ", but it is missing", field.flag_name);
  }

  Result<void> read_value(const DocumentField& field, const MemberType& type, const Value& given,
                          void* member, const MemberPath& path) {
    using enum MemberType::Kind;
    if (type.kind == custom) return classified(type.read(given, field.name, member));
    if (type.kind == document && given.is_object()) return read_object(*type.document, given, member, path);
    if (type.kind == optional) {
      type.clear(member);
      return given.is_null() ? Result<void>()
                             : read_value(field, *type.item, given, type.add(member, {}), path);
    }
    if ((type.kind == list && given.is_array()) || (type.kind == map && given.is_object()))
      if (!checks_values() || (given.size() >= field.min_items && given.size() <= field.max_items))
        return read_items(field, type, given, member, path);
    if (read_scalar(field, type, given, member)) return {};
    return refuse("invalid_value", path, "expected " + expected_value(field, type), field.flag_name);
  }

  Result<void> read_items(const DocumentField& field, const MemberType& type, const Value& given,
                          void* member, const MemberPath& path) {
    const bool may_skip = type.skipped != nullptr && form_ == DocumentForm::stored;
    const std::string no_key;
    type.clear(member);
    for (std::size_t position = 0; position < given.size(); ++position) {
      const std::string& key = given.is_array() ? no_key : given.as_object()[position].first;
      const Value& item = given.is_array() ? given[position] : given.as_object()[position].second;
      const MemberPath place = given.is_array() ? MemberPath{&path, {}, position} : MemberPath{&path, key};
      Result<void> read =
          read_value(field, *type.item, item, type.add(member, key), may_skip ? MemberPath() : place);
      if (read) continue;
      if (!may_skip) return read;
      type.undo_add(member, key);
      type.skipped(member).push_back({position, key, item, read.error().message()});
    }
    return {};
  }

  bool read_scalar(const DocumentField& field, const MemberType& type, const Value& given,
                   void* member) const {
    using enum MemberType::Kind;
    const bool is_integer = given.kind() == Value::Kind::integer;
    switch (type.kind) {
      case any: *static_cast<Value*>(member) = given; return true;
      case boolean:
        if (given.kind() != Value::Kind::boolean) return false;
        *static_cast<bool*>(member) = given.as_bool();
        return true;
      case integer:
      case duration:
        if (!is_integer || given.as_int() < type.lowest || given.as_int() > type.highest) return false;
        type.set_number(member, given.as_int());
        return is_in_range(field, given.as_int());
      case real:
        if (!is_integer && given.kind() != Value::Kind::real) return false;
        *static_cast<double*>(member) = given.as_double();
        return is_in_range(field, given.as_double());
      case choice:
      case text:
      case time: return given.is_string() && read_string(field, type, given.as_string(), member);
      default: return false;
    }
  }

  bool read_string(const DocumentField& field, const MemberType& type, const std::string& given,
                   void* member) const {
    if (type.kind == MemberType::Kind::time) {
      const std::optional<WallTime> time = read_rfc3339(given);
      if (time) *static_cast<WallTime*>(member) = *time;
      return time.has_value();
    }
    const std::vector<std::string_view> choices = choices_of(field);
    const auto chosen = std::ranges::find(choices, given);
    if (type.kind == MemberType::Kind::choice) {
      if (chosen != choices.end()) type.set_number(member, chosen - choices.begin());
      return chosen != choices.end();
    }
    *static_cast<std::string*>(member) = given;
    if (!checks_values()) return true;
    return is_in_range(field, std::ssize(given)) && (choices.empty() || chosen != choices.end()) &&
           (field.is_valid_text == nullptr || field.is_valid_text(given));
  }

  template <class Number>
  [[nodiscard]] bool is_in_range(const DocumentField& field, Number number) const {
    return !checks_values() || (field.accepts_zero && number == 0) ||
           (number >= static_cast<Number>(field.lowest) && number <= static_cast<Number>(field.highest));
  }

  const RequestRules& rules_;
  const DocumentForm form_;
  std::vector<std::string>* const ignored_;
};

}  // namespace

std::vector<std::string_view> choices_of(const DocumentField& field) {
  std::vector<std::string_view> words;
  for (std::string_view rest = field.choices == nullptr ? "" : field.choices; !rest.empty();) {
    words.push_back(rest.substr(0, rest.find('|')));
    rest.remove_prefix(std::min(rest.size(), words.back().size() + 1));
  }
  return words;
}

Result<void> decode_document(const DocumentType& type, DocumentForm form, const Value& given, void* object,
                             std::vector<std::string>* ignored) {
  return DocumentDecoder(type.rules, form, ignored).read_object(type, given, object, {});
}

void decode_readable_part(const DocumentType& type, const Value& given, void* object) {
  DocumentDecoder decoder(type.rules, DocumentForm::response, nullptr);
  decoder.skips_unreadable = true;
  (void)decoder.read_object(type, given, object, {});  // nothing is readable unless it is an object
}

}  // namespace p2p
