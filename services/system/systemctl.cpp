#include "systemctl.hpp"

#include <array>

#include <sys/stat.h>
#include <unistd.h>

#include "text_scan.hpp"

namespace system_service {
namespace {

using p2p::Errc;
using p2p::Error;
using p2p::Value;

bool is_program(const std::string& file) {
  struct stat facts{};
  return ::stat(file.c_str(), &facts) == 0 && S_ISREG(facts.st_mode) && ::access(file.c_str(), X_OK) == 0;
}

std::string_view first_line(std::string_view text) { return text.substr(0, text.find('\n')); }

/// systemctl has no exit code for it. "Failed to connect to bus" became "... to system scope bus via local transport"
/// in systemd 257.
bool says_no_systemd(std::string_view line) {
  return line.contains("not been booted with systemd") || line.contains("Failed to get D-Bus connection") ||
         (line.contains("Failed to connect to") && line.contains("bus"));
}

}  // namespace

std::optional<std::string> find_program(std::string_view path, std::string_view name) {
  while (!path.empty()) {
    const std::size_t colon = path.find(':');
    const std::string_view folder = path.substr(0, colon);
    path.remove_prefix(colon == path.npos ? path.size() : colon + 1);
    if (folder.empty() || folder.front() != '/') continue;  // relative to the node's working directory
    std::string file = std::string(folder) + '/' + std::string(name);
    if (is_program(file)) return file;
  }
  return std::nullopt;
}

std::optional<std::string> find_root_helper(std::string_view path) {
  if (::geteuid() == 0 || ::access("/run/p2p-admin-root.sock", W_OK) != 0) return std::nullopt;
  return find_program(path, "p2p_as_root");
}

bool needs_root(const CommandOutcome& outcome) {
  return outcome.return_code != 0 &&
         (outcome.err.contains("authentication required") || outcome.err.contains("Access denied"));
}

std::vector<std::string> systemctl_environment(std::vector<std::string> environment) {
  std::erase_if(environment, [](const std::string& variable) { return variable.starts_with("LANG="); });
  for (const char* variable :
       {"LC_ALL=C.UTF-8", "SYSTEMD_COLORS=0", "SYSTEMD_URLIFY=0", "SYSTEMD_PAGER=", "TERM=dumb"})
    environment.emplace_back(variable);
  return environment;
}

std::vector<std::string> journal_arguments(const std::string& unit, std::string_view since) {
  std::vector<std::string> arguments = {"--no-pager", "--no-hostname", "--output=short-iso", "--lines=10",
                                        "--unit=" + unit};
  if (since.size() < 19) return arguments;
  const std::string day(since.substr(0, 10)), time(since.substr(11, 8));
  arguments.push_back("--since=" + day + ' ' + time + " UTC");
  return arguments;
}

std::vector<std::string> journal_lines(const CommandOutcome& outcome) {
  std::vector<std::string> lines;
  for (std::string_view text = outcome.out; !text.empty();)
    if (const std::string_view line = next_line(text); !line.empty() && !line.starts_with("-- "))
      lines.emplace_back(line);
  const bool is_refused =
      outcome.err.contains("insufficient permissions") || outcome.err.contains("not seeing messages");
  if (lines.empty() && is_refused)
    lines.emplace_back(
        "(the node's user may not read the journal: add that user to the group systemd-journal, and restart "
        "the node)");
  return lines;
}

Error no_systemd(std::string_view why) {
  Error error(Errc::method_failed, "systemd is not running here");
  if (!why.empty()) error.with("reason", why);
  return error;
}

void check_systemctl(const CommandOutcome& outcome) {
  using End = CommandOutcome::End;
  switch (outcome.end) {
    case End::ended: break;
    case End::timed_out:
      throw Error(Errc::timeout,
                  "systemctl did not answer a query within 20 s; if you requested an action on a unit, "
                  "systemd may still complete it",
                  Value{{"hint", "to see the state of a unit: p2p_admin unit status NAME"}});
    case End::stopped: throw Error(Errc::cancelled, "the node is stopping");
    case End::no_directory:
    case End::not_started: throw Error(Errc::method_failed, "cannot start " + outcome.failure);
  }
  const std::string_view reason = first_line(outcome.err);
  // In a chroot systemctl does nothing, and exits with 0.
  if (reason.contains("Running in chroot") || (outcome.return_code != 0 && says_no_systemd(reason)))
    throw no_systemd(reason);
}

}  // namespace system_service
