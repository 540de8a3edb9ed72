#include "config/config_values.hpp"

#include <algorithm>
#include <charconv>

#include "base/text/utf8.hpp"
#include "cache/redis_address.hpp"
#include "cluster/cluster_view.hpp"
#include "cluster/degraded_state.hpp"
#include "gossip/tags.hpp"
#include "net/addresses/host_port.hpp"

namespace p2p {
namespace {

constexpr std::size_t longest_path = 4095, most_tags = 16;

bool is_control(char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }

bool is_printable(std::string_view text) {
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t length = utf8_length(text.substr(at));
    if (length == 0 || is_control(text[at])) return false;
    at += length;
  }
  return true;
}

bool is_word(std::string_view text) {
  return !text.empty() && text.size() <= 64 && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-' || c == '.';
  });
}

/// The room that is reserved for the node's own tags. It must not grow, or configurations that were accepted would be
/// refused: later tags, such as `access_version` and `proto_level`, take their room from these (with_node_tags).
gossip::Tags longest_own_tags() {
  return {{"role", "coordinator"},
          {"ver", std::string(16, '9')},
          {"scheme", "https"},
          {"svc", std::string(31, 's')},
          {"cat", std::string(16, 'f')},
          {"deg", DegradedReasons::all_reasons().text()},
          {"drain", "1"},
          {"inst", std::string(13, 'z')}};
}

}  // namespace

bool is_ip_address(std::string_view text) { return Endpoint::parse(text, 0).has_value(); }
bool is_node_address(std::string_view text) { return split_host_port(text, 1).has_value(); }
bool is_advertised(std::string_view text) {
  return text.empty() ||
         (is_node_address(text) && complete_address(text) == text);  // a port alone names no machine
}
bool is_origin(std::string_view text) {
  const auto colon = text.find("://");
  if (colon == text.npos || (text.substr(0, colon) != "https" && text.substr(0, colon) != "http"))
    return false;
  const std::string_view host = text.substr(colon + 3);
  return is_advertised(host) && !host.empty() &&
         std::ranges::none_of(host, [](char c) { return c >= 'A' && c <= 'Z'; });
}
bool is_dashboard_url(std::string_view text) {
  if (text.empty()) return true;
  for (const std::string_view end : {"#/", "/", "/ui"})
    if (text.ends_with(end)) text.remove_suffix(end.size());
  return is_origin(text);
}
bool is_optional_path(std::string_view text) { return text.size() <= longest_path && is_printable(text); }
bool is_named_path(std::string_view text) { return !text.empty() && is_optional_path(text); }
bool is_unit_glob(std::string_view text) {
  return !text.empty() && text.size() <= 255 && text.front() != '-' && text.find('/') == text.npos &&
         std::ranges::none_of(text, [](char c) { return c == ' ' || is_control(c); });
}

bool is_host_port_glob(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  return is_unit_glob(text) && colon != text.npos && colon > 0 && colon + 1 < text.size() &&
         text.find_first_not_of("0123456789*", colon + 1) == text.npos;
}

bool is_redis_url(std::string_view url) { return redis_url_mistake(url).empty(); }

std::string redis_url_mistake(std::string_view url) {
  if (url.empty()) return {};
  const Result<RedisAddress> address = RedisAddress::parse(url);
  return address ? std::string() : address.error().message();
}

std::string without_password(std::string_view url) { return without_redis_password(url); }

std::string shortened(std::string_view text) {
  constexpr std::size_t most = 60;
  if (text.size() <= most) return std::string(text);
  std::size_t end = most;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0) == 0x80) --end;
  return std::string(text.substr(0, end)) + "...";
}

std::string masked(const Secret& secret) { return "(set, " + std::to_string(secret.size()) + " characters)"; }

Result<void> check_tags(const std::map<std::string, std::string>& tags) {
  const auto refuse = [](std::string what) { return fail(Errc::invalid_params, std::move(what)); };
  gossip::Tags all = longest_own_tags();
  std::size_t longest = 0;
  std::string_view name;
  for (const auto& [key, value] : tags) {
    if (!is_word(key))
      return refuse("must have keys of 1 to 64 letters, digits, '.', '_', '-', but has the key '" +
                    key.substr(0, 64) + "'");
    if (!is_printable(value))
      return refuse("must have values without control characters, but has one in the value of '" + key + "'");
    // Earlier releases accepted `proto_level`; the node warns that it is not announced.
    if (is_reserved_tag(key) && key != "proto_level")
      return refuse("must not have '" + key + "', which is reserved for the node");
    all[key] = value;
    const std::size_t size = key.size() + value.size();
    if (size > longest) name = key;
    longest = std::max(longest, size);
  }
  if (tags.size() > most_tags)
    return refuse("must have at most 16 tags, but has " + std::to_string(tags.size()));
  if (const auto fit = gossip::encode_tags(all); !fit)
    return refuse("must fit together with the node's built-in tags: " + fit.error().message() +
                  ", most of them in '" + std::string(name) + "'");
  return {};
}

}  // namespace p2p
