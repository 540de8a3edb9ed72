#include "cli/command_line/confirmation.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <unistd.h>

#include "base/text/lower_case.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"

namespace p2p {
namespace {

/// One line from the terminal, in lower case; none when Ctrl-C interrupted the read.
std::optional<std::string> read_input_line() {
  std::string line;
  for (char c = 0; line.size() < 100;) {
    const ssize_t count = ::read(STDIN_FILENO, &c, 1);
    if (count < 0) return std::nullopt;
    if (count == 0 || c == '\n') break;
    line += lower_case(c);
  }
  return line;
}

Result<void> prompt_user(CliContext& cli, const std::string& action, const char* without_terminal) {
  if (!cli.terminal.info().in_is_terminal || !cli.terminal.info().err_is_terminal)
    return fail(Errc::invalid_params, action + without_terminal, Value{{"hint", "add --yes"}});
  cli.terminal.err(action + ". Continue? [y/N] ");
  const auto reply = read_input_line();
  if (!reply) return fail(interrupted_error());
  if (*reply == "y" || *reply == "yes") return {};
  return fail(Errc::cancelled, "not confirmed; nothing was changed");
}

}  // namespace

Result<void> confirm(const Invocation& args, CliContext& cli, const NodeSession& session,
                     const std::string& what) {
  if (!session.is_protected() || args.has("yes")) return {};
  return prompt_user(cli, fmt::format("{} on context '{}' ({})", what, session.context(), session.address()),
                     ": needs confirmation, but there is no terminal");
}

Result<void> confirm_nodes(const Invocation& args, CliContext& cli, const NodeSession& session,
                           const std::string& what, const std::vector<std::string>& nodes) {
  constexpr std::size_t max_listed = 5;
  if (args.has("yes")) return {};

  std::string where;  // nothing for the cluster of this machine, which has no other name
  if (!session.context().empty())
    where = fmt::format(" of context '{}' ({})", session.context(), session.address());
  else if (!session.address().starts_with("unix:"))
    where = " of " + session.address();
  return prompt_user(cli,
                     fmt::format("{} on {}{}: {}", what, quantity(nodes.size(), "node"), where,
                                 names_text(nodes, max_listed)),
                     "; needs confirmation, but there is no terminal");
}

Result<void> confirm_risk(const Invocation& args, CliContext& cli, const std::string& why) {
  return args.has("yes") ? Result<void>() : prompt_user(cli, why, "");
}

}  // namespace p2p
