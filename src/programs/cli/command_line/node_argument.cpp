#include "cli/command_line/node_argument.hpp"

#include <algorithm>

#include "cli/command_line/corrected_line.hpp"

namespace p2p {
namespace {

constexpr Option node_as_option{.names = "--node",
                                .value = "NODE",
                                .purpose = "another way to give the argument NODE",
                                .value_kind = ValueKind::node,
                                .repeatable = true};  // so that a second name is noticed

}  // namespace

void offer_node_option(Command& command) {
  const bool names_node = !command.arguments.empty() && command.arguments.front().name == "NODE";
  if (names_node && option_in(command, "--node") == nullptr) command.options.push_back(node_as_option);
}

Result<void> take_node_option(Invocation& args) {
  std::vector<std::string> values = args.values_of("node");
  const Command& command = *args.command;
  if (values.empty() || command.options.empty() || command.options.back().purpose != node_as_option.purpose)
    return {};
  const bool is_pattern = values.front().find_first_of("*?[@!") != std::string::npos;
  if (values.size() > 1 || is_pattern || args.has(command.arguments.back().name))
    return fail(Errc::invalid_params, full_name(command) + ": acts on one machine; give its name once",
                Value{{"hint", "p2p_admin help " + full_name(command)}});
  // In `forward --node db-1 5432`, the port was read as NODE.
  for (const Argument& argument : command.arguments) {
    std::vector<std::string> next = args.values_of(argument.name);
    args.set_values(argument.name, std::exchange(values, std::move(next)));
  }
  args.set_values("node", {});
  return {};
}

}  // namespace p2p
