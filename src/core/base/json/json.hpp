// JSON (RFC 8259): parses text into a Value and writes it back (docs/adr/0027-documents-travel-as-text.md).
//
// All of a text is validated, but only as many levels of it are built as the caller asks for. What lies below stays
// text inside its Value until that is read, and is written by copying its bytes:
//
//   Value params = *json::parse(body, limits, 1);   // an object; the arrays and objects in it are text
//   json::write(params, frame);
//
// Also rejected: invalid UTF-8, text after the document, anything beyond the limits below, integers beyond signed 64
// bits and numbers beyond a double (they would be rounded). If a key occurs twice in an object, the last
// value counts.
//
// Threads: any; each thread keeps a parser.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <p2p/detail/value_text.hpp>

#include "base/result.hpp"

namespace p2p::json {

struct Limits {
  std::size_t depth = 64;            ///< nesting; deeper documents need more stack
  std::size_t values = 100'000;      ///< in total; 16 bytes or more each
  std::size_t string = 1024 * 1024;  ///< bytes of one string or key
  /// Characters of one number; longer ones take longer to convert. The exact value of any double fits.
  std::size_t number = 1100;
};

/// Levels of arrays and objects to build: none, or all.
inline constexpr std::size_t no_levels = 0, all_levels = SIZE_MAX;

/// For text that was validated before.
inline constexpr Limits no_limits{
    .depth = SIZE_MAX, .values = SIZE_MAX, .string = SIZE_MAX, .number = SIZE_MAX};

/// The document, or parse_error with the position: "line 1, column 9: expected a value". overloaded when there is not
/// enough memory for it.
[[nodiscard]] Result<Value> parse(std::string_view text, const Limits& limits = {},
                                  std::size_t levels = all_levels);

/// The JSON that `value` keeps instead of a document; empty when it is built.
[[nodiscard]] inline std::string_view kept_text(const Value& value) noexcept {
  return detail::ValueText::text_of(value);
}
/// `value` with its outermost level built, so that a member can be read or taken while the others stay text. overloaded
/// when there is not enough memory.
[[nodiscard]] Result<Value> with_top_built(Value value);

/// Whether a parse_error is about the depth or the number of values, and not about the syntax up to there.
[[nodiscard]] bool is_over_limit(const Error& error);

/// Receives the members of a top-level object in their order, including repeated ones.
class Members {
 public:
  virtual void member(std::string_view key, Value value) = 0;
  /// How many levels of this member to build.
  [[nodiscard]] virtual std::size_t levels_of(std::string_view /*key*/) const { return all_levels; }

 protected:
  ~Members() = default;
};

/// Like `parse`, for an object whose members are handled one by one. invalid_request when the document is
/// valid but not an object.
[[nodiscard]] Result<void> read_members(std::string_view text, Members& members, const Limits& limits = {});

/// Appends `value` as compact JSON. Invalid UTF-8 is written as U+FFFD. Kept text has the spelling of its sender, and
/// its repeated keys.
void write(const Value& value, std::string& out);
/// Like `write`, but reads kept text first: equal documents give equal text, however they were spelled.
void write_normalised(const Value& value, std::string& out);
/// Normalised too, with a line for each item and member, and `indent` spaces for each level.
void write_indented(const Value& value, std::size_t indent, std::string& out);
/// Appends `text` as a JSON string, with its quotes.
void write_string(std::string_view text, std::string& out);
[[nodiscard]] std::string dump(const Value& value);

}  // namespace p2p::json
