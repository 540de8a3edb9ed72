// Query: the parameters of a URL. An unknown name is an error that suggests the nearest known one, so that a
// typing mistake does not silently give a wrong result.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

struct FactMatch;

class Query {
 public:
  /// Percent-decodes names and values. invalid_request for an unknown name, for a name that appears twice
  /// (only the selectors, logger and unit may), or for a broken escape.
  [[nodiscard]] static Result<Query> parse(std::string_view text, std::span<const std::string_view> known);

  [[nodiscard]] bool has(std::string_view name) const { return values_.contains(name); }
  /// The value; empty when it is absent.
  [[nodiscard]] std::string_view get(std::string_view name) const;
  /// All values of a name that may appear more than once.
  [[nodiscard]] std::vector<std::string> all(std::string_view name) const;
  /// A text that is equal for equal queries, without the parameters in `except`.
  [[nodiscard]] std::string canonical_text(std::span<const std::string_view> except) const;
  /// A number from 1 to `most`, or `fallback` when it is absent; invalid_request otherwise.
  [[nodiscard]] Result<std::size_t> count(std::string_view name, std::size_t fallback, std::size_t max) const;

  /// The nodes that `where` selects; null without it, and if the route evaluates it itself.
  std::shared_ptr<const FactMatch> fact_match;

 private:
  std::map<std::string, std::vector<std::string>, std::less<>> values_;  // none is empty
};

/// Parses "500ms", "30s", "5m", "1h"; a bare number means seconds. Returns nanoseconds, or none for anything
/// else and for more than 24 h.
[[nodiscard]] std::optional<std::int64_t> read_duration(std::string_view text) noexcept;

}  // namespace p2p
