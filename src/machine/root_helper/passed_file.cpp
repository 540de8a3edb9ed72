#include "root_helper/passed_file.hpp"

#include <array>
#include <cerrno>
#include <cstring>

#include <sys/socket.h>

namespace p2p::root_helper {
namespace {

struct RoomForFile {
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> bytes{};
};

}  // namespace

bool send_with_file(int connection, std::string_view bytes, int file) {
  std::string rest(bytes);
  while (!rest.empty()) {
    RoomForFile room;
    iovec data{rest.data(), rest.size()};
    msghdr message{nullptr, 0, &data, 1, nullptr, 0, 0};
    if (file >= 0) {
      message.msg_control = room.bytes.data();
      message.msg_controllen = room.bytes.size();
      cmsghdr* const control = CMSG_FIRSTHDR(&message);
      control->cmsg_level = SOL_SOCKET;
      control->cmsg_type = SCM_RIGHTS;
      control->cmsg_len = CMSG_LEN(sizeof file);
      std::memcpy(CMSG_DATA(control), &file, sizeof file);
    }
    const ssize_t count = ::sendmsg(connection, &message, MSG_NOSIGNAL);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return false;
    rest.erase(0, static_cast<std::size_t>(count));
    file = -1;
  }
  return true;
}

std::optional<std::string> receive_with_file(int connection, std::size_t size, UniqueFd& file) {
  std::string bytes(size, '\0');
  for (std::size_t done = 0; done < size;) {
    RoomForFile room;
    iovec data{&bytes[done], size - done};
    msghdr message{nullptr, 0, &data, 1, room.bytes.data(), room.bytes.size(), 0};
    const ssize_t count = ::recvmsg(connection, &message, MSG_CMSG_CLOEXEC);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return std::nullopt;
    done += static_cast<std::size_t>(count);
    const cmsghdr* const control = CMSG_FIRSTHDR(&message);
    if (control == nullptr || control->cmsg_level != SOL_SOCKET || control->cmsg_type != SCM_RIGHTS) continue;
    int number = -1;
    std::memcpy(&number, CMSG_DATA(control), sizeof number);
    file.reset(number);
  }
  return bytes;
}

std::optional<uid_t> uid_of_peer(int connection) {
  ucred peer{};
  socklen_t size = sizeof peer;
  if (::getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return std::nullopt;
  return peer.uid;
}

}  // namespace p2p::root_helper
