#include "cli/commands/setup/ssh_program.hpp"

#include <algorithm>
#include <array>

#include <unistd.h>

#include "cli/output/cells.hpp"

namespace p2p {
namespace {

/// The result follows whatever the login scripts print.
constexpr std::size_t max_ssh_output = std::size_t{4} * 1024 * 1024;
constexpr std::chrono::seconds ssh_question_time{30};

ChildSpec ssh_with(const std::vector<std::string>& arguments) {
  ChildSpec spec;
  spec.argv = {"ssh"};
  spec.argv.insert(spec.argv.end(), arguments.begin(), arguments.end());
  for (char** variable = environ; *variable != nullptr; ++variable) spec.environment.emplace_back(*variable);
  spec.capture_limit = max_ssh_output;
  return spec;
}

}  // namespace

// A connection that the user has open is still shared. None of ours becomes a master, since it would end under the others.
// The log level keeps the reason of a failure in the output. Unlike with scp, forwardings stay: one may lead to a package mirror.
SshProgram::SshProgram(const Clock& clock)
    : clock_(clock),
      options_{"-T",
               "-oBatchMode=yes",
               "-oConnectTimeout=30",
               "-oServerAliveInterval=15",
               "-oForwardX11=no",
               "-oPermitLocalCommand=no",
               "-oExitOnForwardFailure=no",
               "-oControlMaster=no",
               "-oLogLevel=INFO"} {
  // Of OpenSSH 7.6 and 8.7. Earlier ones refuse them, and -oIgnoreUnknown would displace the user's own list.
  const std::array<std::vector<std::string>, 2> newer{
      {{"-oRemoteCommand=none"},
       {"-oSessionType=default", "-oStdinNull=no", "-oForkAfterAuthentication=no"}}};
  for (const std::vector<std::string>& options : newer) {
    std::vector<std::string> question = options;
    question.emplace_back("-V");
    if (ask(question).ok()) options_.insert(options_.end(), options.begin(), options.end());
  }
}

ChildResult SshProgram::ask(const std::vector<std::string>& arguments) const {
  ChildSpec spec = ssh_with(arguments);
  spec.time_limit = ssh_question_time;
  Loop loop(clock_, nullptr);
  ChildResult answer;
  answer.exit_code = ssh_failure_status;
  const auto child = ChildProcess::start(loop, spec, [&](ChildResult result) {
    answer = std::move(result);
    loop.stop();
  });
  if (child) loop.run();
  return answer;
}

/// The lines of ssh's configuration that say where it would connect, with _ for each colon.
std::string SshProgram::route_to(const std::string& destination) const {
  const std::string settings = ask({"-G", "--", destination}).output;
  std::string route;
  for (const std::string_view line : split_text(settings, '\n'))
    if (line.starts_with("hostname ") || line.starts_with("proxycommand ")) route += line;
  std::ranges::replace(route, ':', '_');
  return route;
}

/// Whether the configuration has an entry such as `Host vm:101`, in which the number is no port.
bool SshProgram::is_alias(const SshHost& host) const {
  if (host.text.contains('[')) return false;
  std::string without_colon = host.text;
  without_colon[without_colon.rfind(':')] = '_';
  return route_to(host.text) != route_to(without_colon);
}

ChildSpec SshProgram::command(const SshHost& host, std::string line) const {
  std::vector<std::string> arguments = options_;
  const bool is_whole = host.port != 0 && is_alias(host);
  if (host.port != 0 && !is_whole) arguments.insert(arguments.end(), {"-p", std::to_string(host.port)});
  arguments.insert(arguments.end(), {"--", is_whole ? host.text : host.destination, std::move(line)});
  return ssh_with(arguments);
}

bool was_connection_dropped(const ChildResult& ssh) {
  const auto is_printed = [&ssh](const char* text) { return ssh.output.contains(text); };
  constexpr std::array drops{"_exchange_identification: ", "Connection closed by ", "Connection reset by "};
  // When a jump host fails for one of these reasons, ssh also reports a closed connection.
  constexpr std::array reasons{"Permission denied",    "Host key verification failed", "Could not resolve",
                               "ssh: connect to host", "stdio forwarding failed",      ": open failed: ",
                               "Unable to negotiate",  "authentication failures",      "timed out"};
  return ssh.exit_code == ssh_failure_status && !ssh.cancelled && !ssh.timed_out &&
         std::ranges::any_of(drops, is_printed) && std::ranges::none_of(reasons, is_printed);
}

}  // namespace p2p
