#include "cli/command_line/corrected_line.hpp"

#include <algorithm>

#include "cli/output/cells.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

std::string shown_option_value(std::string_view option, const std::string& value) {
  if (takes_secret(option)) return option.ends_with("-url") ? "URL" : "TOKEN";
  if (option == "--env" || option == "--var") return value.substr(0, value.find('='));
  if (option.ends_with("proxy") && value.contains('@')) return "URL";
  return value;
}

/// Each word follows a blank. What follows `--` belongs to another program, so only tokens are hidden there.
std::string quoted_typed_words(std::span<const std::string> words) {
  std::string text;
  std::string_view previous;
  bool is_ours = true;
  const auto shown = [&](std::string_view option, const std::string& value) {
    return is_ours || takes_secret(option) ? shown_option_value(option, value) : value;
  };
  for (const std::string& typed : words) {
    std::string word = previous.starts_with("--") && !previous.contains('=') ? shown(previous, typed) : typed;
    if (const std::size_t equals = word.find('='); word.starts_with("--") && equals != word.npos)
      word = word.substr(0, equals + 1) + shown(word.substr(0, equals), word.substr(equals + 1));
    // The dashes of an option need no quotes.
    const std::string name = word.substr(std::min(word.find_first_not_of('-'), word.size()));
    const bool is_plain = !word.empty() && (name.empty() || shell_quote(name) == name);
    text += ' ' + (is_plain ? word : shell_quote(word));
    previous = typed;
    if (typed == "--") is_ours = false;
  }
  return text;
}

/// The command whose name `text` begins with, or null.
const Command* command_offered_in(std::string_view text) {
  const auto words = split_text(text.substr(0, text.find_first_of("`',;)\n")), ' ');
  if (words.empty()) return nullptr;
  const Command* const verb =
      words.size() > 1 ? find_command(std::string(words[0]) + ' ' + std::string(words[1])) : nullptr;
  return verb != nullptr ? verb : find_command(words[0]);
}

/// Whether an option keeps another command in the same cluster, or a dry run. A command's own --coord, such as that of
/// `worker`, has another meaning than the shared one.
bool carries_over(const Option* typed, const Option* offered) {
  if (typed == nullptr || offered == nullptr) return false;
  const std::string_view key = typed->key();
  if (key == "dry-run" || key == "context") return key == offered->key();
  return typed == offered && (key == "coord" || key == "state-dir" || key == "token-file");
}

}  // namespace

const Option* option_in(const Command& command, std::string_view word) {
  if (word.size() < 2 || !word.starts_with('-')) return nullptr;
  for (const Option* option : options_of(command)) {
    const bool is_it = word.starts_with("--") ? option->key() == word.substr(2, word.find('=') - 2)
                                              : option->names.starts_with(word.substr(0, 2));
    if (is_it) return option;
  }
  return nullptr;
}

bool takes_next_word(const Command& command, std::string_view word) {
  if (word.starts_with("--")) return !word.contains('=') && !option_in(command, word)->is_flag();
  for (std::size_t at = 1; at < word.size(); ++at) {  // -qo json
    const Option* option = option_in(command, std::string{'-', word[at]});
    if (option != nullptr && !option->is_flag()) return at + 1 == word.size();
  }
  return false;
}

WordIterator end_of_option(const Command& command, WordIterator word, WordIterator end) {
  const auto next = word + 1;
  if (next == end) return end;
  const bool has_value = option_in(command, *word) != nullptr
                             ? takes_next_word(command, *word)
                             : word->starts_with("--") && !word->contains('=') && !next->starts_with('-');
  return has_value ? next + 1 : next;
}

bool takes_secret(std::string_view option) {
  return option == "--join-token" || option == "--claim" || option == "--token" || option == "--redis-url";
}

std::string quoted_line(std::span<const std::string> words) {
  return "p2p_admin" + quoted_typed_words(words);
}

TypedLine::TypedLine(const std::vector<std::string>& words, const Command& meant, std::string_view name)
    : meant_(meant) {
  // The parser accepts these with any command.
  Command known = meant;
  known.option_sets |= output_options | message_options | confirmation_options;
  const auto dashes = std::ranges::find(words, "--");
  from_dashes_.assign(dashes, words.end());
  for (auto word = words.begin(); word != dashes;) {
    const auto next = end_of_option(known, word, dashes);
    if (word->size() > 1 && word->starts_with('-'))
      options_.emplace_back(word, next);
    else
      arguments_.push_back(*word);
    word = next;
  }
  for (const std::string_view part : split_text(name, ' '))
    if (const auto found = std::ranges::find(arguments_, part); found != arguments_.end())
      arguments_.erase(found);
}

std::string TypedLine::corrected(const std::vector<std::string>& arguments) const {
  std::string line = "p2p_admin " + full_name(meant_) + quoted_typed_words(arguments);
  for (const auto& option : options_) line += quoted_typed_words(option);
  return line + quoted_typed_words(from_dashes_);
}

Error TypedLine::with_options_in_hint(Error error) const {
  std::string hint = string_or_empty(error.detail()["hint"]);
  constexpr std::string_view program = "p2p_admin ";
  for (std::size_t at = hint.find(program); at != hint.npos; at = hint.find(program, at)) {
    at += program.size();
    const std::string text = hint.substr(at, hint.find(program, at) - at);
    const Command* const offered = command_offered_in(text);
    if (offered == nullptr) continue;
    const std::string name = full_name(*offered);
    const bool is_correction = offered == &meant_ && text.starts_with(name + ' ');
    std::string kept;
    for (const auto& words : options_) {
      const Option* const option = option_in(*offered, words.front());
      if (option != nullptr && option->key() == "dry-run" && error.detail()["prerequisite"] == Value(true))
        continue;
      const auto sets_it = [&](std::string_view word) { return option_in(*offered, word) == option; };
      if (option != nullptr && std::ranges::any_of(split_text(text, ' '), sets_it)) continue;
      if (is_correction || carries_over(option_in(meant_, words.front()), option))
        kept += quoted_typed_words(words);
    }
    error.with("hint", hint.insert(at + name.size(), kept));
    at += name.size() + kept.size();
  }
  return error;
}

}  // namespace p2p
