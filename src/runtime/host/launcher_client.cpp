// A request outlives whoever made it, since a destructor asks to stop a unit. So it belongs to a timer of the loop, which
// also repeats a connect that met a full backlog.
#include "host/launcher_client.hpp"

#include <array>
#include <cerrno>

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "base/processes/process_limits.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds launcher_poll_interval{10};
constexpr std::chrono::seconds launcher_timeout{120};

/// The error is errno.
std::expected<UniqueFd, int> send_to_launcher(const launcher::Request& request) {
  const std::string line = launcher::encode_request(request);
  sockaddr_un address{AF_UNIX, {}};
  std::string_view(launcher::socket_path).copy(address.sun_path, sizeof address.sun_path - 1);
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket || ::connect(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
      ::send(socket.get(), line.data(), line.size(), MSG_NOSIGNAL) < 0)
    return std::unexpected(errno);
  return socket;
}

struct LauncherExchange {
  Executor& loop;
  launcher::Request request;
  LauncherAnswered answered;
  std::expected<UniqueFd, int> socket = send_to_launcher(request);
  Instant deadline = loop.clock().now() + launcher_timeout;
  std::string line{};

  /// Whether the answer is over.
  bool read() {
    std::array<char, launcher::max_line_bytes> bytes{};
    const ssize_t size = ::recv(socket->get(), bytes.data(), bytes.size(), 0);
    if (size <= 0) return size == 0 || errno != EAGAIN;
    line.append(bytes.data(), static_cast<std::size_t>(size));
    return line.ends_with('\n') || line.size() > launcher::max_line_bytes;
  }

  void operator()() {
    if (!socket && socket.error() != EAGAIN)
      return answered(std::unexpected(fmt::format("the launcher is not running ({}: {}); as root, run: {}",
                                                  launcher::socket_path, system_error_text(socket.error()),
                                                  launcher::enable_command)));
    if (!socket) socket = send_to_launcher(request);
    if (socket && read()) return answered(launcher::parse_answer(line));
    const Instant now = loop.clock().now();
    if (now > deadline)
      return answered(
          std::unexpected("the launcher does not answer; see: journalctl -u 'p2p-admin-launch*'"));
    loop.post_at(now + launcher_poll_interval, std::move(*this));
  }
};

}  // namespace

bool is_launcher_running() { return ::access(launcher::socket_path, W_OK) == 0; }

void ask_launcher(Executor& loop, const launcher::Request& request, LauncherAnswered answered) {
  loop.post(LauncherExchange{loop, request, std::move(answered)});
}

void tell_launcher(const launcher::Request& request) { (void)send_to_launcher(request); }

}  // namespace p2p
