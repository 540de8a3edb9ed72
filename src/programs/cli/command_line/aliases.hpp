// Aliases give every noun the verbs `ls`, `show` and `rm`, whatever its commands are called: `service ls` is `services`.
//
// `nodes ls` already has a meaning if a node is named "ls". Such an object wins, so the alias applies only after a look-up
// (connection/named_objects.hpp).
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/command_line/invocation.hpp"

namespace p2p {

struct Alias {
  std::string_view noun, verb;
  std::string_view command;    ///< its full name
  std::string_view operand{};  ///< "NODE": must follow the verb
  std::string_view flag{};     ///< is added to the command

  /// "nodes show NODE"
  [[nodiscard]] std::string usage() const;
  /// "nodes NODE"
  [[nodiscard]] std::string meaning() const;
};

[[nodiscard]] std::span<const Alias> aliases() noexcept;
/// Null if there is none.
[[nodiscard]] const Alias* find_alias(std::string_view noun, std::string_view verb);

struct AliasedLine {
  const Alias* alias;
  std::vector<std::string> words;  ///< with the command in place of the alias
};
/// None unless the line's first two words, apart from options, are an alias.
[[nodiscard]] std::optional<AliasedLine> replace_alias(const std::vector<std::string>& words);

/// Checks and completes the arguments of a parsed AliasedLine, so that it does only what the verb says.
[[nodiscard]] Result<void> apply_verb(const Alias& alias, Invocation& args);

}  // namespace p2p
