#include "access/sso/provider_url.hpp"

#include <algorithm>

#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

constexpr std::uint16_t default_port_of(bool is_https) { return is_https ? 443 : 80; }

bool is_loopback_host(const std::string& host) {
  const Result<Endpoint> address = Endpoint::parse(host, 1);
  return address ? address->is_loopback() : host == "localhost";
}

}  // namespace

Result<ProviderUrl> ProviderUrl::parse(std::string_view text) {
  const auto invalid = [](const char* why) { return fail(Errc::invalid_params, why); };
  if (text.size() > max_bytes ||
      std::ranges::any_of(text, [](char c) { return c <= ' ' || c > '~' || c == '#' || c == '\\'; }))
    return invalid("expected a URL of up to 2048 ASCII characters, without spaces or #");
  const std::string scheme = lower_case(text.substr(0, 8));
  ProviderUrl url{.is_https = scheme == "https://"};
  if (!url.is_https && !scheme.starts_with("http://")) return invalid("it must begin with https://");
  text.remove_prefix(text.find('/') + 2);
  const std::string host = lower_case(text.substr(0, text.find_first_of("/?")));
  url.target = text.substr(host.size());
  if (!url.target.starts_with('/')) url.target.insert(0, "/");
  const Result<HostPort> server = split_host_port(host, default_port_of(url.is_https));
  if (!server || host.contains('@') || !host.contains(server->host))
    return invalid("the host or the port is invalid");
  url.server = *server;
  if (!url.is_https && !is_loopback_host(server->host))
    return invalid("it must begin with https://; http:// is only for a provider on the same machine");
  return url;
}

std::string ProviderUrl::origin() const {
  std::string authority = server.text();
  if (server.port == default_port_of(is_https)) authority.resize(authority.rfind(':'));
  return (is_https ? "https://" : "http://") + authority;
}

}  // namespace p2p
