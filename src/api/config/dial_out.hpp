// The settings of a worker that dials out, as its connections need them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "config/config.hpp"
#include "net/http_client/http_proxy.hpp"

namespace p2p {

inline constexpr std::uint16_t default_hub_port = 8443;

/// The value of join.proxy that ignores HTTPS_PROXY.
inline constexpr std::string_view no_proxy_setting = "none";

[[nodiscard]] bool is_hub_address(std::string_view text);
[[nodiscard]] bool is_site_name(std::string_view text);
[[nodiscard]] bool is_proxy_setting(std::string_view text);

/// The URL in join.proxy, or else in HTTPS_PROXY or https_proxy; empty: none.
[[nodiscard]] std::string proxy_url(const Config& config);
/// NO_PROXY applies only to a proxy from the environment. invalid_params names the variable that is wrong.
[[nodiscard]] Result<ProxyRules> configured_proxy_rules(const Config& config);
/// The same for connections to hubs: none unless the node dials out.
[[nodiscard]] Result<ProxyRules> proxy_rules(const Config& config);

}  // namespace p2p
