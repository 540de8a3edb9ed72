// MachineFacts: all facts of one machine. They have two parts, because the packages are large and rarely change.
//
// A group of facts that could not be collected keeps its last values and gets a *stale mark*. The mark is a line of the
// general part, with `~` and the group as its key and the reason as its value, so it travels and is stored like a fact.
//
// Pure. Threads: any.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/time/clock.hpp"
#include "facts/fact_set.hpp"

namespace p2p {

/// A key, or a glob for keys.
class KeyPattern {
 public:
  explicit KeyPattern(std::string text);

  [[nodiscard]] const std::string& text() const noexcept { return text_; }
  [[nodiscard]] bool is_glob() const noexcept { return prefix_ < text_.size(); }
  /// What all matching keys begin with.
  [[nodiscard]] std::string_view prefix() const { return std::string_view(text_).substr(0, prefix_); }
  [[nodiscard]] bool matches(std::string_view key) const;

 private:
  std::string text_;
  std::size_t prefix_;
  std::string needle_;  // all matching keys contain it; much faster to look for than to match the glob
};

struct MachineFacts {
  static constexpr std::size_t general = 0, packages = 1;
  static constexpr std::array<std::string_view, 2> part_names{"general", "packages"};
  static constexpr char stale_mark = '~';

  std::array<FactSetPtr, 2> parts{};  ///< null: not known
  WallTime as_of{};  ///< when the machine last confirmed them, by the clock of the node that keeps them
  /// Orders the reports of one machine across coordinators: milliseconds since 1970, but always more than the one before.
  std::uint64_t version = 0;

  [[nodiscard]] bool is_known() const noexcept { return parts[general] != nullptr; }
  /// Visits the facts whose keys match, without the stale marks.
  void each(const KeyPattern& pattern, const std::function<void(const FactSet::Fact&)>& visit) const;
  /// Null when there is no such fact.
  [[nodiscard]] Value value_of(std::string_view key) const;
  /// The stale marks: an object with the reason for each group.
  [[nodiscard]] Value stale_groups() const;
};

/// The reason why `key` is stale, from the result of `stale_groups`; null when it is not.
[[nodiscard]] const Value* stale_reason(const Value& stale_groups, std::string_view key);

}  // namespace p2p
