#include "cli/command_line/aliases.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/command_line/corrected_line.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

constexpr Alias alias_table[] = {
    {"nodes", "ls", "nodes"},
    {"nodes", "show", "nodes", "NODE"},
    {"nodes", "rm", "forget", "NODE"},
    {"node", "ls", "nodes"},
    {"node", "show", "nodes", "NODE"},
    {"node", "rm", "forget", "NODE"},
    {"facts", "ls", "facts"},
    {"facts", "show", "facts"},
    {"services", "ls", "services"},
    {"services", "show", "services", "NAME"},
    {"services", "rm", "deploy rm", "NAME"},
    {"service", "ls", "services"},
    {"service", "show", "services", "NAME"},
    {"service", "rm", "deploy rm", "NAME"},
    {"endpoints", "ls", "endpoints"},
    {"endpoints", "show", "endpoints", "SERVICE"},
    {"methods", "ls", "methods"},
    {"methods", "show", "methods", "METHOD"},
    {"logs", "ls", "logs"},
    {"crashes", "ls", "crashes", "NAME"},
    {"audit", "ls", "audit"},
    {"trace", "ls", "trace"},
    {"trace", "show", "trace", "ID"},
    {"deploy", "show", "deploy ls", "NAME"},
    {"var", "show", "var ls", "NAME"},
    {"store", "show", "store get", "SERVICE"},
    {"cache", "ls", "methods", "", "--cached"},
    {"cache", "rm", "cache invalidate"},
    {"runbook", "show", "runbook ls", "NAME"},
    {"notify", "show", "notify ls", "NAME"},
    {"unit", "show", "unit status", "NAME"},
    {"label", "ls", "label"},
    {"label", "show", "label", "NODE"},
    {"label", "rm", "label", "NODE KEY"},
    {"coordinators", "show", "coordinators ls", "NODE"},
    {"hub", "show", "hub ls", "NODE"},
    {"user", "show", "user ls", "NAME"},
    {"allow", "show", "allow ls", "USER"},
    {"ca", "show", "ca"},
    {"context", "show", "context ls", "NAME"},
    {"token", "rm", "token revoke"},
    {"config", "ls", "config show"},
    {"config", "rm", "config unset", "KEY"},
    {"title", "rm", "title clear"},
};

bool is_label_change(const std::string& word) { return word.contains('=') || word.ends_with('-'); }

bool selects_nodes(const Invocation& args) {
  return std::ranges::any_of(shared_options(), [&](const SharedOption& entry) {
    const std::string_view key = entry.option.key();
    return entry.option_set == selector_options && key != "allow-empty" && !args.values_of(key).empty();
  });
}

/// `label rm NODE KEY,...` becomes `label NODE KEY- ...`. With a selector, NODE may be omitted. A name and a key look alike,
/// so there is one word for each.
Result<void> mark_removed_labels(Invocation& args) {
  std::vector<std::string> words = args.all("WORD");
  const bool is_complete = words.size() == 2 || (words.size() == 1 && selects_nodes(args));
  const std::string keys = is_complete ? words.back() : std::string();
  if (keys.empty() || std::ranges::any_of(words, is_label_change))
    return fail(Errc::invalid_params, "label rm: expected nodes and keys, each as one list with commas",
                Value{{"hint", "for example: p2p_admin label rm web-1,web-2 env,team"}});
  words.pop_back();
  for (const std::string_view key : split_text(keys, ',')) words.push_back(std::string(key) + '-');
  args.set_values("WORD", std::move(words));
  return {};
}

}  // namespace

std::string Alias::usage() const {
  return fmt::format("{} {}{}{}", noun, verb, operand.empty() ? "" : " ", operand);
}

std::string Alias::meaning() const {
  std::string text(command);
  for (const std::string_view word : {flag, operand})
    if (!word.empty()) text.append(" ").append(word);
  return command == "label" && verb == "rm" ? text + '-' : text;
}

std::span<const Alias> aliases() noexcept { return alias_table; }

const Alias* find_alias(std::string_view noun, std::string_view verb) {
  const auto* const found = std::ranges::find_if(
      alias_table, [&](const Alias& alias) { return alias.noun == noun && alias.verb == verb; });
  return found == std::end(alias_table) ? nullptr : found;
}

std::optional<AliasedLine> replace_alias(const std::vector<std::string>& words) {
  const auto end = std::ranges::find(words, "--");
  const Command shared_only{.name = "", .purpose = "", .option_sets = ~OptionSets{0}};
  const auto skip_options = [&](WordIterator word) {
    while (word != end && word->starts_with('-')) word = end_of_option(shared_only, word, end);
    return word;
  };
  const auto noun = skip_options(words.begin());
  const auto verb = noun == end ? end : skip_options(noun + 1);
  const Alias* const alias = verb == end ? nullptr : find_alias(*noun, *verb);
  if (alias == nullptr) return std::nullopt;
  AliasedLine line{alias, {words.begin(), noun}};
  for (const std::string_view word : split_text(alias->command, ' ')) line.words.emplace_back(word);
  if (!alias->flag.empty()) line.words.emplace_back(alias->flag);
  line.words.insert(line.words.end(), noun + 1, verb);
  line.words.insert(line.words.end(), verb + 1, words.end());
  return line;
}

Result<void> apply_verb(const Alias& alias, Invocation& args) {
  if (alias.command == "label") {
    if (alias.verb == "rm") return mark_removed_labels(args);
    if (std::ranges::any_of(args.all("WORD"), is_label_change))
      return fail(Errc::invalid_params, fmt::format("label {}: takes only names of nodes", alias.verb),
                  Value{{"hint", "select by label with --label KEY=VALUE"}});
  }
  if (alias.operand.empty() || args.has(args.command->arguments.front().name)) return {};
  if (alias.operand == "NODE" && selects_nodes(args)) return {};
  return fail(Errc::invalid_params,
              fmt::format("{} {}: {} is missing", alias.noun, alias.verb, alias.operand),
              Value{{"hint", fmt::format("list them: p2p_admin {} ls", alias.noun)}});
}

}  // namespace p2p
