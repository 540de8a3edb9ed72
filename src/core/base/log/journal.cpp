#include "base/log/journal.hpp"

#include <sys/socket.h>
#include <sys/un.h>

namespace p2p {

bool is_journal(int fd) { return !journal_folder(fd).empty(); }

std::string journal_folder(int fd) {
  sockaddr_un peer{};
  socklen_t size = sizeof peer - 1;  // the path stays terminated
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0 || peer.sun_family != AF_UNIX)
    return {};
  const std::string_view path(peer.sun_path);  // with LogNamespace=, the folder is journal.NAME
  if (!path.starts_with("/run/systemd/journal") || !path.ends_with("/stdout")) return {};
  return std::string(path.substr(0, path.rfind('/')));
}

std::string with_journal_prefix(LogLevel level, std::string_view text) {
  std::string lines;
  for (const char c : text) {
    if (lines.empty() || lines.back() == '\n') lines += journal_prefix(level);
    lines += c;
  }
  return lines;
}

}  // namespace p2p
