#include "cli/cli_context.hpp"

#include <charconv>

#include <stdlib.h>
#include <unistd.h>

#include "config/written_path.hpp"
#include "net/addresses/local_login.hpp"

namespace p2p {
namespace {

std::string variable(const char* name) {
  const char* text = ::getenv(name);
  return text == nullptr ? std::string() : std::string(written_variable(text));
}

/// An XDG directory. Relative paths are ignored, as the XDG Base Directory Specification demands.
std::string folder(const char* name, const char* below_home) {
  const std::string xdg = variable(name), home = variable("HOME");
  if (xdg.starts_with('/')) return xdg + "/p2p_admin";
  return home.empty() ? std::string() : home + below_home + "/p2p_admin";
}

}  // namespace

ClientEnvironment read_client_environment() {
  ClientEnvironment found;
  found.coord = variable("P2P_COORD");
  found.context = variable("P2P_CONTEXT");
  found.token = variable("P2P_API_TOKEN");
  found.claim = variable("P2P_CLAIM");
  found.claim_file = variable("P2P_CLAIM_FILE");
  found.output = variable("P2P_OUTPUT");
  found.timeout = variable("P2P_TIMEOUT");
  found.user = variable("USER");
  if (::geteuid() == 0) found.login = login_of_process(0);
  if (::geteuid() == 0 && found.login.empty()) found.login = variable("SUDO_USER");
  found.home = home_folder(variable("HOME"));
  found.config_dir = folder("XDG_CONFIG_HOME", "/.config");
  found.state_dir = variable("P2P_STATE_DIR");
  if (found.state_dir.empty()) found.state_dir = variable("P2P_NODE_STATE_DIR");
  found.state_dir = written_path(found.state_dir, found.home).value_or(found.state_dir);
  if (found.state_dir.empty()) found.state_dir = folder("XDG_STATE_HOME", "/.local/state");
  found.cache_dir = folder("XDG_CACHE_HOME", "/.cache");
  found.no_color = !variable("NO_COLOR").empty();
  const std::string force = variable("CLICOLOR_FORCE"), columns = variable("COLUMNS");
  found.force_color = !force.empty() && force != "0";
  std::from_chars(columns.data(), columns.data() + columns.size(), found.columns);
  return found;
}

}  // namespace p2p
