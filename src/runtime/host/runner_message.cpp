#include "host/runner_message.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstring>
#include <memory>

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/files/file_io.hpp"

namespace p2p {
namespace {

struct RunnerPacket {
  iovec data{};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int) * max_runner_descriptors)> control{};
  msghdr header{nullptr, 0, &data, 1, control.data(), control.size(), 0};
};

/// `use` is bind or connect.
Result<UniqueFd> abstract_socket(const std::string& name, int (*use)(int, const sockaddr*, socklen_t),
                                 int flags = 0) {
  sockaddr_un address{AF_UNIX, {}};
  if (name.size() >= sizeof address.sun_path)
    return fail(Errc::invalid_params, name + ": the name is too long");
  const std::size_t size = offsetof(sockaddr_un, sun_path) + 1 + name.copy(address.sun_path + 1, name.size());
  UniqueFd socket(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | flags, 0));
  if (!socket || use(socket.get(), reinterpret_cast<sockaddr*>(&address), static_cast<socklen_t>(size)) != 0)
    return system_failure('@' + name, "opening the socket");
  return socket;
}

std::vector<UniqueFd> descriptors_in(const msghdr& header) {
  std::vector<UniqueFd> descriptors;
  const cmsghdr* const rights = CMSG_FIRSTHDR(&header);
  if (rights == nullptr || rights->cmsg_type != SCM_RIGHTS) return descriptors;
  for (std::size_t offset = 0; CMSG_LEN(offset) < rights->cmsg_len; offset += sizeof(int)) {
    int descriptor = -1;
    std::memcpy(&descriptor, CMSG_DATA(rights) + offset, sizeof descriptor);
    descriptors.emplace_back(descriptor);
  }
  return descriptors;
}

}  // namespace

void RunnerMessage::attach(std::string name, int descriptor) {
  add("descriptor", std::move(name));
  descriptors.emplace_back(::fcntl(descriptor, F_DUPFD_CLOEXEC, 0));
}

std::vector<std::string> RunnerMessage::all(std::string_view key) const {
  std::vector<std::string> values;
  for (const auto& [name, value] : fields)
    if (name == key) values.push_back(value);
  return values;
}

std::string RunnerMessage::text(std::string_view key) const {
  const std::vector<std::string> values = all(key);
  return values.empty() ? std::string() : values.front();
}

std::int64_t RunnerMessage::number(std::string_view key, std::int64_t most) const {
  const std::string digits = text(key);
  std::int64_t value = 0;
  (void)std::from_chars(digits.data(), digits.data() + digits.size(), value);
  return std::clamp<std::int64_t>(value, 0, most);
}

UniqueFd RunnerMessage::take_descriptor(std::string_view name) {
  const std::vector<std::string> names = all("descriptor");
  for (std::size_t i = 0; i < std::min(names.size(), descriptors.size()); ++i)
    if (names[i] == name) return std::move(descriptors[i]);
  return {};
}

Result<std::string> encode_runner_message(const RunnerMessage& message) {
  std::string bytes = message.type + '\0';
  for (const auto& [key, value] : message.fields) {
    if (value.contains('\0'))
      return fail(Errc::invalid_params, key + ": contains a NUL character; remove it");
    bytes.append(key).append(1, '=').append(value).push_back('\0');
  }
  return bytes;
}

Result<RunnerMessage> parse_runner_message(std::string_view bytes) {
  if (!bytes.ends_with('\0')) return fail(Errc::invalid_request, "a message is incomplete");
  const auto take = [&bytes] {
    const std::string_view part = bytes.substr(0, bytes.find('\0'));
    bytes.remove_prefix(part.size() + 1);
    return part;
  };
  RunnerMessage message{std::string(take())};
  while (!bytes.empty()) {
    const std::string_view field = take();
    const std::size_t sign = field.find('=');
    if (sign == field.npos) return fail(Errc::invalid_request, "a field has no value");
    message.fields.emplace_back(field.substr(0, sign), field.substr(sign + 1));
  }
  return message;
}

Result<UniqueFd> listen_for_runner(const std::string& name) {
  Result<UniqueFd> socket = abstract_socket(name, &::bind);
  if (socket && ::listen(socket->get(), 16) != 0) return system_failure('@' + name, "listening");
  return socket;
}

Result<UniqueFd> connect_as_runner(const std::string& name, int flags) {
  return abstract_socket(name, &::connect, flags);
}

Result<void> send_runner_message(int socket, const RunnerMessage& message) {
  Result<std::string> bytes = encode_runner_message(message);
  if (!bytes) return fail(bytes.error());
  const std::size_t count = message.descriptors.size();
  if (count > max_runner_descriptors) return fail(Errc::internal, "too many descriptors for the runner");
  if (bytes->size() > max_bytes_to_runner)
    return fail(Errc::too_large, "its command and environment exceed " +
                                     std::to_string(max_bytes_to_runner / 1024) + " KiB; shorten them");
  RunnerPacket packet{{bytes->data(), bytes->size()}};
  cmsghdr* const rights = CMSG_FIRSTHDR(&packet.header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(sizeof(int) * count);
  for (std::size_t i = 0; i < count; ++i) {
    const int descriptor = message.descriptors[i].get();
    std::memcpy(CMSG_DATA(rights) + (i * sizeof descriptor), &descriptor, sizeof descriptor);
  }
  packet.header.msg_controllen = count == 0 ? 0 : CMSG_SPACE(sizeof(int) * count);
  if (::sendmsg(socket, &packet.header, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
    return system_failure("the runner's connection", "sending");
  return {};
}

Result<std::optional<RunnerMessage>> receive_runner_message(int socket, std::size_t max_bytes) {
  const auto bytes = std::make_unique_for_overwrite<char[]>(max_bytes);
  RunnerPacket packet{{bytes.get(), max_bytes}};
  const ssize_t size = ::recvmsg(socket, &packet.header, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return std::nullopt;
  if (size < 0) return system_failure("the runner's connection", "receiving");
  std::vector<UniqueFd> descriptors = descriptors_in(packet.header);
  if (size == 0) return fail(Errc::unavailable, "the connection is closed");
  if ((packet.header.msg_flags & MSG_TRUNC) != 0) return fail(Errc::invalid_request, "a message is too long");
  if ((packet.header.msg_flags & MSG_CTRUNC) != 0)
    return fail(Errc::invalid_request, "there is no room for a message's descriptors");
  Result<RunnerMessage> message = parse_runner_message({bytes.get(), static_cast<std::size_t>(size)});
  if (!message) return fail(message.error());
  message->descriptors = std::move(descriptors);
  return *std::move(message);
}

}  // namespace p2p
