#include "cli/commands/doctor/package.hpp"

#include <cerrno>
#include <system_error>

#include <fmt/format.h>
#include <unistd.h>

#include "base/files/read_text.hpp"
#include "hosting/accounts/account_choice.hpp"
#include "hosting/folder/folder_check.hpp"
#include "launcher/launch_request.hpp"

namespace p2p {
namespace {

void check_named_path(const PackagedUnit& unit, std::string_view key, const std::string& text, int rights,
                      DoctorReport& report) {
  constexpr std::string_view name = "permissions";
  if (text.empty()) return;
  std::error_code ignored;
  std::filesystem::path path = std::filesystem::absolute(text, ignored).lexically_normal();
  for (const std::string& folder : unit.hidden)
    if ((path.native() + '/').starts_with(folder + '/'))
      return report.fail(name, fmt::format("{}: the sandbox of {} hides {}", key, unit.name, path.native()),
                         "move it out of " + folder);
  const bool is_missing = ::access(path.c_str(), F_OK) != 0 && errno == ENOENT;
  if (is_missing && key != "log.file" && key != "audit.file") return;  // optional, or made at the start
  if (is_missing) path = path.parent_path();
  if (::access(path.c_str(), rights) == 0) return;
  const std::string why = std::generic_category().message(errno);
  report.fail(
      name,
      fmt::format("{}: the user p2p_admin cannot {} {}: {}", key, (rights & W_OK) != 0 ? "write to" : "read",
                  path.native(), why),
      "give that user access; this shows what is in the way: namei -l " + quoted_for_shell(path.native()));
}

}  // namespace

void report_unit(const PackagedUnit& unit, DoctorReport& report) {
  constexpr std::string_view name = "unit";
  if (!unit.is_in_use())
    return report.warn(
        name, "neither p2p-admin@coordinator nor p2p-admin@worker is enabled",
        "p2p_admin setup coordinator, or: p2p_admin setup worker --coord HOST:PORT --join-token TOKEN");
  if (!unit.is_active())
    return report.fail(name, fmt::format("{} is not running ({})", unit.name, unit.state),
                       "read the reason with: journalctl -u " + unit.name);
  if (!unit.is_enabled)
    return report.warn(name, unit.name + " is running, but will not start at boot",
                       "systemctl enable " + unit.name);
  report.ok(name, unit.name + " is running and starts at boot");
}

void check_named_paths(const PackagedUnit& unit, const Config& config, DoctorReport& report) {
  check_named_path(unit, "node.state_dir", config.state_dir, R_OK | W_OK | X_OK, report);
  check_named_path(unit, "services.dir", config.services_dir, R_OK | X_OK, report);
  check_named_path(unit, "ui.dir", config.ui_dir, R_OK | X_OK, report);
  check_named_path(unit, "tls.cert", config.tls_cert, R_OK, report);
  check_named_path(unit, "tls.key", config.tls_key, R_OK, report);
  check_named_path(unit, "auth.secret_file", config.secret_file, R_OK, report);
  check_named_path(unit, "log.file", config.log_file, W_OK, report);
  check_named_path(unit, "audit.file", config.audit_file, W_OK, report);
}

std::string root_socket_text() {
  if (is_root_socket_on())
    return "on: administrators of the cluster can act as root on this machine (--as root)";
  return fmt::format(
      "off: run, cp and shell cannot use --as USER on this machine; to allow it, run: systemctl enable --now "
      "{}",
      root_socket_unit);
}

void check_launcher(DoctorReport& report) {
  if (::access(launcher::socket_path, F_OK) == 0)
    return report.ok("launcher", "on: each service gets its own account");
  report.warn("launcher",
              "off: services cannot start, restart or be updated, unless they share the node's account",
              launcher::enable_command);
}

std::string secret_credential() {
  for (const char* path :
       {"/etc/credstore/p2p_admin.jwt_secret", "/etc/credstore.encrypted/p2p_admin.jwt_secret"})
    if (::access(path, F_OK) == 0) return path;
  return {};
}

}  // namespace p2p
