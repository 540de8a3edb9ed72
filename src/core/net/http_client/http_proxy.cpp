#include "net/http_client/http_proxy.hpp"

#include <algorithm>
#include <charconv>

#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_proxy_url = 1024;
constexpr std::uint16_t default_proxy_port = 80;

/// A percent sign that begins no escape stands for itself.
std::string decoded_credentials(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    unsigned char byte = 0;
    const char* const digits = text.data() + at + 1;
    const bool is_escape = text[at] == '%' && at + 2 < text.size() &&
                           std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2;
    bytes += is_escape ? static_cast<char>(byte) : text[at];
    if (is_escape) at += 2;
  }
  return bytes;
}

bool is_in_network(const std::string& host, std::string_view network) {
  const std::string_view length = network.substr(network.find('/') + 1);
  const Result<Endpoint> address = Endpoint::parse(host, 0),
                         prefix = Endpoint::parse(network.substr(0, network.find('/')), 0);
  std::size_t bits = 0;
  const auto [end, error] = std::from_chars(length.data(), length.data() + length.size(), bits);
  if (!address || !prefix || address->v6 != prefix->v6 || error != std::errc() ||
      end != length.data() + length.size() || bits > (prefix->v6 ? 128U : 32U))
    return false;
  for (std::size_t bit = 0; bit < bits; ++bit)
    if (((address->address.at(bit / 8) ^ prefix->address.at(bit / 8)) & (0x80U >> (bit % 8))) != 0)
      return false;
  return true;
}

bool is_exception(const HostPort& server, std::string_view entry) {
  const std::string host = lower_case(trimmed(server.host, "."));
  if (entry == "*" || entry == host) return true;
  if (entry.contains('/')) return is_in_network(host, entry);
  const Result<HostPort> place = split_host_port(trimmed(entry, "*."), server.port);
  if (!place || place->port != server.port) return false;
  return host == place->host || (host.ends_with('.' + place->host) && !Endpoint::parse(host, 0));
}

}  // namespace

Result<HttpProxy> HttpProxy::parse(std::string_view url) {
  url = trimmed(url, " \t\r\n");
  if (const std::size_t scheme = url.find("://"); scheme != std::string_view::npos) {
    if (lower_case(url.substr(0, scheme)) != "http")
      return fail(Errc::invalid_params, "only proxies with an http:// address are supported");
    url.remove_prefix(scheme + 3);
  }
  HttpProxy proxy;
  const bool is_short = url.size() <= max_proxy_url;
  if (const std::size_t at = url.rfind('@'); at != std::string_view::npos) {
    proxy.credentials = decoded_credentials(url.substr(0, at));
    if (!proxy.credentials.contains(':')) proxy.credentials += ':';
    url.remove_prefix(at + 1);
  }
  if (url.ends_with('/')) url.remove_suffix(1);
  Result<HostPort> place = split_host_port(url, default_proxy_port);
  if (!place || !is_short)
    return fail(Errc::invalid_params, "the address of a proxy has the form http://[USER:PASSWORD@]HOST:PORT");
  proxy.place = {lower_case(place->host), place->port};
  return proxy;
}

std::string HttpProxy::text() const {
  return (credentials.empty() ? "http://" : "http://***@") + place.text();
}

std::optional<HttpProxy> ProxyRules::proxy_for(const HostPort& server) const {
  const std::string list = lower_case(exceptions);
  for (std::string_view rest = list; !rest.empty();) {
    const std::string_view entry = rest.substr(0, rest.find_first_of(", \t\r\n"));
    rest.remove_prefix(std::min(rest.size(), entry.size() + 1));
    if (!entry.empty() && is_exception(server, entry)) return std::nullopt;
  }
  return proxy;
}

}  // namespace p2p
