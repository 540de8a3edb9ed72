// A password may contain '/', '?', '@' and '%' without an escape, as people write it. So a URL is first read by the rules
// (the host begins after the last '@' before the first '/' or '?'), and if that makes no sense, with a host that begins
// after the last '@' of all.
#include "cache/redis_address.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "base/text/lower_case.hpp"
#include "net/addresses/host_port.hpp"

namespace p2p {
namespace {

constexpr unsigned max_databases = 10'000;

/// A '%' without two hexadecimal digits is one, as in redis-py.
std::string decoded(std::string_view text) {
  const auto digit = [](char c) { return std::isxdigit(static_cast<unsigned char>(c)) != 0; };
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%' || i + 2 >= text.size() || !digit(text[i + 1]) || !digit(text[i + 2])) {
      out += text[i];
      continue;
    }
    int number = 0;
    std::from_chars(text.data() + i + 1, text.data() + i + 3, number, 16);
    out += static_cast<char>(number);
    i += 2;
  }
  return out;
}

bool read_database(std::string_view text, unsigned& number) {
  if (text.empty()) return true;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() && number < max_databases;
}

std::unexpected<Error> invalid_address(const std::string& why) {
  return fail(
      Errc::invalid_params, "the URL of Redis " + why,
      {{"hint", "set REDIS_URL to redis://user:password@host:port/db, rediss://... (TLS) or unix:///path"}});
}

/// The parts of a URL, still with escapes. They point into it.
struct UrlParts {
  std::string_view scheme, credentials, place, path, query;
  bool has_credentials = false;

  /// `lenient`: the host begins after the last '@' of all.
  UrlParts(std::string_view url, bool lenient) {
    const auto mark = url.find("://");
    if (mark == url.npos) return;
    scheme = url.substr(0, mark);
    std::string_view rest = url.substr(mark + 3);
    const auto at = lenient ? rest.rfind('@') : rest.substr(0, rest.find_first_of("/?")).rfind('@');
    if (at != rest.npos) {
      has_credentials = true;
      credentials = rest.substr(0, at);
      rest = rest.substr(at + 1);
    }
    const auto question = std::min(rest.find('?'), rest.size());
    query = rest.substr(std::min(question + 1, rest.size()));
    rest = rest.substr(0, question);
    const auto slash = std::min(rest.find('/'), rest.size());
    place = rest.substr(0, slash);
    path = rest.substr(slash);
  }
};

bool equals_ignoring_case(std::string_view a, std::string_view b) { return lower_case(a) == lower_case(b); }

/// Without a colon it is the password, as in redis-cli.
void read_credentials(std::string_view text, RedisAddress& address) {
  const auto colon = text.find(':');
  address.user = decoded(colon == text.npos ? std::string_view() : text.substr(0, colon));
  address.password = decoded(colon == text.npos ? text : text.substr(colon + 1));
}

Result<void> read_option(std::string_view name, const std::string& value, RedisAddress& address) {
  if (name == "db") {
    address.database = 0;
    if (!read_database(value, address.database))
      return invalid_address("must name a database from 0 to 9999");
  } else if (name == "username") {
    address.user = value;
  } else if (name == "password") {
    address.password = value;
  } else if (name == "ssl_ca_certs") {
    address.ca_file = value;
  } else {
    address.ignored.emplace_back(name);
  }
  return {};
}

/// "redis://:12?a=b@host" has a password, and no option "a".
bool is_end_of_password(std::string_view option, const RedisAddress& address) {
  for (const std::string_view name : {"client_name=", "username=", "password=", "ssl_"})
    if (option.starts_with(name)) return false;
  return option.contains('@') && !address.has_credentials();
}

Result<void> read_query(std::string_view query, RedisAddress& address) {
  while (!query.empty()) {
    const std::string_view option = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(option.size() + 1, query.size()));
    if (option.empty()) continue;
    const auto equals = option.find('=');
    if (equals == option.npos || equals == 0 || is_end_of_password(option, address))
      return invalid_address(
          "has an invalid option after the ?; write each option as name=value, as in ?db=1");
    if (auto read = read_option(option.substr(0, equals), decoded(option.substr(equals + 1)), address); !read)
      return read;
  }
  return {};
}

