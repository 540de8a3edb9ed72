// Condition: one --where, KEY OP VALUE. The type of the fact decides how VALUE is read; see docs/reference/facts.md.
//
//   Condition old = *Condition::parse("packages.openssl<3.0.15");
//   old.test(machine).outcome == Verdict::Outcome::holds
//
// Pure. Threads: any.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "facts/machine_facts.hpp"
#include "facts/versions.hpp"

namespace p2p {

struct Verdict {
  enum class Outcome : std::uint8_t { holds, fails, undecided };
  Outcome outcome = Outcome::undecided;
  std::string reason{};     ///< why it is undecided
  bool is_stale = false;    ///< a fact that was tested is stale
  std::string doubt{};      ///< why the comparison probably misleads, and what to write instead
  bool is_matched = false;  ///< for `!=`: a value is equal
};

class Condition {
 public:
  static constexpr std::size_t max_text = 1024;  ///< bytes

  /// invalid_request, with what to write instead.
  [[nodiscard]] static Result<Condition> parse(std::string_view text);

  [[nodiscard]] const std::string& key() const noexcept { return key_.text(); }
  /// Undecided when the machine lacks the fact, its type does not fit the value, or it fails and is marked as stale. Of
  /// several facts or items one must match; for `!=`, none may be equal.
  [[nodiscard]] Verdict test(const MachineFacts& machine) const;
  /// The warning for a condition that no machine's value has matched; empty unless it is an exclusion that may be mistyped.
  [[nodiscard]] std::string doubt_if_unmatched() const;
  /// Whether the fact says what a machine is, and not what state it is in. Many `!=` about a state mean "not yet".
  [[nodiscard]] bool is_about_identity() const;
  /// As the user wrote it.
  [[nodiscard]] const std::string& text() const noexcept { return text_; }

 private:
  enum class Operator : std::uint8_t { equal, not_equal, less, at_most, greater, at_least };

  Condition(std::string key, Operator op, std::string value);

  [[nodiscard]] bool is_equality() const noexcept {
    return op_ == Operator::equal || op_ == Operator::not_equal;
  }
  [[nodiscard]] bool accepts(std::partial_ordering order) const;
  /// For `!=`, whether the item is equal. An error says why they cannot be compared.
  [[nodiscard]] Result<bool> matches(const Value& item, bool is_package, VersionRules rules) const;
  [[nodiscard]] bool matches_text(const std::string& text, bool is_package, VersionRules rules) const;
  /// These return a Verdict::doubt about one value of a fact, or nothing.
  [[nodiscard]] std::string doubt_of(std::string_view key, const std::string& text, VersionRules rules) const;
  [[nodiscard]] std::string doubt_of_short_value(char next) const;
  [[nodiscard]] std::string doubt_of_order(std::string_view key, const std::string& text,
                                           VersionRules rules) const;

  std::string text_;
  KeyPattern key_;
  Operator op_;
  std::string value_;
  std::optional<double> number_;
};

/// "8", "-0.5", "90%", "1.5GiB", "500MB". K, M, G, T and P are powers of 1024, unless B follows directly. Case is ignored.
[[nodiscard]] std::optional<double> parse_fact_number(std::string_view text);

}  // namespace p2p
