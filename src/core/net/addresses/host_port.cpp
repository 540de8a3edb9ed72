#include "net/addresses/host_port.hpp"

#include <algorithm>
#include <charconv>
#include <memory>
#include <optional>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netdb.h>

#include "net/impl/sockaddr.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_addresses = 16;

std::unexpected<Error> invalid_address(std::string_view text) {
  return fail(Errc::invalid_params,
              fmt::format("'{}' is not a valid address: write HOST:PORT or [IPV6]:PORT", text.substr(0, 80)));
}

std::unexpected<Error> invalid_port(std::string_view text) {
  return fail(
      Errc::invalid_params,
      fmt::format("'{}' is not a valid address: the port must be from 1 to 65535", text.substr(0, 80)));
}

std::optional<std::uint16_t> port_of(std::string_view text) {
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  if (error != std::errc{} || end != text.data() + text.size() || port == 0) return std::nullopt;
  return port;
}

bool is_number(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

/// The host and port of http://HOST:PORT/.
std::string_view without_scheme(std::string_view text) {
  for (const std::string_view scheme : {"http://", "https://"})
    if (text.starts_with(scheme)) {
      text.remove_prefix(scheme.size());
      return text.ends_with('/') ? text.substr(0, text.size() - 1) : text;
    }
  return text;
}

/// "9400" and ":9400": a port of this machine.
std::optional<std::uint16_t> port_alone(std::string_view text) {
  if (text.starts_with(':')) text.remove_prefix(1);
  return is_number(text) ? port_of(text) : std::nullopt;
}

/// Whether a part of an address begins with a zero that fills it up: 192.168.001.010.
bool is_padded(std::string_view host) {
  for (std::size_t at = 0; at + 1 < host.size(); ++at)
    if (host[at] == '0' && (at == 0 || host[at - 1] == '.') && is_number(host.substr(at + 1, 1))) return true;
  return false;
}

/// Resolvers read a number as the four bytes of an address: 9400 as 0.0.36.184; and 010 in an address as 8.
bool is_misread_as_address(std::string_view host) {
  in_addr address{};
  const bool has_padding = is_padded(host);
  return (!host.contains('.') || has_padding) && ::inet_aton(std::string(host).c_str(), &address) != 0 &&
         !Endpoint::parse(host, 0);
}

bool is_host(std::string_view host) {
  const auto fits = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.' ||
           c == '-' || c == '_' || c == ':' || c == '%';
  };
  return !host.empty() && host.size() <= 253 && std::ranges::all_of(host, fits) &&
         !is_misread_as_address(host);
}

}  // namespace

Result<HostPort> split_host_port(std::string_view text, std::uint16_t default_port) {
  text = without_scheme(text);
  if (const auto port = port_alone(text)) return HostPort{.host = "127.0.0.1", .port = *port};
  HostPort parsed{.host = {}, .port = default_port};
  auto host = text;
  std::string_view port;
  if (text.starts_with('[')) {
    const auto close = text.find(']');
    if (close == std::string_view::npos) return invalid_address(text);
    host = text.substr(1, close - 1);
    port = text.substr(close + 1);
  } else if (const auto colon = text.find(':'); colon != text.rfind(':')) {
    port = {};  // several colons without brackets: an IPv6 address without a port
  } else if (colon != std::string_view::npos) {
    host = text.substr(0, colon);
    port = text.substr(colon);
  }
  if (host.contains('.') && is_misread_as_address(host))
    return fail(Errc::invalid_params,
                fmt::format("'{}' is not a valid address: write the IP address without leading zeros",
                            text.substr(0, 80)));
  if (!is_host(host)) return invalid_address(text);
  if (!port.empty()) {
    const auto number = port_of(port.substr(1));
    if (port.front() == ':' && !number && is_number(port.substr(1))) return invalid_port(text);
    if (port.front() != ':' || !number) return invalid_address(text);
    parsed.port = *number;
  }
  parsed.host = host;
  return parsed;
}

std::string complete_address(std::string_view text) {
  text = without_scheme(text);
  const auto port = port_alone(text);
  return port ? fmt::format("127.0.0.1:{}", *port) : std::string(text);
}

Result<std::vector<Endpoint>> resolve_all(const HostPort& host_port) {
  if (const auto address = Endpoint::parse(host_port.host, host_port.port)) return std::vector{*address};
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(host_port.host.c_str(), nullptr, &hints, &found);
  if (error != 0) {
    return fail(Errc::node_not_found,
                fmt::format("cannot resolve '{}': {}", host_port.host, ::gai_strerror(error)));
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(found, &::freeaddrinfo);
  std::vector<Endpoint> all;
  for (const addrinfo* info = found; info != nullptr && all.size() < max_addresses; info = info->ai_next) {
    SocketAddress address;
    std::memcpy(&address.storage, info->ai_addr,
                std::min<std::size_t>(info->ai_addrlen, sizeof address.storage));
    Endpoint endpoint = from_sockaddr(address);
    endpoint.port = host_port.port;
    if (std::ranges::find(all, endpoint) == all.end()) all.push_back(endpoint);
  }
  return all;
}

}  // namespace p2p
