#include "auth/host_check.hpp"

#include <algorithm>
#include <charconv>

#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

bool equal_in_any_case(std::string_view text, std::string_view lower) noexcept {
  const auto same = [](char a, char b) { return lower_case(a) == b; };
  return std::ranges::equal(text, lower, same);
}

struct HostPort {
  std::string_view host, port;
  bool has_port = false;
};

HostPort split(std::string_view text) noexcept {
  // An IPv6 address contains colons, but only inside its brackets.
  const std::size_t bracket = text.starts_with('[') ? text.find(']') : 0;
  const std::size_t colon =
      bracket == std::string_view::npos ? std::string_view::npos : text.find(':', bracket);
  if (colon == std::string_view::npos) return {.host = text, .port = {}};
  return {.host = text.substr(0, colon), .port = text.substr(colon + 1), .has_port = true};
}

/// 0 when it is none.
std::uint16_t port_number(std::string_view text) noexcept {
  std::uint16_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool is_port = error == std::errc() && end == text.data() + text.size() && !text.starts_with('0');
  return is_port ? number : std::uint16_t{0};
}

bool is_own_name(std::string_view host, std::string_view listen_address) noexcept {
  if (host == "127.0.0.1" || host == "[::1]" || equal_in_any_case(host, "localhost")) return true;
  if (host.empty() || listen_address.empty()) return false;
  if (host == listen_address) return listen_address.find(':') == std::string_view::npos;
  return host.size() == listen_address.size() + 2 && host.starts_with('[') && host.ends_with(']') &&
         host.substr(1, listen_address.size()) == listen_address &&
         listen_address.find(':') != std::string_view::npos;
}

bool is_own_address(std::string_view text, std::string_view listen_address, std::uint16_t port,
                    std::uint16_t port_when_absent) noexcept {
  const HostPort parts = split(text);
  const std::uint16_t named = parts.has_port ? port_number(parts.port) : port_when_absent;
  return named != 0 && named == port && is_own_name(parts.host, listen_address);
}

}  // namespace

bool is_host_allowed(std::string_view host, std::string_view listen_address) noexcept {
  const HostPort parts = split(host);
  return (!parts.has_port || port_number(parts.port) != 0) && is_own_name(parts.host, listen_address);
}

bool is_own_host(std::string_view host, std::string_view listen_address, std::uint16_t port) noexcept {
  return is_own_address(host, listen_address, port, 80);
}

bool is_own_origin(std::string_view origin, std::string_view listen_address, std::uint16_t port) noexcept {
  constexpr std::string_view plain = "http://", tls = "https://";
  if (origin.starts_with(plain)) return is_own_address(origin.substr(plain.size()), listen_address, port, 80);
  if (origin.starts_with(tls)) return is_own_address(origin.substr(tls.size()), listen_address, port, 443);
  return false;
}

}  // namespace p2p
