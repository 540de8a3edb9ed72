#include "config/dial_out.hpp"

#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

/// In upper case first, then in lower case; empty when neither is set.
std::string proxy_variable(const Config& config, const std::string& name) {
  for (const std::string& spelling : {name, lower_case(name)})
    if (const auto found = config.variables.find(spelling); found != config.variables.end())
      if (const std::string_view text = trimmed(found->second, " \t\r\n"); !text.empty())
        return std::string(text);
  return {};
}

}  // namespace

bool is_hub_address(std::string_view text) {
  constexpr std::size_t max_length = 255;
  const bool has_host =
      !text.starts_with(':') && text.find_first_not_of("0123456789") != std::string_view::npos;
  const Result<HostPort> place = split_host_port(text, default_hub_port);
  return has_host && text.size() <= max_length && place && place->port != 0;
}

bool is_site_name(std::string_view text) {
  constexpr std::size_t max_length = 63;
  return text.size() <= max_length &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string_view::npos;
}

bool is_proxy_setting(std::string_view text) { return text.empty() || HttpProxy::parse(text); }

std::string proxy_url(const Config& config) {
  const std::string& setting = config.dial_out.proxy;
  return setting.empty()                           ? proxy_variable(config, "HTTPS_PROXY")
         : lower_case(setting) == no_proxy_setting ? ""
                                                   : setting;
}

Result<ProxyRules> proxy_rules(const Config& config) {
  return config.dials_out() ? configured_proxy_rules(config) : ProxyRules();
}

Result<ProxyRules> configured_proxy_rules(const Config& config) {
  const std::string url = proxy_url(config);
  if (url.empty()) return ProxyRules();
  Result<HttpProxy> proxy = HttpProxy::parse(url);
  if (!proxy)  // join.proxy was checked when it was read
    return fail(Errc::invalid_params, "HTTPS_PROXY: " + proxy.error().message(),
                Value{{"hint", "correct the variable, or override it with --proxy URL or --proxy none"}});
  return ProxyRules{*std::move(proxy),
                    config.dial_out.proxy.empty() ? proxy_variable(config, "NO_PROXY") : ""};
}

}  // namespace p2p
