#include <algorithm>
#include <memory>

#include <p2p/detail/value_text.hpp>
#include <p2p/error.hpp>
#include <p2p/value.hpp>

#include "boxes.hpp"

namespace p2p {
namespace {

using detail::free_box;
using detail::make_string_box;
using detail::make_vector_box;
using detail::ValueText;

// Of threads that parse at once, the first to finish sets the result for all.
[[gnu::noinline]] const Value& parse_once(ValueText& text) {
  Value* known = text.parsed.load(std::memory_order_acquire);
  if (known != nullptr) return *known;
  auto own = std::make_unique<Value>(text.parse({text.bytes.get(), text.size}));
  if (!text.parsed.compare_exchange_strong(known, own.get(), std::memory_order_acq_rel)) return *known;
  return *own.release();
}

// Never destroyed, since code that runs at the end of the program may hold a reference.
const Value& null_value() noexcept {
  static const Value& null = *new Value;
  return null;
}

[[noreturn]] void wrong_kind(Value::Kind expected, Value::Kind got) {
  throw Error(Errc::invalid_params,
              "expected " + std::string(kind_name(expected)) + ", got " + std::string(kind_name(got)));
}

Member* find_member(Object& members, std::string_view key) noexcept {
  const auto found = std::ranges::find(members, key, &Member::first);
  return found == members.end() ? nullptr : &*found;
}

// Two equal documents usually have their members in the same order, so `position` is tried first.
const Value* find_near(const Object& members, std::size_t position, const Value& all, std::string_view key) {
  return members[position].first == key ? &members[position].second : all.find(key);
}

}  // namespace

std::string_view kind_name(Value::Kind kind) noexcept {
  switch (kind) {
    case Value::Kind::null: return "null";
    case Value::Kind::boolean: return "boolean";
    case Value::Kind::integer: return "integer";
    case Value::Kind::real: return "number";
    case Value::Kind::string: return "string";
    case Value::Kind::array: return "array";
    case Value::Kind::object: return "object";
  }
  return "unknown";
}

Value ValueText::make(std::shared_ptr<const char[]> bytes, std::size_t size,
                      Value (*parse)(std::string_view)) {
  const char first = bytes[0];
  Value value;
  value.integer_ = reinterpret_cast<std::intptr_t>(new ValueText{std::move(bytes), size, parse}) + 1;
  value.kind_ = first == '{' ? Value::Kind::object : first == '[' ? Value::Kind::array : Value::Kind::string;
  return value;
}

/// This Value, or what its text stands for.
inline const Value& Value::parsed() const {
  ValueText* text = ValueText::of(*this);
  return text == nullptr ? *this : parse_once(*text);
}

/// References to items and members stay valid: only the pointer to them moves.
inline void Value::drop_text() {
  ValueText* text = ValueText::of(*this);
  if (text == nullptr) return;
  parse_once(*text);
  *this = std::move(*text->parsed.load(std::memory_order_relaxed));
}

Value::Value(const char* text) : integer_(0) {
  if (text == nullptr) return;
  string_ = make_string_box(text);
  kind_ = Kind::string;
}
Value::Value(std::string_view text) : kind_(Kind::string), string_(make_string_box(text)) {}
Value::Value(std::string text) : kind_(Kind::string), string_(make_string_box(std::move(text))) {}
Value::Value(Array items) : kind_(Kind::array), array_(make_vector_box(std::move(items))) {}
Value::Value(Object members) : kind_(Kind::object), object_(make_vector_box(std::move(members))) {}

Value::Value(std::initializer_list<Member> members) : integer_(0) {
  Value made = Value::object();
  Object& object = *made.object_;
  object.reserve(members.size());
  for (const Member& member : members) {
    if (Member* earlier = find_member(object, member.first)) {
      earlier->second = member.second;
    } else {
      object.push_back(member);
    }
  }
  *this = std::move(made);
}

Value::Value(const Value& other) : kind_(other.kind_), integer_(other.integer_) {
  if (const ValueText* text = ValueText::of(other)) [[unlikely]] {
    const Value* parsed = text->parsed.load(std::memory_order_acquire);
    kind_ = Kind::null;
    *this = parsed != nullptr ? Value(*parsed) : ValueText::make(text->bytes, text->size, text->parse);
    return;
  }
  switch (kind_) {
    case Kind::null:
    case Kind::boolean:
    case Kind::integer:
    case Kind::real: break;  // one word, already copied
    case Kind::string: string_ = make_string_box(*other.string_); break;
    case Kind::array: array_ = make_vector_box(*other.array_); break;
    case Kind::object: object_ = make_vector_box(*other.object_); break;
  }
}

Value& Value::operator=(const Value& other) {
  if (this != &other) *this = Value(other);
  return *this;
}

void Value::destroy() noexcept {
  if (const ValueText* text = ValueText::of(*this)) [[unlikely]] {
    delete text->parsed.load(std::memory_order_relaxed);
    delete text;
    return;
  }
  switch (kind_) {
    case Kind::null:
    case Kind::boolean:
    case Kind::integer:
    case Kind::real: break;
    case Kind::string: free_box(string_); break;
    case Kind::array: free_box(array_); break;
    case Kind::object: free_box(object_); break;
  }
}

// method_failed, not invalid_params: parsed JSON cannot contain such numbers, so the method has created them.

void Value::refuse_integer(std::uint64_t number) {
  throw Error(Errc::method_failed, "the integer " + std::to_string(number) + " is above 2^63 - 1");
}

void Value::refuse_real() { throw Error(Errc::method_failed, "a number must be finite"); }

Value Value::array(std::initializer_list<Value> items) {
  Value made;
  made.make_array().assign(items);
  return made;
}

Value Value::object() {
  Value made;
  made.make_object();
  return made;
}

bool Value::as_bool() const {
  if (kind_ != Kind::boolean) wrong_kind(Kind::boolean, kind_);
  return integer_ != 0;
}

std::int64_t Value::as_int() const {
  if (kind_ != Kind::integer) wrong_kind(Kind::integer, kind_);
  return integer_;
}

double Value::as_double() const {
  if (kind_ == Kind::real) return real_;
  if (kind_ != Kind::integer) wrong_kind(Kind::real, kind_);
  return static_cast<double>(integer_);
}

const std::string& Value::as_string() const {
  if (kind_ != Kind::string) wrong_kind(Kind::string, kind_);
  return *parsed().string_;
}

const Array& Value::as_array() const {
  if (kind_ != Kind::array) wrong_kind(Kind::array, kind_);
  return *parsed().array_;
}

const Object& Value::as_object() const {
  if (kind_ != Kind::object) wrong_kind(Kind::object, kind_);
  return *parsed().object_;
}

const Value* Value::find(std::string_view key) const {
  if (kind_ != Kind::object) return nullptr;
  const Member* member = find_member(*parsed().object_, key);
  return member ? &member->second : nullptr;
}

const Value& Value::operator[](std::string_view key) const {
  const Value* member = find(key);
  return member ? *member : null_value();
}

const Value& Value::operator[](std::size_t index) const {
  return kind_ == Kind::array && index < size() ? (*parsed().array_)[index] : null_value();
}

std::size_t Value::size() const {
  if (kind_ == Kind::array) return parsed().array_->size();
  return kind_ == Kind::object ? parsed().object_->size() : 0;
}

Value& Value::set(std::string_view key, Value value) {
  Object& members = make_object();
  if (Member* member = find_member(members, key)) {
    member->second = std::move(value);
  } else {
    members.push_back({std::string(key), std::move(value)});
  }
  return *this;
}

Value& Value::push_back(Value item) {
  make_array().push_back(std::move(item));
  return *this;
}

Array& Value::make_array() {
  if (kind_ == Kind::null) {
    array_ = make_vector_box<Array>();
    kind_ = Kind::array;
  }
  if (kind_ != Kind::array) wrong_kind(Kind::array, kind_);
  drop_text();
  return *array_;
}

Object& Value::make_object() {
  if (kind_ == Kind::null) {
    object_ = make_vector_box<Object>();
    kind_ = Kind::object;
  }
  if (kind_ != Kind::object) wrong_kind(Kind::object, kind_);
  drop_text();
  return *object_;
}

bool Value::operator==(const Value& other) const {
  if (kind_ != other.kind_) return false;
  switch (kind_) {
    case Kind::null: return true;
    case Kind::boolean:
    case Kind::integer: return integer_ == other.integer_;
    case Kind::real: return real_ == other.real_;
    case Kind::string: return as_string() == other.as_string();
    case Kind::array: return as_array() == other.as_array();
    case Kind::object: break;
  }
  const Object& members = as_object();
  const Object& other_members = other.as_object();
  if (members.size() != other_members.size()) return false;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const Value* match = find_near(other_members, i, other, members[i].first);
    if (match == nullptr || !(members[i].second == *match)) return false;
  }
  return true;
}

}  // namespace p2p
