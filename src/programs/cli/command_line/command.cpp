#include "cli/command_line/command.hpp"

#include <algorithm>

#include "cli/output/formats.hpp"

namespace p2p {
namespace {

constexpr SharedOption shared[] = {
    {connection_options,
     {"--coord", "HOST:PORT", "address of the node to connect to (env P2P_COORD)", "127.0.0.1:8001"}},
    {connection_options,
     {.names = "--context",
      .value = "NAME",
      .purpose = "use the cluster address and token saved under this name (env P2P_CONTEXT)",
      .value_kind = ValueKind::context}},
    {connection_options,
     {"--token", "TOKEN", "access token; visible in ps, so prefer --token-file or env P2P_API_TOKEN"}},
    {connection_options,
     {.names = "--token-file",
      .value = "FILE",
      .purpose = "read the access token from a file",
      .value_kind = ValueKind::file},
     SharedOption::HelpStyle::unlisted},
    {state_dir_options,
     {.names = "--state-dir",
      .value = "DIR",
      .purpose = "directory for the node's keys and id (env P2P_STATE_DIR)",
      .value_kind = ValueKind::folder},
     SharedOption::HelpStyle::unlisted},
    {connection_options, {"--timeout", "DUR", "time limit for the whole command", "30s"}},
    {output_options,
     {.names = "-o,--output",
      .value = "FORMAT",
      .purpose = "output as table, wide, json, yaml, ndjson, name or, for lists, csv",
      .default_value = "table",
      .choices = output_format_names}},
    {watch_options,
     {.names = "-w,--watch",
      .purpose = "keep the output up to date (only for `status`, `nodes` and `services`)"}},
    {message_options,
     {.names = "-q,--quiet", .purpose = "print only errors on stderr"},
     SharedOption::HelpStyle::brief},
    {message_options,
     {.names = "-v,--verbose", .purpose = "print more details on stderr"},
     SharedOption::HelpStyle::brief},
    {message_options,
     {.names = "--color",
      .value = "auto|always|never",
      .purpose = "when to use colour (env NO_COLOR, CLICOLOR_FORCE)",
      .choices = "auto|always|never"},
     SharedOption::HelpStyle::brief},
    {confirmation_options,
     {.names = "-y,--yes", .purpose = "do not ask for confirmation"},
     SharedOption::HelpStyle::brief},
    {0, {.names = "-h,--help", .purpose = "show this help"}, SharedOption::HelpStyle::brief},
    {selector_options,
     {.names = "--node",
      .value = "GLOB",
      .purpose = "select nodes by name, glob ('web-*', 'web-[1-10]') or @FILE; !NAME excludes",
      .value_kind = ValueKind::node,
      .repeatable = true}},
    {selector_options,
     {.names = "--label",
      .value = "KEY[=VALUE]",
      .purpose = "select nodes by label; if repeated, all must match; !KEY=VALUE excludes",
      .value_kind = ValueKind::label,
      .repeatable = true}},
    {selector_options,
     {.names = "--where",
      .value = "COND",
      .purpose = "select nodes by a fact (os.id=debian, 'memory.total<4G'); repeatable",
      .value_kind = ValueKind::condition,
      .repeatable = true}},
    {selector_options,
     {.names = "--role",
      .value = "ROLE",
      .purpose = "select nodes by role: coordinator or worker",
      .choices = "coordinator|worker"}},
    {selector_options,
     {.names = "--tag",
      .value = "KEY[=VALUE]",
      .purpose = "select nodes by tag; if repeated, all must match; !KEY=VALUE excludes",
      .repeatable = true}},
    {selector_options,
     {.names = "--service",
      .value = "NAME",
      .purpose = "select the nodes that run this service",
      .value_kind = ValueKind::service}},
    {selector_options,
     {.names = "--status",
      .value = "S,...",
      .purpose = "select by status: alive, suspected, dead, left, off, draining or degraded",
      .choices = "alive|suspected|dead|left|off|draining|degraded"}},
    {selector_options,
     {.names = "--allow-empty", .purpose = "exit with status 0 even if no node matches"},
     SharedOption::HelpStyle::unlisted},
};

}  // namespace

std::span<const SharedOption> shared_options() noexcept { return shared; }

std::vector<const Option*> options_of(const Command& command) {
  std::vector<const Option*> options;
  std::vector<std::string_view> own_keys;
  for (const Option& option : command.options) {
    options.push_back(&option);
    own_keys.push_back(option.key());
  }
  const auto is_own = [&](std::string_view key) {
    return std::ranges::find(own_keys, key) != own_keys.end();
  };
  for (const SharedOption& entry : shared)
    if ((command.option_sets & entry.option_set) == entry.option_set && !is_own(entry.option.key()))
      options.push_back(&entry.option);
  return options;
}

std::string full_name(const Command& command) {
  for (const Command& family : commands())
    for (const Command& verb : family.subcommands)
      if (&verb == &command) return std::string(family.name) + ' ' + std::string(verb.name);
  return std::string(command.name);
}

const Command* find_command(std::string_view full) {
  for (const Command& command : commands()) {
    if (command.name == full) return &command;
    for (const Command& verb : command.subcommands)
      if (full_name(verb) == full) return &verb;
  }
  return nullptr;
}

/// Every command calls this thousands of times.
[[gnu::flatten]] std::string_view Option::key() const noexcept {
  const auto at = names.find("--");
  const std::string_view rest = at == names.npos ? names : names.substr(at + 2);
  return rest.substr(0, rest.find(','));
}

}  // namespace p2p
