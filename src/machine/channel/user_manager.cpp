#include "channel/user_manager.hpp"

#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/files/read_text.hpp"
#include "base/processes/spawn.hpp"

namespace p2p {
namespace {

/// Empty outside the root helper.
std::string own_helper_unit() {
  const std::string groups = read_text("/proc/self/cgroup");
  const std::size_t at = groups.find("p2p-admin-root@");
  return at == groups.npos ? "" : groups.substr(at, groups.find_first_of("/\n", at) - at);
}

}  // namespace

void hold_user_manager(const std::string& name, uid_t uid) {
  constexpr int longest_wait_ms = 5000, step_ms = 10;  // the node waits 10 s for its task
  if (uid == 0 || ::access(("/var/lib/systemd/linger/" + name).c_str(), F_OK) == 0) return;
  const std::string own = own_helper_unit(), holder = "p2p-admin-user@" + std::to_string(uid) + ".service";
  if (own.empty()) return;
  // A running unit cannot gain a dependency, so a transient unit links the two. It also starts the holder
  // explicitly, because systemd ignores Wants while the holder is still stopping after the previous command.
  const auto pid = spawn_program(
      {.arguments = {"systemd-run", "--collect", "--remain-after-exit",
                     "--description=p2p_admin command that may use a user manager",
                     "--property=BindsTo=" + own, "--property=Wants=" + holder, "--property=After=" + holder,
                     "--property=Type=oneshot", "/bin/systemctl", "start", holder},
       .searches_path = true});
  for (int waited = 0; pid && ::waitpid(*pid, nullptr, WNOHANG) == 0; waited += step_ms) {
    if (waited >= longest_wait_ms) (void)::kill(*pid, SIGKILL);
    (void)::poll(nullptr, 0, step_ms);
  }
}

std::string user_manager_assignments(uid_t uid) {
  const std::string folder = "/run/user/" + std::to_string(uid), bus = folder + "/bus";
  struct stat found{};
  if (::lstat(folder.c_str(), &found) != 0 || !S_ISDIR(found.st_mode) || found.st_uid != uid) return {};
  const bool has_bus = ::lstat(bus.c_str(), &found) == 0;
  return "XDG_RUNTIME_DIR=" + folder + (has_bus ? "\nDBUS_SESSION_BUS_ADDRESS=unix:path=" + bus : "");
}

}  // namespace p2p
