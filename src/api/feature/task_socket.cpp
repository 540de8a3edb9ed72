#include "feature/task_socket.hpp"

#include "base/files/transient_error.hpp"
#include "net/sockets/unix_socket.hpp"
#include "state/spare_files.hpp"

namespace p2p {
namespace {

/// A task runs the installed program, and that of an earlier release would not check who connects.
bool is_own_program_installed() {
  std::error_code error;
  return !std::filesystem::read_symlink("/proc/self/exe", error).native().ends_with(" (deleted)") && !error;
}

}  // namespace

Result<UniqueFd> listen_for_task(const std::filesystem::path& path, int backlog) {
  Result<UniqueFd> socket = listen_on_path(path, backlog);
  if (socket || !is_full_disk(socket.error())) return socket;
  if (!is_own_program_installed() || !SpareFiles(path.parent_path()).take(path)) return socket;
  return listen_on_path(path, backlog);
}

}  // namespace p2p
