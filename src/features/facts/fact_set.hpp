// FactSet: facts as one sorted text, with a line for each: the key, a tab, and the value as JSON. The same text is kept in
// memory, written to disk and sent to other nodes.
//
//   FactSetPtr set = *FactSet::make({{"cpu.count", 8}, {"os.id", "debian"}});
//   set->find("os.id");   // the JSON text "debian", with its quotes
//
// A value is a string, a number, a boolean, or a list of those.
//
// Threads: any; a set is immutable.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

using FactMap = std::map<std::string, Value, std::less<>>;

class FactSet;
using FactSetPtr = std::shared_ptr<const FactSet>;

class FactSet {
 public:
  static constexpr std::size_t max_key = 512;            ///< bytes
  static constexpr std::size_t max_value = 32 * 1024UL;  ///< bytes of JSON
  static constexpr std::size_t max_bytes =
      1024 * 1024UL;  ///< of the text; the coordinator holds two for each machine

  struct Fact {
    std::string_view key, json;
    [[nodiscard]] Value value() const;
  };

  /// invalid_params for a key or value that is not allowed, too_large beyond the limits.
  [[nodiscard]] static Result<FactSetPtr> make(const FactMap& facts);
  /// The same for a text from outside.
  [[nodiscard]] static Result<FactSetPtr> parse(std::string text);
  [[nodiscard]] static FactSetPtr empty() { return std::make_shared<const FactSet>(); }

  [[nodiscard]] const std::string& text() const noexcept { return text_; }
  /// Equal for equal sets; empty for the empty one.
  [[nodiscard]] const std::string& digest() const noexcept { return digest_; }
  [[nodiscard]] std::size_t size() const noexcept { return starts_.size(); }
  [[nodiscard]] Fact operator[](std::size_t index) const;
  /// The index of the first fact whose key is not less than `key`.
  [[nodiscard]] std::size_t lower_bound(std::string_view key) const;
  /// The value as JSON; empty when there is no such fact.
  [[nodiscard]] std::string_view find(std::string_view key) const;

  /// The lines that turn this set into `next`, without line ends. A line without a value removes its key.
  [[nodiscard]] std::vector<std::string> changes_to(const FactSet& next) const;
  [[nodiscard]] Result<FactSetPtr> changed_by(std::span<const std::string_view> changes) const;

 private:
  std::string text_, digest_;
  std::vector<std::uint32_t> starts_;  // of the lines
};

/// `name` as a part of a key: control characters and invalid UTF-8 become underscores.
[[nodiscard]] std::string fact_key_part(std::string_view name);

/// Whether `key` is `group`, or begins with it and a dot.
[[nodiscard]] inline bool is_in_group(std::string_view key, std::string_view group) {
  return key.starts_with(group) && (key.size() == group.size() || key[group.size()] == '.');
}

}  // namespace p2p
