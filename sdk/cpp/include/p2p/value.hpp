// Value: a JSON document in memory: null, boolean, 64-bit integer, double, string, array, or object, whose
// members keep the order of insertion. Arguments and results of calls are passed between services as Values.
//
//   Value box{{"size", 3}, {"tags", Value::array({"red", "new"})}};
//   std::int64_t size = box["size"].as_int();            // throws if it is not an integer
//   std::string note = box["note"].get<std::string>();   // "" if absent
//   box.set("size", 4);
//
//   box = Value::from_json(text);                        // throws parse_error, with line and column
//   file << box.to_json(2);                              // indented by 2; compact without the argument
//
// Moving a Value never allocates; copying copies the whole document. A Value may be passed from one library
// to another, because its non-trivial functions are in libp2psdk.so.
//
// Parameters and results that came as JSON stay that text, validated, until they are first read, be it by `size`: to pass
// them on costs a copy of their bytes. So a function that reads a Value may throw std::bad_alloc.
//
// Threads: like std::string; no concurrent access while one thread writes.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#define P2P_API __attribute__((visibility("default")))

namespace p2p {

class Value;
struct Member;
namespace detail {
struct ValueText;
}
using Array = std::vector<Value>;
using Object = std::vector<Member>;  ///< in order of insertion; keys are unique

class P2P_API Value {
 public:
  enum class Kind : std::uint8_t { null, boolean, integer, real, string, array, object };

  // NOLINTBEGIN(google-explicit-constructor): implicit, so that documents can be written like JSON
  Value() noexcept : integer_(0) {}
  Value(std::nullptr_t) noexcept : integer_(0) {}
  template <std::same_as<bool> B>
  Value(B flag) noexcept : kind_(Kind::boolean), integer_(flag ? 1 : 0) {}
  /// Throws method_failed for an unsigned integer above 2^63 - 1.
  template <std::integral I>
    requires(!std::same_as<I, bool>)
  Value(I number) : kind_(Kind::integer), integer_(static_cast<std::int64_t>(number)) {
    if (!std::in_range<std::int64_t>(number)) refuse_integer(static_cast<std::uint64_t>(number));
  }
  /// Throws method_failed for infinity and NaN, which JSON cannot represent.
  template <std::floating_point F>
  Value(F number) : kind_(Kind::real), real_(static_cast<double>(number)) {
    if (!(real_ - real_ == 0)) refuse_real();
  }
  Value(const char* text);
  Value(std::string_view text);
  Value(std::string text);
  Value(Array items);
  Value(Object members);  ///< the keys must be unique; this is not checked
  // NOLINTEND(google-explicit-constructor)
  /// `Value{{"a", 1}, {"b", "x"}}` is an object; a key given twice keeps its last value.
  Value(std::initializer_list<Member> members);
  Value(const Value& other);
  Value(Value&& other) noexcept : kind_(other.kind_), integer_(other.integer_) {
    other.kind_ = Kind::null;
    other.integer_ = 0;
  }
  Value& operator=(const Value& other);
  /// `other` may be an item or member of this document.
  Value& operator=(Value&& other) noexcept {
    Value taken(std::move(other));
    std::swap(kind_, taken.kind_);
    std::swap(integer_, taken.integer_);
    return *this;
  }
  ~Value() {
    if (kind_ >= Kind::string) destroy();
  }

  [[nodiscard]] static Value array(std::initializer_list<Value> items = {});
  [[nodiscard]] static Value object();

  /// What `from_json` accepts, so that a text from outside cannot use up memory or stack.
  struct JsonLimits {
    std::size_t depth = 64;             ///< nesting; at most 1000
    std::size_t values = 1'000'000;     ///< in total; 16 bytes or more each
    std::size_t string = 16 * 1048576;  ///< bytes of one string or key
  };
  /// The document in a JSON text in UTF-8. Throws parse_error: "line 1, column 9: expected a value". Numbers
  /// that neither 64 bits nor a double can hold are refused. The last of equal keys counts.
  [[nodiscard]] static Value from_json(std::string_view text);
  [[nodiscard]] static Value from_json(std::string_view text, const JsonLimits& limits);
  /// JSON text: in one line, or with `indent` spaces for each level. Invalid UTF-8 becomes U+FFFD.
  [[nodiscard]] std::string to_json(std::size_t indent = 0) const;

  [[nodiscard]] Kind kind() const noexcept { return kind_; }
  [[nodiscard]] bool is_null() const noexcept { return kind_ == Kind::null; }
  [[nodiscard]] bool is_string() const noexcept { return kind_ == Kind::string; }
  [[nodiscard]] bool is_array() const noexcept { return kind_ == Kind::array; }
  [[nodiscard]] bool is_object() const noexcept { return kind_ == Kind::object; }

  /// These six throw invalid_params when the Value is of another kind. `as_int` accepts only integers,
  /// `as_double` integers too.
  [[nodiscard]] bool as_bool() const;
  [[nodiscard]] std::int64_t as_int() const;
  [[nodiscard]] double as_double() const;
  [[nodiscard]] const std::string& as_string() const;
  [[nodiscard]] const Array& as_array() const;
  [[nodiscard]] const Object& as_object() const;

  /// Converts to a `T` (convert.hpp). Returns `fallback` when this is null; throws invalid_params when it
  /// does not fit.
  template <class T>
  [[nodiscard]] T get(T fallback = T{}) const;

  /// Returns the member `key`, or a null pointer when there is none or this is not an object.
  [[nodiscard]] const Value* find(std::string_view key) const;
  /// Returns the member `key`, or a null Value when there is none, so `v["a"]["b"]` never fails.
  [[nodiscard]] const Value& operator[](std::string_view key) const;
  [[nodiscard]] const Value& operator[](const char* key) const { return (*this)[std::string_view(key)]; }
  /// Returns the item at `index`, or a null Value when there is none or this is not an array.
  [[nodiscard]] const Value& operator[](std::size_t index) const;
  [[nodiscard]] const Value& operator[](int index) const { return (*this)[static_cast<std::size_t>(index)]; }
  /// Number of items of an array or members of an object; 0 for other kinds.
  [[nodiscard]] std::size_t size() const;

  /// Sets or replaces a member. A null Value becomes an object first; other kinds throw invalid_params.
  Value& set(std::string_view key, Value value);
  /// Appends an item. A null Value becomes an array first; other kinds throw invalid_params.
  Value& push_back(Value item);
  /// Return the items or members for writing. A null Value becomes an empty array or object first; other
  /// kinds throw invalid_params.
  Array& make_array();
  Object& make_object();

  /// Objects are equal whatever the order of their members. An integer never equals a double.
  [[nodiscard]] bool operator==(const Value& other) const;

 private:
  friend struct detail::ValueText;

  [[noreturn]] static void refuse_integer(std::uint64_t number);
  [[noreturn]] static void refuse_real();
  void destroy() noexcept;
  [[nodiscard]] const Value& parsed() const;
  void drop_text();

  Kind kind_ = Kind::null;
  union {
    std::int64_t integer_;  // also holds the boolean, so that a move copies one word
    double real_;
    std::string* string_;
    Array* array_;
    Object* object_;  // instead of these three, with the lowest bit set: a text (detail/value_text.hpp)
  };
};

static_assert(sizeof(Value) == 16);

struct Member {
  std::string first;
  Value second;
};

/// The type's name in JSON Schema: "null", "boolean", "integer", "number", "string", "array" or "object".
[[nodiscard]] P2P_API std::string_view kind_name(Value::Kind kind) noexcept;

}  // namespace p2p
