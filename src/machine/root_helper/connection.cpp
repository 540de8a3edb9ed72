#include "root_helper/connection.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <system_error>

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

namespace p2p::root_helper {
namespace {

using DescriptorNumbers = std::array<int, std::tuple_size_v<Descriptors>>;

/// One byte, with room for exactly the descriptors of a request. It points into itself.
struct FirstByte {
  char byte = 0;
  iovec data{&byte, 1};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(DescriptorNumbers))> control{};
  msghdr message{nullptr, 0, &data, 1, control.data(), control.size(), 0};
};

void send_all(int connection, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::send(connection, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return;
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
}

/// Appends to `bytes` until it has `size`; false when the connection ends first.
bool receive_until(int connection, std::string& bytes, std::size_t size) {
  std::size_t done = bytes.size();
  bytes.resize(size);
  while (done < size) {
    const ssize_t count = ::recv(connection, &bytes[done], size - done, 0);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return false;
    done += static_cast<std::size_t>(count);
  }
  return true;
}

std::optional<char> receive_first_byte(int connection, Descriptors& descriptors) {
  FirstByte first;
  if (::recvmsg(connection, &first.message, MSG_CMSG_CLOEXEC) != 1) return std::nullopt;
  const cmsghdr* control = CMSG_FIRSTHDR(&first.message);
  if (control == nullptr || (first.message.msg_flags & MSG_CTRUNC) != 0 ||
      control->cmsg_level != SOL_SOCKET || control->cmsg_type != SCM_RIGHTS ||
      control->cmsg_len != CMSG_LEN(sizeof(DescriptorNumbers)))
    return std::nullopt;
  DescriptorNumbers numbers{};
  std::memcpy(numbers.data(), CMSG_DATA(control), sizeof numbers);
  for (std::size_t i = 0; i < numbers.size(); ++i) descriptors[i].reset(numbers[i]);
  return first.byte;
}

bool has_supplementary_group(int connection, gid_t group) {
  std::vector<gid_t> groups(NGROUPS_MAX);
  auto size = static_cast<socklen_t>(groups.size() * sizeof(gid_t));
  if (::getsockopt(connection, SOL_SOCKET, SO_PEERGROUPS, groups.data(), &size) != 0) return false;
  groups.resize(size / sizeof(gid_t));
  return std::ranges::find(groups, group) != groups.end();
}

bool owns_socket_file(int connection, const ucred& caller) {
  sockaddr_un address{};
  socklen_t size = sizeof address - 1;  // the path stays terminated
  struct stat file{};
  if (::getsockname(connection, reinterpret_cast<sockaddr*>(&address), &size) != 0 ||
      address.sun_family != AF_UNIX || ::stat(address.sun_path, &file) != 0)
    return false;
  return caller.uid == file.st_uid || caller.gid == file.st_gid ||
         has_supplementary_group(connection, file.st_gid);
}

}  // namespace

std::unexpected<std::string> errno_failure(std::string_view subject) {
  const int error = errno;
  return std::unexpected(std::string(subject) + ": " + std::generic_category().message(error));
}

Outcome<UniqueFd> connect_to_helper(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) return std::unexpected(path + ": the path is too long");
  path.copy(address.sun_path, path.size());
  UniqueFd connection(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!connection || ::connect(connection.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0)
    return errno_failure(path);
  return connection;
}

void send_request(int connection, const Request& request, int folder) {
  const std::string bytes = encode_request(request);
  const DescriptorNumbers numbers{STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, folder};
  FirstByte first;
  first.byte = bytes.front();
  cmsghdr* control = CMSG_FIRSTHDR(&first.message);
  control->cmsg_level = SOL_SOCKET;
  control->cmsg_type = SCM_RIGHTS;
  control->cmsg_len = CMSG_LEN(sizeof numbers);
  std::memcpy(CMSG_DATA(control), numbers.data(), sizeof numbers);
  if (::sendmsg(connection, &first.message, MSG_NOSIGNAL) == 1)
    send_all(connection, std::string_view(bytes).substr(1));
  (void)::shutdown(connection, SHUT_WR);
}

std::optional<Response> receive_response(int connection) {
  std::string bytes;
  while (bytes.size() < 2 || bytes.back() != '\0')
    if (bytes.size() == max_body_bytes || !receive_until(connection, bytes, bytes.size() + 1))
      return std::nullopt;
  return Response{static_cast<unsigned char>(bytes.front()), bytes.substr(1, bytes.size() - 2)};
}

Outcome<std::string> check_caller(int connection) {
  ucred caller{};
  socklen_t size = sizeof caller;
  if (::getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &caller, &size) != 0)
    return errno_failure(
        "--serve is only for systemd (p2p-admin-root.socket), so omit it to run a command; standard input is "
        "not a usable socket");
  std::string name = "uid " + std::to_string(caller.uid) + ", pid " + std::to_string(caller.pid);
  if (caller.uid == 0 || owns_socket_file(connection, caller)) return name;
  return std::unexpected(name + ": permission denied; only root and the socket's group may use the helper");
}

Outcome<Request> receive_request(int connection, Descriptors& descriptors) {
  const std::optional<char> first = receive_first_byte(connection, descriptors);
  if (!first)
    return std::unexpected(
        "the command was not run: the request to the root helper did not include the 4 required file "
        "descriptors; use the p2p_as_root of the installed package");
  std::string header(1, *first), body;
  if (!receive_until(connection, header, header_bytes))
    return std::unexpected(
        "the command was not run: the connection to the root helper ended before the whole request arrived; "
        "run the command again");
  const Outcome<std::size_t> size = parse_header(header);
  if (!size) return std::unexpected(size.error());
  if (!receive_until(connection, body, *size))
    return std::unexpected(
        "the command was not run: the connection to the root helper ended before the whole request arrived; "
        "run the command again");
  return parse_body(body);
}

void send_response(int connection, const Response& response) {
  send_all(connection, static_cast<char>(response.status) + response.message + '\0');
}

}  // namespace p2p::root_helper
