#include "cli/command_line/completion.hpp"

#include <algorithm>
#include <optional>

#include "cli/command_line/aliases.hpp"
#include "cli/command_line/command.hpp"
#include "cli/output/cells.hpp"
#include "config/config_keys.hpp"

namespace p2p {
namespace {

/// The command line before the cursor: its command, an option that still needs its value, the arguments.
class PartialCommandLine {
 public:
  explicit PartialCommandLine(const std::vector<std::string>& words) {
    for (std::size_t i = 0; i + 1 < words.size(); ++i) step(words[i]);
  }
  const Command* command = nullptr;
  const Option* pending_option = nullptr;
  std::vector<std::string> arguments;

  [[nodiscard]] std::vector<const Option*> options() const {
    if (command != nullptr) return options_of(*command);
    std::vector<const Option*> all;
    for (const SharedOption& entry : shared_options()) all.push_back(&entry.option);
    return all;
  }
  [[nodiscard]] std::span<const Command> available_commands() const {
    return command == nullptr ? commands() : std::span(command->subcommands);
  }
  /// The word that the verb of an alias could follow; empty if it is too late for one.
  [[nodiscard]] std::string noun() const {
    if (command == nullptr) return arguments.size() == 1 ? arguments.front() : std::string();
    return arguments.empty() && !has_alias_ ? full_name(*command) : std::string();
  }

 private:
  bool has_alias_ = false;

  void step(const std::string& word) {
    if (pending_option != nullptr) {
      pending_option = nullptr;
      return;
    }
    if (word.starts_with('-')) {
      for (const Option* option : options())
        if (!option->is_flag() && std::ranges::count(split_text(option->names, ','), word) > 0)
          pending_option = option;
      return;
    }
    for (const Command& each : available_commands())
      if (each.name == word) {
        command = &each;
        return;
      }
    if (const Alias* const alias = find_alias(noun(), word)) {
      command = find_command(alias->command);
      arguments.clear();
      has_alias_ = true;
      return;
    }
    arguments.push_back(word);
  }
};

class CandidateList {
 public:
  explicit CandidateList(std::string_view begun) : prefix_(begun) {}
  void add(std::string_view text, std::string_view purpose = {}) {
    if (text.starts_with(prefix_)) all.push_back({std::string(text), purpose});
  }
  void add_choices(std::string_view choices) {
    for (const std::string_view word : split_text(choices, '|')) add(word);
  }
  std::vector<Candidate> all;

 private:
  std::string_view prefix_;
};

void add_values(CandidateList& found, ValueKind kind, std::string_view choices, const std::string& of,
                const NameSource& names) {
  found.add_choices(choices);
  if (kind == ValueKind::command)
    for (const Command& command : commands()) found.add(command.name, command.purpose);
  if (kind == ValueKind::setting)
    for (const ConfigKey& key : config_keys()) found.add(key.name, key.effect);
  if (kind == ValueKind::any || kind == ValueKind::setting || kind == ValueKind::file ||
      kind == ValueKind::folder || kind == ValueKind::command)
    return;
  for (const std::string& name : names(kind, of)) found.add(kind == ValueKind::parameter ? name + '=' : name);
}

void complete_options(CandidateList& found, const PartialCommandLine& walk) {
  for (const Option* option : walk.options()) {
    if (option->is_hidden) continue;
    for (const std::string_view name : split_text(option->names, ','))
      if (name.starts_with("--")) found.add(name, option->purpose);
  }
}

/// bash splits `--label env=pr` at the equals sign, and replaces only what follows it. None for other words.
std::optional<std::vector<Candidate>> complete_label_value(std::vector<std::string> words,
                                                           const NameSource& names) {
  if (words.back() == "=") words.emplace_back();
  const std::size_t count = words.size();
  if (count < 4 || words[count - 2] != "=" || words[count - 4] != "--label") return std::nullopt;
  const std::string key = words[count - 3] + '=';
  CandidateList found(words.back());
  for (const std::string& pair : names(ValueKind::label, {}))
    if (pair.starts_with(key)) found.add(std::string_view(pair).substr(key.size()));
  return std::move(found.all);
}

}  // namespace

std::vector<Candidate> complete(const std::vector<std::string>& words, const NameSource& names) {
  if (words.empty()) return {};
  if (auto values = complete_label_value(words, names)) return *std::move(values);
  const PartialCommandLine walk(words);
  CandidateList found(words.back());
  for (const Alias& alias : aliases())
    if (walk.pending_option == nullptr && alias.noun == walk.noun())
      found.add(alias.verb, find_command(alias.command)->purpose);
  if (walk.pending_option != nullptr) {
    add_values(found, walk.pending_option->value_kind, walk.pending_option->choices, {}, names);
  } else if (words.back().starts_with('-')) {
    complete_options(found, walk);
  } else if (!walk.available_commands().empty()) {
    for (const Command& command : walk.available_commands()) found.add(command.name, command.purpose);
  } else if (walk.command != nullptr && !walk.command->arguments.empty()) {
    const auto& arguments = walk.command->arguments;
    const std::size_t at = walk.arguments.size();
    if (at < arguments.size() || arguments.back().takes_rest) {
      const Argument& argument = arguments[std::min(at, arguments.size() - 1)];
      const std::string of = walk.arguments.empty() ? std::string() : walk.arguments.front();
      add_values(found, argument.value_kind, argument.choices, of, names);
    }
  }
  return std::move(found.all);
}

}  // namespace p2p
