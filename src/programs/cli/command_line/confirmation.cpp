#include "cli/command_line/confirmation.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <unistd.h>

#include "base/log/log_line.hpp"
#include "base/text/lower_case.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "notify/cluster_title.hpp"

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

/// The question is asked even if the title cannot be read, since the command may be the one that repairs the cluster.
Result<std::string> title_before_question(CliContext& cli, P2PClient& client) {
  const Result<Value> response = client.get("/cluster/title");
  if (response) return escape_control(readable_part<ClusterTitle>(*response).prefix());
  const Errc code = response.error().code();
  if (code == Errc::cancelled) return fail(response.error());
  // Other errors mean an earlier release, or a token that may not read the title.
  if (code == Errc::unavailable || code == Errc::timeout)
    cli.terminal.note("warning: cannot show the title: " + escape_control(response.error().message()) + '\n');
  return "";
}

Result<void> prompt_user(CliContext& cli, P2PClient& client, const std::string& what,
                         const char* without_terminal) {
  const Result<std::string> title = title_before_question(cli, client);
  if (!title) return fail(title.error());
  const std::string action = *title + what;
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
  return prompt_user(cli, session.client(),
                     fmt::format("{} on context '{}' ({})", what, session.context(), session.address()),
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
  return prompt_user(cli, session.client(),
                     fmt::format("{} on {}{}: {}", what, quantity(nodes.size(), "node"), where,
                                 names_text(nodes, max_listed)),
                     "; needs confirmation, but there is no terminal");
}

Result<void> confirm_risk(const Invocation& args, CliContext& cli, P2PClient& client,
                          const std::string& why) {
  return args.has("yes") ? Result<void>() : prompt_user(cli, client, why, "");
}

}  // namespace p2p