Result<void> read_place(std::string_view place, RedisAddress& address) {
  if (place.empty()) return {};
  const bool port_only = place.front() == ':';
  const Result<HostPort> host_port =
      split_host_port(port_only ? address.host + std::string(place) : std::string(place), address.port);
  if (!host_port) return invalid_address("has an invalid host or port");
  address.host = host_port->host;
  address.port = host_port->port;
  return {};
}

Result<RedisAddress> read_parts(const UrlParts& parts) {
  RedisAddress address;
  address.tls = equals_ignoring_case(parts.scheme, "rediss");
  const bool is_unix = equals_ignoring_case(parts.scheme, "unix");
  read_credentials(parts.credentials, address);
  if (is_unix) {
    address.socket = decoded(parts.path);
    if (!parts.place.empty() || address.socket.size() < 2)
      return invalid_address(
          "must have an absolute socket path after unix://, as in unix:///run/redis/redis.sock");
  } else {
    if (auto read = read_place(parts.place, address); !read) return fail(read.error());
    if (!read_database(parts.path.substr(std::min<std::size_t>(1, parts.path.size())), address.database))
      return invalid_address("must name a database from 0 to 9999");
  }
  if (auto read = read_query(parts.query, address); !read) return fail(read.error());
  return address;
}

Result<void> check_scheme(std::string_view scheme) {
  for (const std::string_view known : {"redis", "rediss", "unix"})
    if (equals_ignoring_case(scheme, known)) return {};
  if (scheme.contains("sentinel"))
    return invalid_address(
        "must point to the data server, not to a Sentinel; use redis:// with a host name that always "
        "resolves to the master");
  if (scheme.contains("cluster"))
    return invalid_address(
        "must begin with redis:// even for a cluster; name one of its nodes, and the others are discovered");
  return invalid_address("must begin with redis://, rediss:// or unix://");
}

}  // namespace

Result<RedisAddress> RedisAddress::parse(std::string_view url) {
  const auto is_odd = [](char c) { return static_cast<unsigned char>(c) <= ' ' || c == 0x7f; };
  if (std::ranges::any_of(url, is_odd))
    return invalid_address("must not contain spaces or control characters; write a space as %20");
  const UrlParts parts(url, false);
  if (auto known = check_scheme(parts.scheme); !known) return fail(known.error());
  Result<RedisAddress> address = read_parts(parts);
  if (address) return address;
  Result<RedisAddress> lenient = read_parts(UrlParts(url, true));
  return lenient ? std::move(lenient) : std::move(address);
}

std::string RedisAddress::text() const {
  if (!socket.empty()) return "unix://" + socket;
  const bool v6 = host.find(':') != host.npos;
  return (tls ? "rediss://" : "redis://") + (v6 ? '[' + host + ']' : host) + ':' + std::to_string(port);
}

std::string without_redis_password(std::string_view url) {
  constexpr std::string_view option = "password=", hidden = "***";
  const UrlParts strict(url, false), parts = read_parts(strict) ? strict : UrlParts(url, true);
  std::string text(url);
  const auto hide = [&](std::string_view part) {
    if (!part.empty()) text.replace(static_cast<std::size_t>(part.data() - url.data()), part.size(), hidden);
  };
  for (auto at = parts.query.rfind(option);
       at != parts.query.npos;  // from the end, since positions behind it move
       at = at == 0 ? parts.query.npos : parts.query.rfind(option, at - 1)) {
    const std::string_view value = parts.query.substr(at + option.size());
    hide(value.substr(0, value.find('&')));
  }
  const auto colon = parts.credentials.find(':');
  hide(colon == parts.credentials.npos ? parts.credentials : parts.credentials.substr(colon + 1));
  return text;
}

}  // namespace p2p
